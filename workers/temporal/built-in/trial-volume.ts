/** The leader keeps room on the trial Temporal's volume, and says on its claim how far back the closed runs reach. */
import type { Client } from '@temporalio/client';
import type { Registry } from 'prom-client';
import { toBytes } from '../../../core/compute-node/placement/requests.ts';
import { KEPT_SINCE_KEY, TRIAL_CLAIM, USED_PERCENT_ANNOTATION } from '../../../core/installation/trial-volume.ts';
import { requestedSizeOf } from '../../../core/pods/volume-sizes.ts';
import { compareQuantities } from '../../../core/util/quantity.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { persistentVolumeClaims } from '../../../kubernetes/resource-types.ts';
import type { Feature, FeatureContext } from '../../feature.ts';
import { sampledGauges } from '../../metrics/sampled-gauge.ts';
import { type Requeue, startLoop } from '../../reconcile-loop.ts';
import { onLeader } from '../../tasks.ts';
import { deleteOldestRuns, readNamespace } from './closed-runs.ts';

const INTERVAL_MS = 5_000;
const CLAIM_INTERVAL_MS = 60_000;
/** Above the first share of the volume, runs are deleted down to the second. The rest is for bursts. */
const USAGE = { limit: 0.75, goal: 0.7 };

interface VolumeState {
  usage: number;
  sinceMs: number;
}

export function exposeTrialVolume(
  registry: Registry,
  getState: () => VolumeState | undefined,
  nowMs: () => number,
): void {
  const gauge = (name: string, help: string, read: (state: VolumeState) => number): unknown =>
    sampledGauges(registry)(name, help, ['claim'], () => {
      const state = getState();
      return state ? [[{ claim: TRIAL_CLAIM }, read(state)]] : [];
    });
  gauge('holdfast_temporal_volume_used_ratio', "The used share of the trial Temporal's volume.", ({ usage }) => usage);
  gauge(
    'holdfast_audit_reach_seconds',
    'How far back all runs are kept.',
    ({ sinceMs }) => (nowMs() - sinceMs) / 1_000,
  );
}

export function setUpTrialVolume({ config, ports }: FeatureContext): Feature | undefined {
  const { client, nowMs } = ports;
  /** Only while this process leads, and once Temporal's pod has reported. */
  let known: VolumeState | undefined;
  exposeTrialVolume(ports.metrics.registry, () => known, nowMs);
  const storage = config.trialVolumeSize;
  if (storage === '') return undefined;
  const claimRef = { namespace: config.leaderElectionNamespace, name: TRIAL_CLAIM };
  const connected = Promise.withResolvers<Client>();
  /** The report at the end of the last deletions. It does not show them all yet. */
  let outdated: string | undefined;

  async function makeRoom(temporal: Client): Promise<void> {
    const { report, sinceMs } = await readNamespace(temporal, nowMs());
    if (report === undefined) return;
    const [used = 0, capacity = 0] = report.split(' ').map(Number);
    // A claim on a node's own disk has no limit but its size.
    const usage = used / Math.min(capacity, toBytes(storage));
    known = { usage, sinceMs };
    if (
      usage > USAGE.limit &&
      report !== outdated &&
      (await deleteOldestRuns(temporal, 1 - USAGE.goal / usage, sinceMs, nowMs()))
    )
      outdated = (await readNamespace(temporal, nowMs())).report;
  }

  /** Needs no Temporal, which a volume that is too small may have stopped. */
  async function syncClaim(signal: AbortSignal): Promise<Requeue> {
    const annotations = {
      [USED_PERCENT_ANNOTATION]: known ? `${Math.round(known.usage * 100)}` : null,
      [KEPT_SINCE_KEY]: known ? new Date(known.sinceMs).toISOString() : null,
    };
    const afterMs = known ? CLAIM_INTERVAL_MS : INTERVAL_MS;
    const claim = await client.patch(persistentVolumeClaims, claimRef, mergePatch({}, { metadata: { annotations } }), {
      signal,
    });
    const growth = mergePatch(claim.metadata, { spec: { resources: { requests: { storage } } } });
    if (compareQuantities(requestedSizeOf(claim), storage) < 0)
      await client.patch(persistentVolumeClaims, claimRef, growth, { signal });
    return { afterMs };
  }

  function start(): () => void {
    const stop = startLoop({
      log: ports.log,
      failureMessage: "failed to make room on Temporal's volume; retrying",
      list: () => [claimRef, { name: 'closed runs' }],
      async reconcile({ name }, signal) {
        if (name === TRIAL_CLAIM) return await syncClaim(signal);
        const temporal = await connected.promise;
        await temporal.withAbortSignal(signal, () => makeRoom(temporal));
        return { afterMs: INTERVAL_MS };
      },
    });
    return () => {
      stop();
      known = undefined;
    };
  }

  return {
    tasks: [onLeader('trial-volume', start)],
    workers(temporal) {
      connected.resolve(temporal.client);
      return [];
    },
    controllers: () => [],
  };
}
