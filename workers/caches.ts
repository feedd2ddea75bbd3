/** Stores and the reflectors that keep them current. Activities and controllers share one watch per resource. */

import { trackSyncTimes } from '../activities/config-maps/sync-times.ts';
import {
  controllerIndex,
  ownerIndexes,
  type Ports,
  podIndexes,
  type ReaderStores,
  type Stores,
  uidIndex,
} from '../activities/ports.ts';
import { Endpoints, type ReadyPods, SLICE_INDEXES, trimSlice } from '../activities/workload/endpoints.ts';
import { trackFormerServices, trackProxyLag } from '../activities/workload/ready-readers.ts';
import { isClaimed } from '../core/claims/claim.ts';
import { formatErrorLine, UserFacingError } from '../core/errors.ts';
import { SERVICE_KIND_LABEL } from '../core/pods/own-service.ts';
import { restoreBarePauses } from '../core/rollout/bare-pauses.ts';
import { REVISION_LABEL } from '../core/well-known-keys.ts';
import { STATE_LABEL } from '../crds/api.ts';
import type { GameWorkload } from '../crds/game-workload.ts';
import type { DisruptionBudget } from '../crds/gateway.ts';
import type { KubernetesObject, Pod } from '../crds/kubernetes.ts';
import type { KubernetesClient, Selection } from '../kubernetes/client.ts';
import { crdNameOf, isCrdMissing } from '../kubernetes/missing-crds.ts';
import { type RelistOptions, startRelist } from '../kubernetes/relist.ts';
import {
  controllerRevisions,
  endpointSlices,
  gameDeployments,
  gameStatefulSets,
  hookRuns,
  hookTemplates,
  nodes,
  persistentVolumeClaims,
  podDisruptionBudgets,
  pods,
  type ResourceType,
  services,
} from '../kubernetes/resource-types.ts';
import { ObjectStore, type StoreOptions } from '../kubernetes/store.ts';
import type { StoreReader } from '../kubernetes/store-reader.ts';
import { WatchGroup } from '../kubernetes/watch-group.ts';
import { noteBareSelector } from './bare-selectors.ts';
import {
  controllerKey,
  podSimilarityKey,
  trimBudgetToSelector,
  trimClaim,
  trimNode,
  trimPod,
  trimRevision,
  trimServiceToSelector,
} from './trim.ts';

interface CachePorts {
  client: KubernetesClient;
  /** Undefined for the whole cluster. */
  namespaces?: readonly string[];
  served?: { has(namespace: string): boolean };
  log: Record<'warn' | 'error', (fields: object, message: string) => void>;
  metrics: { watchFailed(resource: string): void };
}

interface FillOptions<T extends KubernetesObject> {
  labelSelector?: string;
  /** Watched besides the listed namespaces. */
  alsoIn?: string;
  /** The only one that is watched. */
  namespace?: string;
  /** With this, the store is watched while it is listed again. */
  urgentSelectionOf?: RelistOptions<T>['urgentSelectionOf'];
}

/** A group of caches that sync and stop together. */
export class Caches {
  readonly #ports: CachePorts;
  readonly #signal: AbortSignal;
  readonly #watches: WatchGroup;
  readonly #onError = (err: unknown): void => this.#ports.log.error({ err }, 'store event handler failed');

  /** `signal` ends the wait of `whenSynced`. */
  constructor(ports: CachePorts, signal: AbortSignal) {
    this.#ports = ports;
    this.#signal = signal;
    this.#watches = new WatchGroup(ports.client, { namespaces: ports.namespaces, onListenerError: this.#onError });
  }

  /** Creates a store and keeps it current. */
  watch<T extends KubernetesObject>(
    type: ResourceType<T>,
    options: StoreOptions<T> & FillOptions<T> = {},
  ): ObjectStore<T> {
    const store = this.createStore(options);
    this.fill(type, store, options);
    return store;
  }

  /** Creates a store that stays empty until `fill`, for a resource that may be installed later. */
  createStore<T extends KubernetesObject>(options: StoreOptions<T> = {}): ObjectStore<T> {
    return new ObjectStore<T>({ ...options, onError: this.#onError });
  }

  fill<T extends KubernetesObject>(
    type: ResourceType<T>,
    store: ObjectStore<T>,
    { labelSelector, alsoIn, namespace, urgentSelectionOf }: FillOptions<T> = {},
  ): void {
    const { client, log, metrics, served } = this.#ports;
    const onWatchError = (problem: Error, where?: string): void => {
      // `ServedNamespaces` has reported that once for all resources.
      if (where !== namespace && served?.has(where ?? '') === false) return;
      metrics.watchFailed(type.plural);
      log.warn(
        { resource: type.plural, namespace: where, problem: formatErrorLine(problem) },
        'watch failed; retrying',
      );
    };
    let wasMissing = false;
    this.#watches.add(type, store, {
      alsoIn,
      namespace,
      labelSelector,
      onWatchError,
      isCrdMissing: async (signal) => {
        const isMissing = await isCrdMissing(client, type, signal);
        if (isMissing) metrics.watchFailed(type.plural);
        if (isMissing && !wasMissing)
          log.warn({ crd: crdNameOf(type) }, 'a CRD is missing, so its kind has no objects; install it again');
        wasMissing = isMissing;
        return isMissing;
      },
      relist:
        urgentSelectionOf &&
        ((feed, namespace, signal) => {
          const selection = { namespace, labelSelector };
          return startRelist(
            { client, type, store: feed, selection, urgentSelectionOf, onError: onWatchError },
            signal,
          );
        }),
    });
  }

