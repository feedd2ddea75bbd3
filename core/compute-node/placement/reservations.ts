/** Indexes what the other VMs hold. A stopped or terminating VM keeps its reservation. */
import type { Allocation } from '../../../crds/compute/compute-node-status.ts';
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
    for (const allocation of [status?.placement, status?.proposedPlacement]) {
      if (allocation === undefined) continue;
      const { byNode, groupNodes } = reservationsIn(allocation.clusterUid);
      getOrCreate(byNode, allocation.node, () => []).push(allocation);
      if (isInGroup) groupNodes.add(allocation.node);
    }
  }
  return reservationsIn;
}

function getOrCreate<T>(map: Map<string, T>, key: string, create: () => NoInfer<T>): T {
  const value = map.get(key) ?? create();
  map.set(key, value);
  return value;
}
