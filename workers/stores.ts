/** The process-wide caches and their reflectors. The activities and the dispatcher share one watch per resource. */

import { controllerIndex, namespaceIndex, podIndexes, type Stores, workloadIndexes } from '../activities/ports.ts';
import { REVISION_LABEL } from '../core/well-known-keys.ts';
import type { KubernetesObject } from '../crds/kubernetes.ts';
import type { KubernetesClient } from '../kubernetes/client.ts';
import type { ApiError } from '../kubernetes/errors.ts';
import { type Reflector, startReflector } from '../kubernetes/reflector.ts';
import {
  controllerRevisions,
  gameDeployments,
  gameStatefulSets,
  hookRuns,
  hookTemplates,
  nodes,
  persistentVolumeClaims,
  pods,
  type ResourceType,
} from '../kubernetes/resource-types.ts';
import { ApiServerProber } from '../kubernetes/server-health.ts';
import { ObjectStore, type StoreOptions } from '../kubernetes/store.ts';
import { whenSynced } from './initial-sync.ts';
import { trimClaim, trimNode, trimPod, trimRevision } from './trim.ts';

export interface WatchedStores {
  stores: Stores;
  /** Resolves when every store has completed its initial sync. @throws if the sync stalls or the signal aborts. */
  whenSynced(signal: AbortSignal): Promise<void>;
  stop(): Promise<void>;
}

export interface WatchingOptions {
  client: KubernetesClient;
  /** Called with the resource's plural name on each watch failure. The watch is retried automatically. */
  onProblem: (resource: string, problem: ApiError) => void;
  /** Called when an event handler throws. */
  onError: (error: unknown) => void;
}

export function startWatching(options: WatchingOptions): WatchedStores {
  const serverHealth = new ApiServerProber(options.client, options.onError);
  const reflectors: Reflector[] = [];
  const watch = <T extends KubernetesObject>(
    type: ResourceType<T>,
    storeOptions: WatchOptions<T> = {},
  ): ObjectStore<T> => {
    const store = new ObjectStore<T>({
      indexes: storeOptions.indexes,
      trim: storeOptions.trim,
      onError: options.onError,
    });
    const onProblem = (problem: ApiError) => options.onProblem(type.plural, problem);
    const { labelSelector } = storeOptions;
    reflectors.push(
      startReflector({
        client: options.client,
        type,
        store,
        prober: serverHealth,
        labelSelector,
        onWatchError: onProblem,
      }),
    );
    return store;
  };
  const stores = watchAll(watch);
  return {
    stores,
    whenSynced: (signal) => whenSynced(Object.values(stores), signal),
    async stop() {
      await Promise.all(reflectors.map((reflector) => reflector.stop()));
    },
  };
}

interface WatchOptions<T extends KubernetesObject> {
  indexes?: StoreOptions<T>['indexes'];
  trim?: (object: T) => T;
  labelSelector?: string;
}

type WatchResource = <T extends KubernetesObject>(
  type: ResourceType<T>,
  storeOptions?: WatchOptions<T>,
) => ObjectStore<T>;

/** Pods are filtered by the revision label, because Holdfast cannot manage a pod without it. */
function watchAll(watch: WatchResource): Stores {
  return {
    gameDeployments: watch(gameDeployments, { indexes: workloadIndexes }),
    gameStatefulSets: watch(gameStatefulSets, { indexes: workloadIndexes }),
    pods: watch(pods, { indexes: podIndexes, trim: trimPod, labelSelector: REVISION_LABEL }),
    controllerRevisions: watch(controllerRevisions, { indexes: controllerIndex, trim: trimRevision }),
    hookRuns: watch(hookRuns, { indexes: controllerIndex }),
    hookTemplates: watch(hookTemplates, { indexes: namespaceIndex }),
    persistentVolumeClaims: watch(persistentVolumeClaims, { indexes: namespaceIndex, trim: trimClaim }),
    nodes: watch(nodes, { trim: trimNode }),
  };
}
