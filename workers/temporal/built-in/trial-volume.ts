/** The leader keeps room on the trial Temporal's volume, and says on its claim how far back the closed runs reach. */
import type { Client } from '@temporalio/client';
import { msToTs } from '@temporalio/common';
import { toBytes } from '../../../core/compute-node/placement/requests.ts';
import {
  KEPT_SINCE_KEY,
  keptSinceMs,
  TRIAL_CLAIM,
  USED_PERCENT_ANNOTATION,
  VOLUME_KEY,
} from '../../../core/installation/trial-volume.ts';
import { requestedSizeOf } from '../../../core/pods/volume-sizes.ts';
import { compareQuantities } from '../../../core/util/quantity.ts';
import type { PersistentVolumeClaim } from '../../../crds/kubernetes.ts';
import { mergePatch, type Patch } from '../../../kubernetes/patches.ts';
import { persistentVolumeClaims } from '../../../kubernetes/resource-types.ts';
import type { Feature, FeatureContext } from '../../feature.ts';
import { sampledGauges } from '../../metrics/sampled-gauge.ts';
import { type Requeue, startLoop } from '../../reconcile-loop.ts';
import { onLeader } from '../../tasks.ts';
import { deleteOldestRuns } from './closed-runs.ts';

const INTERVAL_MS = 5_000;
const CLAIM_INTERVAL_MS = 60_000;
const DAY_MS = 86_400_000;
/** Above the first share of the volume, runs are deleted down to the second. The rest is for bursts. */
const USAGE = { limit: 0.75, goal: 0.7 };

interface VolumeState {
  usage: number;
  sinceMs: number;
}

export function setUpTrialVolume({ config, ports }: FeatureContext): Feature | undefined {
  const size = config.trialVolumeSize;
  if (size === '') return undefined;
  const claimRef = { namespace: config.leaderElectionNamespace, name: TRIAL_CLAIM };
  const temporal = Promise.withResolvers<Client>();
  /** Only while this process leads, and Temporal's pod has reported. */
  let known: VolumeState | undefined;
  /** The report that the last deletions answered. It changes only once they have reached the database's file. */
  let answered: string | undefined;

  async function makeRoom(client: Client): Promise<void> {
    const { report, sinceMs } = await readNamespace(client, ports.nowMs());
    if (report === undefined) return;
    const [used = 0, capacity = 0] = report.split(' ').map(Number);
    // A claim on a node's own disk has no limit but this.
    const usage = used / Math.min(capacity, toBytes(size));
    known = { usage, sinceMs };
    if (!(usage > USAGE.limit) || report === answered) return;
    if (await deleteOldestRuns(client, 1 - USAGE.goal / usage, sinceMs, ports.nowMs()))
      answered = (await readNamespace(client, ports.nowMs())).report;
  }

  /** Needs no Temporal, which a volume that is too small may have stopped. */
  async function syncClaim(signal: AbortSignal): Promise<Requeue> {
    const annotations = {
      [USED_PERCENT_ANNOTATION]: known ? `${Math.round(known.usage * 100)}` : null,
      [KEPT_SINCE_KEY]: known ? new Date(known.sinceMs).toISOString() : null,
    };
    const afterMs = known ? CLAIM_INTERVAL_MS : INTERVAL_MS;
    const patch = (body: Patch): Promise<PersistentVolumeClaim> =>
      ports.client.patch(persistentVolumeClaims, claimRef, body, { signal });
    const claim = await patch(mergePatch({}, { metadata: { annotations } }));
    if (compareQuantities(requestedSizeOf(claim), size) < 0)
      await patch(mergePatch(claim.metadata, { spec: { resources: { requests: { storage: size } } } }));
    return { afterMs };
  }

  async function syncRuns(signal: AbortSignal): Promise<Requeue> {
    const client = await temporal.promise;
    await client.withAbortSignal(signal, () => makeRoom(client));
    return { afterMs: INTERVAL_MS };
  }

  const gauge = (name: string, help: string, read: (state: VolumeState) => number): unknown =>
    sampledGauges(ports.metrics.registry)(name, help, ['claim'], () =>
      known ? [[{ claim: TRIAL_CLAIM }, read(known)]] : [],
    );
  gauge(
    'holdfast_temporal_volume_used_ratio',
    "The share of the trial Temporal's volume that is in use.",
    ({ usage }) => usage,
  );
  gauge(
    'holdfast_audit_reach_seconds',
    'How far back the trial Temporal has all closed runs.',
    ({ sinceMs }) => (ports.nowMs() - sinceMs) / 1_000,
  );
  return {
    tasks: [
      onLeader('trial-volume', () => {
        const stop = startLoop({
          log: ports.log,
          failureMessage: "failed to make room on Temporal's volume; retrying",
          list: () => [claimRef, { name: 'closed runs' }],
          reconcile: (key, signal) => (key.name === TRIAL_CLAIM ? syncClaim(signal) : syncRuns(signal)),
        });
        return () => {
          stop();
          known = undefined;
        };
      }),
    ],
    workers({ client }) {
      temporal.resolve(client);
      return [];
    },
    controllers: () => [],
  };
}

/** The server creates its namespace with a retention of one day, and has no flag for that. The first call raises it. */
async function readNamespace(client: Client, nowMs: number): Promise<{ report?: string; sinceMs: number }> {
  const { namespace } = client.options;
  const { config, namespaceInfo } = await client.workflowService.describeNamespace({ namespace });
  const data = namespaceInfo?.data ?? {};
  const retentionMs = Number(config?.workflowExecutionRetentionTtl?.seconds) * 1_000;
  const sinceMs = keptSinceMs(data, retentionMs, nowMs);
  if (data[KEPT_SINCE_KEY] === undefined)
    await client.workflowService.updateNamespace({
      namespace,
      updateInfo: { data: { [KEPT_SINCE_KEY]: new Date(sinceMs).toISOString() } },
      ...(retentionMs === DAY_MS && { config: { workflowExecutionRetentionTtl: msToTs(30 * DAY_MS) } }),
    });
  return { report: data[VOLUME_KEY], sinceMs };
}
