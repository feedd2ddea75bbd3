/**
 * The record on the claim of a complete backup. Tools restore an object without its status, or with an older one. The
 * record keeps such a backup from being taken again, and its claim from being deleted as a partial one.
 */
import type { BackupRecord, BackupStatus } from '../../../../crds/compute/compute-node-backup.ts';
import { isTerminating } from '../../../pods/predicates.ts';
import { type Backup, isComplete } from '../../../restic/backup.ts';
import type { MarkedVolumeClaim } from '../observation.ts';

export function toRecord({ spec, status }: Backup): BackupRecord {
  const { startedAt, completedAt = '', sizeGiB, firmware, source, checksum } = status;
  return { computeNode: spec.computeNode ?? '', startedAt, completedAt, sizeGiB, firmware, source, checksum };
}

/** Returns the status of the backup in its own claim, or else of the latest one of its name and VM, if there is one. */
export function adoptVolumeClaim(backup: Backup, found: readonly MarkedVolumeClaim[] = []): BackupStatus {
  const { spec, status } = backup;
  if (isComplete(backup) || isTerminating(backup)) return status;
  // An attempt in another cluster would leave its pod and claim there.
  const mayAdopt = ({ record, clusterUid }: MarkedVolumeClaim): boolean =>
    status.phase !== 'Failed' &&
    record.computeNode === spec.computeNode &&
    (status.clusterUid ?? clusterUid) === clusterUid;
  const claim =
    found.find(({ claimName }) => claimName === status.claimName) ??
    found.filter(mayAdopt).toSorted((a, b) => (a.record.completedAt > b.record.completedAt ? -1 : 1))[0];
  if (claim === undefined) return status;
  const { record, ...location } = claim;
  const { computeNode: _computeNode, ...recorded } = record;
  const { observedGeneration, conditions } = status;
  return { observedGeneration, conditions, phase: 'Completed', ...location, ...recorded };
}
