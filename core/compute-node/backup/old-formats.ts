/**
 * Reads the backups that 0.3 and 0.4 have taken. They name neither their cluster, nor the UID of their VM, nor the history
 * of its disks. Records in a bucket are never rewritten.
 */
import type { DiskPeriod } from '../../../crds/compute/backup-snapshot.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { fieldsOf, parseObject } from '../../util/plain-json.ts';

/** For a backup without the UID of its VM, of whose withdrawn attempt only the start remains. */
export function hasBegunWithoutVm({ status }: ComputeNodeBackup, vm: ComputeNode | undefined): boolean {
  if (status?.startedAt === undefined) return false;
  return vm === undefined || Date.parse(vm.metadata.creationTimestamp ?? '') > Date.parse(status.startedAt);
}

/** The history of disks that were restored from a backup without one. Only that backup is known to be their ancestor. */
export const unknownLineage = (takenAt: string): DiskPeriod[] => [{ since: takenAt, until: takenAt }];

/**
 * Whether a backup that is not later than the end of `period` was taken in it, if one of the two has no ID. Only its time is
 * known, and whether this cluster took it: a listed one has no `startedAt`.
 */
export function isOfPeriodByTime({ status }: ComputeNodeBackup, { since, until }: DiskPeriod): boolean {
  const { takenAt = '', vm } = status?.snapshot ?? {};
  if (vm === undefined) return false;
  if (until !== undefined && Date.parse(takenAt) === Date.parse(until)) return true;
  const isTakenHere = status?.startedAt !== undefined;
  if (since !== undefined) return isTakenHere && Date.parse(takenAt) >= Date.parse(since);
  // Another cluster can have this UUID only in a VM that it has restored.
  return isTakenHere || fieldsOf(fieldsOf(parseObject(vm.manifest)?.spec).image).backup === undefined;
}
