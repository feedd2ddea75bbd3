/** Indexes what the other VMs hold. A stopped or terminating VM keeps its reservation. */
import type { Allocation } from '../../../crds/compute/allocation.ts';
import type { ComputeNodeStatus } from '../../../crds/compute/compute-node-status.ts';
import type { PlacementInput } from './types.ts';

export interface ClusterReservations {
  byNode: Map<string, Allocation[]>;
  /** The nodes that have a VM of the same anti-affinity group as the VM being placed. */
  groupNodes: Set<string>;
}

/** Returns a lookup by cluster UID. */
export function indexReservations({ vm, others }: PlacementInput): (clusterUid: string) => ClusterReservations {
  const clusters = new Map<string, ClusterReservations>();
  const reservationsIn = (uid: string): ClusterReservations =>
    getOrCreate(clusters, uid, () => ({ byNode: new Map(), groupNodes: new Set() }));
  const group = vm.spec.placement?.antiAffinityGroup;
  for (const { metadata, spec, status } of others) {
    const isInGroup =
      group !== undefined &&
      spec.placement?.antiAffinityGroup === group &&
      metadata.namespace === vm.metadata.namespace;
    for (const allocation of listAllocations(status)) {
      const { byNode, groupNodes } = reservationsIn(allocation.clusterUid);
      getOrCreate(byNode, allocation.node, () => []).push(allocation);
      if (isInGroup) groupNodes.add(allocation.node);
    }
  }
  return reservationsIn;
}

/** A VM has one pod at a time, so on one NUMA node it holds the largest of its allocations and not their sum. */
function listAllocations({ placement, nextPlacement, proposedPlacement }: ComputeNodeStatus = {}): Allocation[] {
  // Every placement calls this for every VM, and nearly all have only one allocation.
  if (placement !== undefined && nextPlacement === undefined && proposedPlacement === undefined) return [placement];
  const merged: Allocation[] = [];
  for (const each of [placement, nextPlacement, proposedPlacement]) {
    if (each === undefined) continue;
    const index = merged.findIndex(
      ({ clusterUid, node, numaNode }) =>
        clusterUid === each.clusterUid && node === each.node && numaNode === each.numaNode,
    );
    const other = merged[index];
    if (other === undefined) merged.push(each);
    else merged[index] = largerOf(other, each);
  }
  return merged;
}

const largerOf = (a: Allocation, b: Allocation): Allocation => ({
  ...a,
  cpuMillis: Math.max(a.cpuMillis, b.cpuMillis),
  memoryMiB: Math.max(a.memoryMiB, b.memoryMiB),
  pinnedCPUs: [...(a.pinnedCPUs ?? []), ...(b.pinnedCPUs ?? [])],
});

function getOrCreate<T>(map: Map<string, T>, key: string, create: () => NoInfer<T>): T {
  const value = map.get(key) ?? create();
  map.set(key, value);
  return value;
}
