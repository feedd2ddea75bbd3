/**
 * A migration or a recovery gives a VM's disk a new directory or claim. The name in the spec is stored with the
 * new disk as an alias, so that the same manifest finds it again, even in a rebuilt cluster.
 */
import type { Placement } from '../../../crds/compute/allocation.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import { MAX_ALIASES } from '../disk-owner.ts';
import { DISK_OWNER_ANNOTATION } from '../names.ts';
import type { ClusterStorage } from '../placement/types.ts';
import { isUuid } from '../pod/layout.ts';
import { type Disk, type DiskRejection, diskName, rootDiskOf } from './disk.ts';
import { isMover, ownerNamespaceOf } from './mover.ts';

/**
 * The most recently used is first. Only names that a spec has used count, so migrations do not lengthen the list. The
 * name that a mover has used must not push out one that a manifest has.
 */
export function listAliases(vm: ComputeNode, placement: Placement): string[] | undefined {
  const lists = [vm.spec.root.disk ?? vm.spec.root.claimName ?? [], vm.status?.diskAliases ?? []];
  const names = new Set((isMover(vm) ? lists.toReversed() : lists).flat());
  names.delete(diskName(rootDiskOf(vm, placement)));
  return names.size === 0 ? undefined : [...names].slice(0, MAX_ALIASES);
}

/** The disks of the VM's namespace that `spec.root.disk` may mean. */
export function listNamedDisks(vm: ComputeNode, storage: ClusterStorage): Disk[] {
  const [{ namespace = '' }, name] = [vm.metadata, vm.spec.root.disk];
  if (name === undefined) return [];
  const disks = storage.findDisks(ownerNamespaceOf(vm), name).filter((disk) => !isMover(vm) || disk.name === name);
  // The field also takes a claim that Holdfast did not create.
  const claim = isUuid(name) ? undefined : storage.findVolumeClaim(namespace, name);
  if (claim !== undefined && !claim.isManaged && !claim.isTerminating && !disks.some((disk) => disk.name === name))
    disks.push({ name, namespace, claimName: name });
  // An offline disk may have the newest data, unless another is known to have replaced it.
  return disks.filter((disk) => !disk.isOffline || !disks.some(({ owner }) => owner?.aliases?.includes(disk.name)));
}

export const nameWithNode = (disk: Disk): string => ('node' in disk ? `${disk.name} on node ${disk.node}` : disk.name);

/** The manifest of such a VM may be older than the second disk, so its `nodeName` or `claimName` is no choice. */
const isCreatedAgain = ({ metadata }: ComputeNode, disks: readonly Pick<Disk, 'owner'>[]): boolean =>
  disks.some(({ owner }) => owner?.name === metadata.name);

/** Of several disks, only the user can tell which has the right data. */
export function chooseDisk(vm: ComputeNode, disks: readonly Disk[]): Disk | DiskRejection | undefined {
  if (disks.length <= 1) return disks[0];
  const { root, placement } = vm.spec;
  const areCopies = new Set(disks.map(({ name }) => name)).size === 1;
  const onNode = disks.filter((disk) => 'node' in disk && disk.node === placement?.nodeName);
  if (onNode.length === 1 && (areCopies || !isCreatedAgain(vm, disks))) return onNode[0];
  const field = disks.some((disk) => 'node' in disk) ? 'spec.placement.nodeName' : 'spec.root.claimName';
  const renamed = disks.map(({ name }) => name).filter((name) => name !== root.disk);
  const advice = areCopies
    ? `Choose one with ${field}, or delete the outdated one`
    : `Delete the outdated one, or put ${renamed.sort().join(' or ')} in spec.root.disk. A VM with a new name can choose any of them with ${field}`;
  return {
    reason: 'DiskAmbiguous',
    message: `spec.root.disk: ${disks.length} disks have or had this name: ${disks.map(nameWithNode).sort().join(' and ')}. ${advice}`,
  };
}

/** Refuses a claim that a recovery has replaced. A placed VM has that in its status, and uses the replacement. */
export function rejectReplacedVolumeClaim(
  vm: ComputeNode,
  storage: ClusterStorage,
  field: string,
  name: string,
): DiskRejection | undefined {
  if (vm.status?.placement !== undefined) return undefined;
  const { namespace = '' } = vm.metadata;
  const replacements = storage.findDisks(namespace, name).filter((disk) => 'namespace' in disk && disk.name !== name);
  if (
    replacements.length === 0 ||
    !isCreatedAgain(vm, [...replacements, storage.findVolumeClaim(namespace, name) ?? {}])
  )
    return undefined;
  const names = replacements
    .map((disk) => disk.name)
    .sort()
    .join(' and ');
  return {
    reason: 'DiskAmbiguous',
    message: `${field}: PersistentVolumeClaim ${name} was replaced by ${names}. Put the new name in this field. To use ${name} anyway, give the VM a new name, or remove the annotation ${DISK_OWNER_ANNOTATION} from ${names}`,
  };
}
