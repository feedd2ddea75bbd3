/**
 * A migration or a recovery gives a VM's disk a new directory or claim. The name in `spec.root.disk` is stored with the
 * new disk as an alias, so that the same manifest finds it again, even in a rebuilt cluster.
 */
import type { Placement } from '../../../crds/compute/allocation.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import { MAX_ALIASES } from '../disk-owner.ts';
import type { ClusterStorage } from '../placement/types.ts';
import { isUuid } from '../pod/layout.ts';
import { type Disk, type DiskRejection, diskName, rootDiskOf } from './disk.ts';

/** The most recently used is first. Only names that a spec has used count, so migrations do not lengthen the list. */
export function listAliases(vm: ComputeNode, placement: Placement): string[] | undefined {
  const names = new Set([vm.spec.root.disk ?? [], vm.status?.diskAliases ?? []].flat());
  names.delete(diskName(rootDiskOf(vm, placement)));
  return names.size === 0 ? undefined : [...names].slice(0, MAX_ALIASES);
}

/** The disks of the VM's namespace that `spec.root.disk` may mean. */
export function listNamedDisks({ metadata: { namespace = '' }, spec }: ComputeNode, storage: ClusterStorage): Disk[] {
  const name = spec.root.disk;
  if (name === undefined) return [];
  const disks = storage.findDisks(name).filter(({ owner }) => owner?.namespace === namespace);
  // The field also takes a claim that Holdfast did not create.
  const claim = isUuid(name) ? undefined : storage.findClaim(namespace, name);
  if (claim !== undefined && !claim.isManaged && !claim.isTerminating) disks.push({ name, namespace, claimName: name });
  // An offline disk may have the newest data, unless another is known to have replaced it.
  return disks.filter((disk) => !disk.isOffline || !disks.some(({ owner }) => owner?.aliases?.includes(disk.name)));
}

export const nameWithNode = (disk: Disk): string => ('node' in disk ? `${disk.name} on node ${disk.node}` : disk.name);

/** Of several disks, only the user can tell which has the right data. */
export function chooseDisk({ spec }: ComputeNode, disks: readonly Disk[]): Disk | DiskRejection | undefined {
  const onNode = disks.filter((disk) => 'node' in disk && disk.node === spec.placement?.nodeName);
  if (onNode.length === 1) return onNode[0];
  if (disks.length <= 1) return disks[0];
  const field = disks.some((disk) => 'node' in disk) ? 'spec.placement.nodeName' : 'spec.root.claimName';
  return {
    reason: 'DiskAmbiguous',
    message: `spec.root.disk: ${disks.length} disks have or had this name: ${disks.map(nameWithNode).sort().join(' and ')}. Choose one with ${field}, or delete the outdated one`,
  };
}
