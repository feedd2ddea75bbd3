/** Decides what happens to the root disk when a VM gives up its placement. */
import { findUnsavedBackup } from '../backup/last-backup.ts';
import type { Instance, PlacedVm } from '../observation.ts';
import { usesExistingDisk } from './disk.ts';
import { getsGracePeriod } from './expiry.ts';

const KEEP_CAUSES = ['Retain', 'LastBackupFailed', 'Taken', 'Existing'] as const;

export type DiskOutcome = (typeof KEEP_CAUSES)[number] | 'Expiring' | 'Deleted';

export const keepsDisk = (outcome: DiskOutcome): boolean => KEEP_CAUSES.some((cause) => cause === outcome);

/** `isTaken`: another VM has the disk. */
export function chooseDiskOutcome(vm: PlacedVm, instance: Instance, isTaken: boolean): DiskOutcome {
  if (vm.spec.deletionPolicy === 'Retain' && vm.status.placement.state === 'Bound') return 'Retain';
  if (findUnsavedBackup(vm, instance) !== undefined) return 'LastBackupFailed';
  if (isTaken) return 'Taken';
  if (usesExistingDisk(vm)) return 'Existing';
  return getsGracePeriod(vm, instance) ? 'Expiring' : 'Deleted';
}
