/** Indexes what the other VMs hold. A stopped or terminating VM keeps its reservation. */

import type { Allocation } from '../../../crds/compute/allocation.ts';
import type { ComputeNodeStatus } from '../../../crds/compute/compute-node-status.ts';
import { isUndecided, otherSideOf } from '../migration/record.ts';
import type { PlacementInput } from './types.ts';

/** Each copy takes the node's disk and network from its running guests. */
export const MAX_MIGRATIONS_PER_NODE = 2;

export interface ClusterReservations {
  byNode: Map<string, Allocation[]>;
  /** The nodes that have a VM of the same anti-affinity group as the VM being placed. */
  groupNodes: Set<string>;
  /** The number of migrations from or to each node. */
  migrations: Map<string, number>;
}

/** Returns a lookup by cluster UID. */
export function indexReservations({ vm, others }: PlacementInput): (clusterUid: string) => ClusterReservations {
  const clusters = new Map<string, ClusterReservations>();
  const reservationsIn = (uid: string): ClusterReservations =>
    getOrCreate(clusters, uid, () => ({ byNode: new Map(), groupNodes: new Set(), migrations: new Map() }));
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
    for (const { clusterUid, node } of listEndsOfMigration(status)) {
      const { migrations } = reservationsIn(clusterUid);
      migrations.set(node, (migrations.get(node) ?? 0) + 1);
    }
  }
  return reservationsIn;
}

function listEndsOfMigration({ placement, proposedPlacement, migration }: ComputeNodeStatus = {}): Allocation[] {
  if (migration === undefined || placement === undefined) return [];
  const proposed = migration.phase === 'Pending' ? proposedPlacement : undefined;
  const target = isUndecided(migration) ? migration.peer : proposed;
  return target === undefined || target.node === placement.node ? [] : [placement, target];
}

/** A VM has one pod on a node, so on one NUMA node it holds the largest of its allocations and not their sum. */
function listAllocations({
  placement,
  nextPlacement,
  proposedPlacement,
  migration,
}: ComputeNodeStatus = {}): Allocation[] {
  const otherSide = otherSideOf(migration);
  // Every placement calls this for every VM, and nearly all have only one allocation.
  if (placement !== undefined && (nextPlacement ?? proposedPlacement ?? otherSide) === undefined) return [placement];
  const merged: Allocation[] = [];
  for (const each of [placement, nextPlacement, proposedPlacement, otherSide]) {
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
