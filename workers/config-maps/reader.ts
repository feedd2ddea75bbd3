/**
 * Keeps `status.config` up to date. Everything else derives the revision from that field, so all replicas and clients
 * agree on it without reading a ConfigMap.
 */

import { type ReadConfig, readConfig, writeConfigStatus } from '../../activities/config-maps/status.ts';
import {
  listCachedWorkloads,
  listCachedWorkloadsIn,
  WORKLOAD_KINDS,
  workloadStoreOf,
} from '../../activities/workload/kinds.ts';
import { readWorkload } from '../../activities/workload/sources.ts';
import type { WorkloadKey } from '../../activities/workload/types.ts';
import { reportingUnexpected } from '../../activities/workload/unexpected-errors.ts';
import { getSettleMs } from '../../core/config-maps/settle.ts';
import { listSources } from '../../core/config-maps/sources.ts';
import { hasConfig, hashConfigSpec, isConfigChanging } from '../../core/config-maps/template.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import { canonicalJson } from '../../core/util/canonical-json.ts';
import { type ConfigStatus, MAX_SETTLE_SECONDS } from '../../crds/config.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { retryOnConflict } from '../../kubernetes/retry-on-conflict.ts';
import { type Requeue, startLoop } from '../reconcile-loop.ts';
import { type ConfigPorts, NamespaceWatches } from './watches.ts';

/** No event tells that a quota or a permission has been fixed. */
const PROBLEM_RETRY_MS = 30_000;
const RESYNC_MS = 5_000;

interface ReadState {
  /** What the caches showed before the last read. */
  fingerprint?: string;
  /** The last result, before any snapshot was refused. */
  result?: ConfigStatus;
  wait?: { sinceMs: number; untilMs: number };
}

const isConfigured = (workload: GameWorkload): boolean => hasConfig(workload) && !isTerminating(workload);

const keyOf = ({ kind, metadata: { namespace = '', name } }: GameWorkload): WorkloadKey => ({ kind, namespace, name });

class ConfigReader {
  readonly watches: NamespaceWatches;
  readonly #ports: ConfigPorts;
  readonly #states = new Map<string | undefined, ReadState>();

  constructor(ports: ConfigPorts) {
    this.#ports = ports;
    this.watches = new NamespaceWatches(ports);
  }

  /** Also forgets what is gone. */
  listDue(): WorkloadKey[] {
    const all = listCachedWorkloads(this.#ports.stores).filter(isConfigured);
    const uids = new Set(all.map(({ metadata }) => metadata.uid));
    for (const uid of this.#states.keys()) if (!uids.has(uid)) this.#states.delete(uid);
    this.watches.keepOnly(new Set(all.map(({ metadata }) => metadata.namespace)));
    return all.filter((workload) => this.isDue(workload) || isConfigChanging(workload)).map(keyOf);
  }

  isDue(workload: GameWorkload): boolean {
    return (
      isConfigured(workload) && this.#states.get(workload.metadata.uid)?.fingerprint !== this.#fingerprint(workload)
    );
  }

  async sync(key: WorkloadKey, signal: AbortSignal): Promise<Requeue> {
    const workload = await readWorkload(this.#ports, key);
    if (workload === undefined || !isConfigured(workload) || signal.aborted) return undefined;
    const state = this.#states.get(workload.metadata.uid) ?? {};
    this.#states.set(workload.metadata.uid, state);
    state.fingerprint = this.#fingerprint(workload);
    const read = await readConfig(this.#ports, workload, signal);
    const stored = workload.status?.config;
    const afterMs = this.#findWaitMs(workload, state, read);
    const next = afterMs > 0 ? { specHash: '', contents: [], ...stored, isChanging: true } : await read.store();
    if (canonicalJson(next) !== canonicalJson(stored ?? {}))
      await writeConfigStatus(this.#ports, workload, next, signal);
    if (afterMs > 0) return { afterMs };
    delete state.wait;
    return next.problem === undefined ? undefined : { afterMs: PROBLEM_RETRY_MS };
  }

  #fingerprint(workload: GameWorkload): string {
    const { metadata, status } = workload;
    const versions = listSources(workload).map(({ configMap }) =>
      this.watches.versionOf(metadata.namespace ?? '', configMap),
    );
    // The size limit depends on the replicas and the update type.
    return JSON.stringify([hashConfigSpec(workload), versions, status?.config?.problem && metadata.generation]);
  }

  /** Each new result starts the wait again. A new workload whose ConfigMaps exist has no earlier revision to wait with. */
  #findWaitMs(workload: GameWorkload, state: ReadState, { config, objects }: ReadConfig): number {
    const { status } = workload;
    const nowMs = this.#ports.monotonicMs();
    const last = state.result ?? status?.config;
    if (canonicalJson(config) !== canonicalJson(last ?? {})) {
      const isOfWorkload = config.specHash !== last?.specHash;
      const settleMs = getSettleMs(workload, { isOfWorkload, result: config, configMaps: objects });
      const { sinceMs = nowMs } = state.wait ?? {};
      state.wait = { sinceMs, untilMs: Math.min(nowMs + settleMs, sinceMs + MAX_SETTLE_SECONDS * 1000) };
    }
    state.result = config;
    const isFirst = !status?.config?.specHash && status?.updateRevision === undefined && config.problem === undefined;
    return isFirst ? 0 : (state.wait?.untilMs ?? 0) - nowMs;
  }
}

/** Returns the function that stops it. */
export function readConfigMaps(ports: ConfigPorts): () => void {
  const { stores, log } = ports;
  const reader = new ConfigReader(ports);
  return startLoop<WorkloadKey>({
    log,
    failureMessage: 'failed to read the ConfigMaps of a workload',
    concurrency: 8,
    isUrgent: true,
    resyncMs: RESYNC_MS,
    isEnabled: () => !ports.isStandby(),
    list: () => reader.listDue(),
    watch({ add }) {
      const addIfDue = (workload: GameWorkload): void => {
        if (reader.isDue(workload)) add(keyOf(workload));
      };
      reader.watches.onChange = ({ metadata: { namespace, name } }) =>
        listCachedWorkloadsIn(stores, namespace)
          .filter((workload) => listSources(workload).some(({ configMap }) => configMap === name))
          .forEach(addIfDue);
      return [
        ...WORKLOAD_KINDS.map((kind) => workloadStoreOf(stores, kind).onChange(({ object }) => addIfDue(object))),
        () => reader.watches.keepOnly(new Set()),
      ];
    },
    reconcile: (key, signal) =>
      reportingUnexpected(ports, key, signal, () => retryOnConflict(() => reader.sync(key, signal))),
  });
}
