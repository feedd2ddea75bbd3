/** Tells where a disk is that no VM holds any more. */
import { ownerOf, rootDiskOf } from '../../core/compute-node/disks/disk.ts';
import { asPeer } from '../../core/compute-node/migration/peer.ts';
import { isUndecided } from '../../core/compute-node/migration/record.ts';
import { DISK_ROOT } from '../../core/compute-node/names.ts';
import type { PlacedVm } from '../../core/compute-node/observation.ts';
import type { VmPorts } from './ports.ts';
import { recordVmEvent } from './status.ts';

export const UNDECIDED_COPY = 'This copy is from an unfinished move: it may be incomplete, or have the newest data';
export const EXPIRES_IN_A_DAY = 'It is erased in a day, or sooner if the node needs the space. See holdfast get disks';

/** A VM that is abandoned during a migration leaves a disk on both sides. */
export function reportAbandonedDisks(ports: VmPorts, vm: PlacedVm): void {
  reportKeptDisk(ports, vm, 'Abandoned');
  const peer = asPeer(vm);
  if (peer?.status.placement.state === 'Bound')
    reportKeptDisk(ports, peer, 'DiskLeftBehind', isUndecided(vm.status.migration) ? UNDECIDED_COPY : undefined);
}

/** Also logs the location, because events expire and a terminating namespace refuses them. */
export function reportKeptDisk(
  ports: VmPorts,
  vm: PlacedVm,
  reason: 'DiskRetained' | 'DiskExpiring' | 'Abandoned' | 'DiskLeftBehind',
  note?: string,
): void {
  const disk = describeDisk(vm);
  ports.log.info({ computeNode: ownerOf(vm), reason, disk }, 'kept a disk that no VM holds');
  recordVmEvent(ports, vm, reason === 'DiskRetained' || reason === 'DiskExpiring' ? 'Normal' : 'Warning', {
    reason,
    message: `Kept ${disk}${note ? `. ${note}` : ''}`,
  });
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
