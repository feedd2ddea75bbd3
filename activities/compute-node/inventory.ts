/** Reads from the caches what concerns a VM but is not its own: other VMs, free capacity and leftovers. */

import { indexHolders } from '../../core/compute-node/disks/disk.ts';
import { listRelatedDisks } from '../../core/compute-node/disks/leftovers.ts';
import { isMover } from '../../core/compute-node/disks/mover.ts';
import { isPlaced, isPodOfOtherVm, type Leftovers, listInstanceIds } from '../../core/compute-node/observation.ts';
import { onOwnNode } from '../../core/compute-node/placement/change.ts';
import type { ClusterInventory, ClusterStorage, PlacementInput } from '../../core/compute-node/placement/types.ts';
import { isActive } from '../../core/pods/predicates.ts';
import type { Placement } from '../../crds/compute/allocation.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import { findImageBackup } from './backup/vm-backups.ts';
import { instanceKey } from './clusters/cache.ts';
import type { VmPorts } from './ports.ts';

export interface PlacementPorts extends Pick<VmPorts, 'computeNodes' | 'backups'> {
  config: Pick<VmPorts['config'], 'policy'>;
  clusters: Pick<VmPorts['clusters'], 'list'>;
}

const NO_STORAGE: ClusterStorage = {
  isKnownIn: () => false,
  hasDefaultClass: () => undefined,
  findVolumeClaim: () => undefined,
  findDisks: () => [],
  findLocalDisks: () => [],
  podsUsing: () => [],
};

export const listPlacedInstances = (vms: readonly ComputeNode[]): Set<string> =>
  new Set(vms.flatMap((vm) => listInstanceIds(vm).map((id) => instanceKey(vm.metadata.namespace, id))));

export const listOtherVms = ({ computeNodes }: Pick<VmPorts, 'computeNodes'>, vm: ComputeNode): ComputeNode[] =>
  computeNodes.list().filter(({ metadata }) => metadata.uid !== vm.metadata.uid);

export function readPlacementInput(ports: PlacementPorts, vm: ComputeNode, onlyNode?: string): PlacementInput {
  const others = listOtherVms(ports, vm);
  const placed = listPlacedInstances([vm, ...others]);
  const input: PlacementInput = {
    vm,
    others,
    policy: ports.config.policy,
    backupClusterUid: isPlaced(vm) ? undefined : findImageBackup(ports, vm)?.status?.clusterUid,
    clusters: ports.clusters.list().map(({ connection, ...cluster }) => ({
      ...cluster,
      uid: connection?.uid ?? '',
      isReachable: connection?.isFresh() ?? false,
      nodes: connection?.cache.listInventory(placed, onlyNode) ?? [],
      agentFailures: connection?.cache.listAgentFailures(),
      storage: connection?.cache.storage ?? NO_STORAGE,
    })),
  };
  return isMover(vm) && !isPlaced(vm) ? { ...input, clusters: input.clusters.map(withoutCordons) } : input;
}

/** A mover has to start where its disk is. */
const withoutCordons = (cluster: ClusterInventory): ClusterInventory => ({
  ...cluster,
  cordoned: false,
  taints: [],
  nodes: cluster.nodes.map((node) => ({ ...node, isSchedulable: true, taints: [] })),
});

export function readChangeInput(ports: VmPorts, vm: ComputeNode, placement: Placement): PlacementInput {
  return readPlacementInput(ports, onOwnNode(vm, placement), placement.node);
}

export function readLeftovers(ports: VmPorts, vm: ComputeNode): Leftovers {
  const { namespace, name } = vm.metadata;
  const isUsedHere = indexHolders([vm]);
  const disks = new Set<string>();
  const pods = new Set<string>();
  for (const { connection } of ports.clusters.list()) {
    if (connection === undefined) continue;
    const { cache, uid = '' } = connection;
    for (const pod of cache.pods.in(namespace).byIndex('vm', name)) {
      if (isPodOfOtherVm(pod, vm) && isActive(pod)) pods.add(pod.metadata.name);
    }
    const earlier = listRelatedDisks(vm, cache.storage).filter((disk) => !isUsedHere(uid, disk));
    const isUsed = indexHolders(earlier.length === 0 ? [] : listOtherVms(ports, vm));
    for (const disk of earlier) if (!isUsed(uid, disk)) disks.add(disk.name);
  }
  return { disks: [...disks].sort(), pods: [...pods].sort() };
}
