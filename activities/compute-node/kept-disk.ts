/** Tells where a disk is that no VM holds any more. */
import { ownerOf, rootDiskOf } from '../../core/compute-node/disks/disk.ts';
import { DISK_ROOT } from '../../core/compute-node/names.ts';
import type { PlacedVm } from '../../core/compute-node/observation.ts';
import type { VmPorts } from './ports.ts';
import { recordVmEvent } from './status.ts';

/** Also logs the location, because events expire and a terminating namespace refuses them. */
export function reportKeptDisk(
  ports: VmPorts,
  vm: PlacedVm,
  reason: 'DiskRetained' | 'Abandoned' | 'DiskLeftBehind',
): void {
  const disk = describeDisk(vm);
  ports.log.info({ computeNode: ownerOf(vm), reason, disk }, 'kept a disk that no VM holds');
  recordVmEvent(ports, vm, reason === 'DiskRetained' ? 'Normal' : 'Warning', { reason, message: `Kept ${disk}` });
}

function describeDisk(vm: PlacedVm): string {
  const { cluster, node } = vm.status.placement;
  const { diskId, claimName } = rootDiskOf(vm, vm.status.placement);
  return diskId === undefined
    ? `PersistentVolumeClaim ${claimName} in cluster ${cluster}`
    : `the disk in ${DISK_ROOT}/${diskId} on node ${node} of cluster ${cluster}`;
}
