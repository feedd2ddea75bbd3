/** The leader keeps a ComputeDisk for each disk that no ComputeNode holds. They are for users: no decision reads them. */

import type { ClusterCache } from '../../activities/compute-node/clusters/cache.ts';
import type { ClusterEntry } from '../../activities/compute-node/clusters/registry.ts';
import type { VmPorts } from '../../activities/compute-node/ports.ts';
import {
  type DiskWrite,
  planWrites,
  trackWanted,
  type Wanted,
} from '../../core/compute-node/disks/compute-disk-writes.ts';
import { describeDisks, keyOf, type UnheldDisk } from '../../core/compute-node/disks/compute-disks.ts';
import { type DiskRef, indexHolders } from '../../core/compute-node/disks/disk.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import type { ComputeCluster } from '../../crds/compute/compute-cluster.ts';
import type { ComputeDisk } from '../../crds/compute/compute-disk.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { Backoff } from '../../kubernetes/backoff.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { pause } from '../../kubernetes/deadline.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { computeDisks, namespaces } from '../../kubernetes/resource-types.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import type { Feature, FeatureContext } from '../feature.ts';
import { waitUntilInstalled } from '../optional-resource.ts';

const INTERVAL_MS = 2_000;
const BACKOFF = { firstMs: INTERVAL_MS, maxMs: 120_000 };

export interface DiskSyncPorts extends Pick<VmPorts, 'client' | 'log' | 'computeNodes'> {
  clusters: Pick<VmPorts['clusters'], 'list'>;
  computeClusters: StoreReader<ComputeCluster>;
  computeDisks: StoreReader<ComputeDisk>;
  namespaces: StoreReader<KubernetesObject>;
}

/** An upgraded cluster may lack the CRD or the permissions. Nothing is written until it has them. */
export function setUpComputeDisks(
  { caches, ports: shared }: FeatureContext,
  vmPorts: Omit<DiskSyncPorts, 'computeDisks' | 'namespaces'>,
): Pick<Feature, 'loops' | 'leaderTasks'> {
  const stores = {
    computeDisks: caches.createStore<ComputeDisk>(),
    namespaces: caches.createStore({ trim: trimNamespace }),
  };
  const fillStores = (): void => {
    caches.fill(computeDisks, stores.computeDisks);
    caches.fill(namespaces, stores.namespaces);
  };
  const lead = (): (() => void) => {
    const stopped = new AbortController();
    void new ComputeDiskSync({ ...vmPorts, ...stores }, stopped.signal).run();
    return () => stopped.abort();
  };
  return {
    loops: [(signal) => waitUntilInstalled(shared, computeDisks, signal).then(fillStores, () => undefined)],
    leaderTasks: [lead],
  };
}

function trimNamespace({
  metadata: { name, uid, resourceVersion, deletionTimestamp },
}: KubernetesObject): KubernetesObject {
  return { metadata: { name, uid, resourceVersion, deletionTimestamp } };
}

export class ComputeDiskSync {
  readonly #ports: DiskSyncPorts;
  readonly #signal: AbortSignal;
  #wanted: Wanted = new Map();
  /** By object, for as long as it needs a write. A refused write, as by a quota, then delays no other. */
  #retries = new Map<string, { backoff: Backoff; notBeforeMs: number }>();

  constructor(ports: DiskSyncPorts, signal: AbortSignal) {
    this.#ports = ports;
    this.#signal = signal;
  }