  /** @throws UserFacingError that names `subject` if the sync stalls. @throws the signal's reason. */
  async whenSynced(subject?: string): Promise<void> {
    const stores = this.#watches.list().map(({ store }) => store);
    try {
      await whenSynced(stores, this.#signal);
    } catch (cause) {
      if (subject === undefined || this.#signal.aborted) throw cause;
      throw new UserFacingError(`The ${subject} caches did not sync: see the log above`, { cause });
    }
  }

  async stop(): Promise<void> {
    await this.#watches.stop();
  }
}

const trimWorkload = <W extends GameWorkload>(workload: W): W => noteBareSelector(restoreBarePauses(workload));

/** A pod leaves this selection when it is removed, ends, or is claimed or released. Each can call for another pod. */
function selectPodsInSameState(pod: Pod): Selection | undefined {
  // The cache has no status of other controllers' pods.
  if (pod.status?.phase !== 'Running' && pod.status?.phase !== 'Pending') return undefined;
  return {
    namespace: pod.metadata.namespace,
    labelSelector: `${REVISION_LABEL},${STATE_LABEL}${isClaimed(pod) ? '=' : '!='}claimed`,
    fieldSelector: 'status.phase!=Failed,status.phase!=Succeeded',
  };
}

/**
 * The stores that several features read. The readiness probe covers only these. Pods are filtered by the revision label,
 * because Holdfast cannot manage a pod without it.
 */
export function watchSharedStores(caches: Caches): Stores {
  return {
    gameDeployments: caches.watch(gameDeployments, { indexes: uidIndex, trim: trimWorkload }),
    gameStatefulSets: caches.watch(gameStatefulSets, { indexes: uidIndex, trim: trimWorkload }),
    pods: caches.watch(pods, {
      ...podIndexes,
      trim: trimPod,
      similarityKey: podSimilarityKey,
      labelSelector: REVISION_LABEL,
      urgentSelectionOf: selectPodsInSameState,
    }),
    controllerRevisions: caches.watch(controllerRevisions, {
      indexes: ownerIndexes,
      trim: trimRevision,
      similarityKey: controllerKey,
    }),
    hookRuns: caches.watch(hookRuns, { indexes: controllerIndex }),
    hookTemplates: caches.watch(hookTemplates),
    persistentVolumeClaims: caches.watch(persistentVolumeClaims, { trim: trimClaim }),
    nodes: caches.watch(nodes, { trim: trimNode }),
  };
}

/** Nothing waits for these, so a controller whose role lacks them still works. */
export function watchReadyReaders(
  caches: Caches,
  { stores, nowMs }: Pick<Ports, 'stores' | 'nowMs'>,
  syncSeconds?: number,
): ReaderStores {
  // Like kube-proxy, it leaves out the slices of headless Services.
  const labelSelector = '!service.kubernetes.io/headless';
  const slices = caches.watch<ReadyPods>(endpointSlices, { trim: trimSlice, indexes: SLICE_INDEXES, labelSelector });
  const budgetType = podDisruptionBudgets as ResourceType<DisruptionBudget>;
  const selectors = caches.watch(services, { trim: trimServiceToSelector, labelSelector: `!${SERVICE_KIND_LABEL}` });
  const getProxyLagMs = trackProxyLag(stores.nodes, syncSeconds);
  return {
    getProxyLagMs,
    services: selectors,
    listFormerServices: trackFormerServices(selectors, nowMs, getProxyLagMs),
    budgets: caches.watch(budgetType, { trim: trimBudgetToSelector }),
    endpoints: new Endpoints(slices, stores.pods, nowMs),
    findUnreadySinceMs: trackSyncTimes(stores.pods, nowMs),
  };
}

export const MAX_SYNC_STALL_MS = 120_000;
const POLL_INTERVAL_MS = 1_000;

/**
 * Waits for the first list of each store. A large cluster may take long, so only a lack of progress is an error.
 * @throws UserFacingError if no store makes progress for MAX_SYNC_STALL_MS. @throws the signal's reason.
 */
export async function whenSynced(stores: StoreReader<KubernetesObject>[], signal?: AbortSignal): Promise<void> {
  let furthest = 0;
  let deadline = performance.now() + MAX_SYNC_STALL_MS;
  for (const store of stores) {
    while (!(await store.waitFor(() => store.isSynced, { timeoutMs: POLL_INTERVAL_MS, signal }))) {
      // A list that keeps failing partway restarts its count, so it does not pass for progress.
      const listed = stores.reduce((sum, { listedCount }) => sum + listedCount, 0);
      if (listed > furthest) deadline = performance.now() + MAX_SYNC_STALL_MS;
      furthest = Math.max(furthest, listed);
      if (performance.now() >= deadline)
        throw new UserFacingError(
          `The caches did not sync, and made no progress for ${MAX_SYNC_STALL_MS / 1000} s: see the log above`,
        );
    }
  }
}
