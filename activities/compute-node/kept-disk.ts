/** Tells where a disk is that no VM holds any more. */
import { isRootDiskTaken } from '../../core/compute-node/disks/conflicts.ts';
import { hasNoDiskYet, indexHolders, ownerOf, rootDiskOf } from '../../core/compute-node/disks/disk.ts';
import { chooseDiskOutcome, type DiskOutcome } from '../../core/compute-node/disks/release.ts';
import { asPeer } from '../../core/compute-node/migration/peer.ts';
import { isUndecided } from '../../core/compute-node/migration/record.ts';
import { DISK_ROOT, instanceName } from '../../core/compute-node/names.ts';
import type { Instance, PlacedVm } from '../../core/compute-node/observation.ts';
import { listOtherVms } from './inventory.ts';
import type { VmPorts } from './ports.ts';
import type { VmProvider } from './provider.ts';
import { recordVmEvent } from './status.ts';

export const UNDECIDED_COPY =
  'This copy is from an unfinished move: it may be missing or incomplete, or have the newest data';
export const COPY_BEFORE_MOVE =
  'This copy is from before the move, and may be the only one, because the new node is not ready. Delete it if that node returns';

export function findDiskOutcome(
  ports: VmPorts,
  { storage }: VmProvider,
  vm: PlacedVm,
  instance: Instance,
): DiskOutcome {
  const isTaken = isRootDiskTaken({ vm, storage, findHolder: indexHolders(listOtherVms(ports, vm)) });
  return chooseDiskOutcome(vm, instance, isTaken);
}

/** A VM that is abandoned during a migration leaves a disk on both sides. */
export function reportAbandonedDisks(ports: VmPorts, vm: PlacedVm): void {
  const name = instanceName(vm.metadata.name, vm.status.placement.instanceId);
  reportKeptDisk(ports, vm, 'Abandoned', `Any pod and Secret named ${name} stay too`);
  const peer = asPeer(vm);
  if (peer?.status.placement.state === 'Bound')
    reportKeptDisk(ports, peer, 'DiskLeftBehind', isUndecided(vm.status.migration) ? UNDECIDED_COPY : undefined);
}

/**
 * Also logs the location, because events expire and a terminating namespace refuses them.
 * Returns false if the disk is known to be gone, which the event then says instead.
 */
export function reportKeptDisk(
  ports: VmPorts,
  vm: PlacedVm,
  reason: 'DiskRetained' | 'Abandoned' | 'DiskLeftBehind',
  note?: string,
): boolean {
  const disk = describeDisk(vm);
  const absence = explainAbsence(ports, vm);
  const isRoutine = absence === undefined && reason === 'DiskRetained';
  const summary = absence === undefined ? 'kept a disk that no VM holds' : 'could not keep a disk';
  ports.log.info({ computeNode: ownerOf(vm), reason, disk, absence }, summary);
  recordVmEvent(ports, vm, isRoutine ? 'Normal' : 'Warning', {
    reason,
    message: absence === undefined ? `Kept ${disk}${note ? `. ${note}` : ''}` : `Could not keep ${disk}: ${absence}`,
  });
  return absence === undefined;
}

/** Undefined if the disk exists, or its cluster cannot tell. */
export function explainAbsence({ clusters }: VmPorts, vm: PlacedVm): string | undefined {
  const { placement } = vm.status;
  const disk = rootDiskOf(vm, placement);
  if (disk.diskId !== undefined && placement.state === 'Reserved' && hasNoDiskYet(vm)) return 'it was never created';
  const access = clusters.find(placement);
  if (access.kind !== 'connected') return undefined;
  const { cache } = access.connection;
  if (disk.diskId !== undefined)
    return cache.describeNode(placement.node).node === 'Missing'
      ? 'the node has been deleted. The disk is back only if the node returns with its files'
      : undefined;
  if (!cache.storage.isKnownIn(disk.namespace)) return undefined;
  if (cache.storage.findRetainedVolume({ namespace: disk.namespace, name: disk.claimName })) return undefined;
  const claim = cache.storage.findVolumeClaim(disk.namespace, disk.claimName);
  if (claim === undefined) return 'the claim does not exist';
  return claim.isTerminating ? 'the claim is being deleted' : undefined;
}

export function reportErasedDisk(ports: VmPorts, vm: PlacedVm): void {
  const disk = describeDisk(vm);
  ports.log.info({ computeNode: ownerOf(vm), disk }, 'deleted the root disk with its VM');
  recordVmEvent(ports, vm, 'Normal', {
    reason: 'DiskDeleted',
    message: `Deleted ${disk}, because the VM has deletionPolicy: Delete`,
  });
}

function describeDisk(vm: PlacedVm): string {
  const { cluster, node } = vm.status.placement;
  const { diskId, claimName } = rootDiskOf(vm, vm.status.placement);
  return diskId === undefined
    ? `PersistentVolumeClaim ${claimName} in cluster ${cluster}`
    : `the disk in ${DISK_ROOT}/${diskId} on node ${node} of cluster ${cluster}`;
}
