/** Decides what happens to the root disk when a VM gives up its placement. */
import { isTerminating } from '../../pods/predicates.ts';
import { findUnsavedBackup } from '../backup/last-backup.ts';
import type { Instance, PlacedVm } from '../observation.ts';
import { hasNoDiskYet, tookDiskBack, usesExistingDisk } from './disk.ts';

export type DiskOutcome = 'Retain' | 'LastBackupFailed' | 'Taken' | 'Existing' | 'Deleted';

export const keepsDisk = (outcome: DiskOutcome): boolean => outcome !== 'Deleted';

/** `isTaken`: another VM has the disk. */
export function chooseDiskOutcome(vm: PlacedVm, instance: Pick<Instance, 'backups'>, isTaken = false): DiskOutcome {
  if (isTaken) return 'Taken';
  if (usesExistingDisk(vm)) return 'Existing';
  if (tookDiskBack(vm) && vm.status.placement.state !== 'Bound') return 'Existing';
  if (vm.spec.deletionPolicy === 'Retain' && vm.status.placement.state === 'Bound') return 'Retain';
  return findUnsavedBackup(vm, instance) === undefined ? 'Deleted' : 'LastBackupFailed';
}

/** True if the VM is being deleted, and has put something on its root disk. */
export const deletesData = (vm: PlacedVm): boolean =>
  isTerminating(vm) && vm.status.placement.state === 'Bound' && !hasNoDiskYet(vm);
