/** A connection to one cluster that runs VMs: its identity, its caches and whether it responds. */

import { INSTANCE_LABEL, SYSTEM_NAMESPACE } from '../../../core/compute-node/names.ts';
import type { DisruptionBudget } from '../../../crds/gateway.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { pause } from '../../../kubernetes/deadline.ts';
import {
  namespaces,
  nodes,
  persistentVolumeClaims,
  persistentVolumes,
  podDisruptionBudgets,
  pods,
  type ResourceType,
  storageClasses,
} from '../../../kubernetes/resource-types.ts';
import { StaleTimer, WatchGroup } from '../../../kubernetes/watch-group.ts';
import { ResticPods } from '../../restic/pods.ts';
import { ClusterBackups } from '../backup/objects.ts';
import type { VmProvider } from '../provider.ts';
import { QemuProvider } from '../qemu/provider.ts';
import { ClusterCache } from './cache.ts';

const CHECK_INTERVAL_MS = 1_000;

/** Each is undefined for all namespaces. */
interface ConnectionScope {
  served: readonly string[] | undefined;
  /** A member cluster is watched whole, because its kubeconfig allows that and placement then knows what is free. */
  watched?: readonly string[];
  /** If false, the caller fills the cache and sets the UID. */
  isWatched?: boolean;
}

export class ClusterConnection {
  readonly cache: ClusterCache;
  readonly client: KubernetesClient;
  readonly provider: VmProvider;
  readonly backups: ClusterBackups;
  readonly restic: ResticPods;
  /** The UID of kube-system. Undefined until the cluster has responded. */
  uid: string | undefined;
  /** The first error of the current outage. */
  error: string | undefined;
  readonly #staleTimer = new StaleTimer();
  readonly #stopped = new AbortController();
  readonly #running: Promise<void>;

  constructor(client: KubernetesClient, { served, watched, isWatched = true }: ConnectionScope) {
    this.cache = new ClusterCache(served);
    this.client = client;
    this.provider = this.providerWith(client);
    this.backups = new ClusterBackups(client, this.cache);
    this.restic = new ResticPods(client, this.cache);
    this.#running = isWatched ? this.#run(client, watched) : Promise.resolve();
  }

  providerWith(client: KubernetesClient): VmProvider {
    return new QemuProvider(client, this.cache);
  }

  isFresh(): boolean {
    return this.uid !== undefined && this.cache.isFresh();
  }

  msSinceFresh(): number {
    return this.isFresh() ? 0 : this.#staleTimer.msSinceFresh();
  }

  stop(): Promise<void> {
    this.#stopped.abort();
    return this.#running;
  }

  async #run(client: KubernetesClient, watched: readonly string[] | undefined): Promise<void> {
    const { signal } = this.#stopped;
    const onWatchError = ({ message }: Error): undefined => {
      this.error ??= message;
    };
    const { storage, budgets, userBudgets } = this.cache;
    const watches = new WatchGroup(client, { namespaces: watched });
    watches.add(nodes, this.cache.nodes, { onWatchError });
    watches.add(pods, this.cache.pods, { onWatchError, alsoIn: SYSTEM_NAMESPACE });
    // The cluster is usable without these.
    watches.add(persistentVolumeClaims, storage.claims, { alsoIn: SYSTEM_NAMESPACE });
    watches.add(persistentVolumes, storage.volumes);
    watches.add(storageClasses, storage.classes);
    watches.add(podDisruptionBudgets, budgets, { labelSelector: INSTANCE_LABEL, alsoIn: SYSTEM_NAMESPACE });
    watches.add(podDisruptionBudgets as ResourceType<DisruptionBudget>, userBudgets, {
      labelSelector: `!${INSTANCE_LABEL}`,
    });
    while (!signal.aborted) {
      this.#staleTimer.recordCheck(this.isFresh());
      if (this.isFresh()) {
        this.error = undefined;
      } else {
        // After an outage, the address can belong to a rebuilt cluster.
        const system = await client.get(namespaces, { name: 'kube-system' }, { signal }).catch(onWatchError);
        this.uid = system?.metadata.uid ?? this.uid;
      }
      await pause(CHECK_INTERVAL_MS, signal);
    }
    await watches.stop();
  }
}
