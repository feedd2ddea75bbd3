/**
 * The pods and workloads of each namespace that has a PlayerGuard. Selectors cannot be joined, and a watch for each would
 * overload the API server at every change of leader. Most of these objects are no game servers, so little is kept of them.
 */
import type { Logger } from '../../activities/ports.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { hashTemplate } from '../../core/guards/saves.ts';
import type { Deployment, ReplicaSet, StatefulSet } from '../../crds/deployment.ts';
import type { KubernetesObject, Pod } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { deployments, pods, type ResourceType, replicaSets, statefulSets } from '../../kubernetes/resource-types.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import type { StoreChange, StoreReader } from '../../kubernetes/store-reader.ts';
import { WatchGroup } from '../../kubernetes/watch-group.ts';
import { trimToIdentity } from '../trim.ts';

type NativeWorkload = Deployment | ReplicaSet | StatefulSet;

/** The hash is that of the whole template. */
type Hashed<T> = T & { templateHash?: string };

export interface NamespaceStores {
  /** With only their identity, owners, labels and phase. */
  pods: StoreReader<Pod>;
  replicaSets: StoreReader<ReplicaSet>;
  deployments: StoreReader<Hashed<Deployment>>;
  statefulSets: StoreReader<Hashed<StatefulSet>>;
}

interface Listeners {
  onPod(change: StoreChange<Pod>): void;
  onWorkload(change: StoreChange<NativeWorkload>): void;
}

function trimPod(pod: Pod): Pod {
  const { metadata, spec } = trimToIdentity(pod);
  return { metadata: { ...metadata, labels: pod.metadata.labels }, spec, status: { phase: pod.status?.phase } };
}

const withHash = <T extends NativeWorkload>(workload: Hashed<T>): T => ({
  ...workload,
  templateHash: workload.templateHash ?? hashTemplate(workload),
});

const withoutPodSpec = <T extends NativeWorkload>(workload: T): T => ({
  ...withHash(workload),
  spec: { ...workload.spec, template: { metadata: workload.spec.template.metadata, spec: { containers: [] } } },
});

/** The volumes of one that wants pods tell whether the policy may have refused them, and its images what to pull. */
const trimSet = <T extends NativeWorkload>(set: T): T => (set.spec.replicas > 0 ? withHash(set) : withoutPodSpec(set));

export class NamespaceWatches {
  readonly #ports: { client: KubernetesClient; log: Pick<Logger, 'warn'> };
  readonly #listeners: Listeners;
  readonly #entries = new Map<string | undefined, { stores: NamespaceStores; group: WatchGroup }>();

  constructor(ports: { client: KubernetesClient; log: Pick<Logger, 'warn'> }, listeners: Listeners) {
    this.#ports = ports;
    this.#listeners = listeners;
  }

  /** Undefined until the watches have listed the namespace. */
  find(namespace: string | undefined): NamespaceStores | undefined {
    const stores = this.#entries.get(namespace)?.stores;
    return stores && Object.values(stores).every((store) => store.isSynced) ? stores : undefined;
  }

  /** Does nothing if the namespace is being watched. */
  start(namespace: string | undefined): void {
    this.#entries.getOrInsertComputed(namespace, () => this.#watch(namespace));
  }

  stop(namespace: string | undefined): void {
    void this.#entries.get(namespace)?.group.stop();
    this.#entries.delete(namespace);
  }

  stopAll(): void {
    for (const namespace of this.#entries.keys()) this.stop(namespace);
  }

  #watch(namespace: string | undefined): { stores: NamespaceStores; group: WatchGroup } {
    const { client, log } = this.#ports;
    const { onPod, onWorkload } = this.#listeners;
    const group = new WatchGroup(client);
    const watch = <T extends KubernetesObject>(
      type: ResourceType<T>,
      trim: (object: T) => T,
      listener: (change: StoreChange<T>) => void,
    ): StoreReader<T> => {
      const store = new ObjectStore<T>({ trim });
      store.onChange(listener);
      const onWatchError = (error: Error): void =>
        log.warn({ resource: type.plural, namespace, problem: formatErrorLine(error) }, 'watch failed; retrying');
      group.add(type, store, { namespace, onWatchError });
      return store;
    };
    const stores = {
      pods: watch(pods, trimPod, onPod),
      replicaSets: watch(replicaSets, trimSet, onWorkload),
      deployments: watch(deployments, trimSet, onWorkload),
      statefulSets: watch(statefulSets, trimSet, onWorkload),
    };
    return { stores, group };
  }
}
