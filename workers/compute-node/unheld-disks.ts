/** Finds the disks that no ComputeNode holds, in the caches of all clusters. */
import type { ClusterCache } from '../../activities/compute-node/clusters/cache.ts';
import type { ClusterEntry } from '../../activities/compute-node/clusters/registry.ts';
import { keyOf, type UnheldDisk } from '../../core/compute-node/disks/compute-disks.ts';
import { type DiskRef, indexHolders } from '../../core/compute-node/disks/disk.ts';
import type { ComputeDisk } from '../../crds/compute/compute-disk.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';

export interface DiskObservation {
  disks: UnheldDisk[];
  /** True if the object's disk is not held, and its cluster or node cannot tell now whether it exists. */
  isUnobservable(object: ComputeDisk): boolean;
}

export function observeDisks(clusters: readonly ClusterEntry[], vms: readonly ComputeNode[]): DiskObservation {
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