  async run(): Promise<void> {
    while (!this.#signal.aborted) {
      await this.sync(performance.now());
      await pause(INTERVAL_MS, this.#signal);
    }
  }

  async sync(nowMs: number): Promise<void> {
    const writes = this.#plan(nowMs).map((write) => {
      const key = keyOf(write.object);
      return { write, key, retry: this.#retries.get(key) ?? { backoff: new Backoff(BACKOFF), notBeforeMs: 0 } };
    });
    this.#retries = new Map(writes.map(({ key, retry }) => [key, retry]));
    for (const { write, key, retry } of writes) {
      if (nowMs < retry.notBeforeMs || this.#signal.aborted) continue;
      retry.notBeforeMs = nowMs + retry.backoff.next();
      await send(this.#ports.client, write, this.#signal).catch((error: unknown) => {
        if (!isApiError(error, 'alreadyExists', 'conflict', 'notFound', 'aborted'))
          this.#ports.log.warn({ computeDisk: key, problem: formatErrorLine(error) }, 'failed to write a ComputeDisk');
      });
    }
  }

  #plan(nowMs: number): DiskWrite[] {
    const ports = this.#ports;
    const stores = [ports.computeNodes, ports.computeClusters, ports.computeDisks, ports.namespaces];
    if (!stores.every((store) => store.isFresh())) {
      this.#wanted = new Map();
      return [];
    }
    const isActive = (name: string): boolean => {
      const namespace = ports.namespaces.get({ name });
      return namespace !== undefined && !isTerminating(namespace);
    };
    const { disks, isUnobservable } = observeDisks(ports.clusters.list(), ports.computeNodes.list());
    this.#wanted = trackWanted(this.#wanted, describeDisks(disks, isActive), nowMs);
    return planWrites({ wanted: this.#wanted, existing: ports.computeDisks.list(), isUnobservable, nowMs });
  }
}

function send(client: KubernetesClient, { verb, object }: DiskWrite, signal: AbortSignal): Promise<unknown> {
  switch (verb) {
    case 'create':
      return client.create(computeDisks, object, { signal });
    case 'update': {
      const operations = [{ op: 'replace', path: '/spec', value: object.spec }] as const;
      return client.patch(computeDisks, object.metadata, { kind: 'json', operations }, { signal });
    }
    case 'delete':
      return client.delete(computeDisks, object.metadata, { uid: object.metadata.uid, signal });
  }
}

interface DiskObservation {
  disks: UnheldDisk[];
  /** True if the object's disk is not held, and its cluster or node cannot tell now whether it exists. */
  isUnobservable(object: ComputeDisk): boolean;
}

/** Finds the disks that no ComputeNode holds, in the caches of all clusters. */
function observeDisks(clusters: readonly ClusterEntry[], vms: readonly ComputeNode[]): DiskObservation {
  const findHolder = indexHolders(vms);
  // Several ComputeClusters can refer to one cluster.
  const visited = new Set<string>();
  const disks = clusters
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap(({ name, connection }) => {
      const uid = connection?.uid;
      if (uid === undefined || !connection?.isFresh() || visited.has(uid)) return [];
      visited.add(uid);
      const { storage } = connection.cache;
      return storage
        .listDisks()
        .filter((disk) => (disk.claimName === undefined || storage.claims.isFresh()) && !findHolder(uid, disk))
        .map((disk) => ({ disk, cluster: name, pod: storage.podsUsing(disk).map(keyOf).toSorted()[0] }));
    });
  const isUnobservable = (object: ComputeDisk): boolean => {
    const cluster = clusters.find(({ name }) => name === object.spec.cluster);
    if (cluster === undefined || findHolder(cluster.connection?.uid ?? '', diskOf(object))) return false;
    return !cluster.connection?.isFresh() || !canObserve(cluster.connection.cache, object);
  };
  return { disks, isUnobservable };
}

const diskOf = ({ metadata, spec: { claimName, lastUsedBy } }: ComputeDisk): DiskRef =>
  claimName === undefined ? { diskId: metadata.name } : { namespace: lastUsedBy?.namespace ?? '', claimName };

/** The disks of a node that was removed from its cluster are gone with it. */
function canObserve(cache: ClusterCache, { spec: { node } }: ComputeDisk): boolean {
  if (node === undefined) return cache.storage.claims.isFresh();
  return cache.runtimeOf(node)?.disks !== undefined || cache.describeNode(node).node === 'Missing';
}
