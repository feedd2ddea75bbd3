/** Several clusters can write to one repository. Each expires and counts only its own backups. */

import { COMPUTE_GROUP } from '../../crds/api.ts';
import type { ComputeBackupRepository } from '../../crds/compute/compute-backup-repository.ts';
import type { ComputeNodeBackup } from '../../crds/compute/compute-node-backup.ts';
import { takingClusterOf } from './old-formats.ts';

/**
 * On a ComputeBackupRepository: the UIDs of the clusters whose backups count as this cluster's, separated by commas. It
 * names them, so that a manifest that is applied to one more cluster does not take over the present one.
 */
export const TAKE_OVER_ANNOTATION = `${COMPUTE_GROUP}/take-over`;

export const listTakenOver = (repository: ComputeBackupRepository | undefined): string[] =>
  repository?.metadata.annotations?.[TAKE_OVER_ANNOTATION]?.split(/[\s,]+/).filter(Boolean) ?? [];

/** The cluster that took the backup, unless that is `clusterUid` or was taken over. */
export function foreignClusterOf(
  backup: ComputeNodeBackup,
  clusterUid: string | undefined,
  repository: ComputeBackupRepository | undefined,
): string | undefined {
  const takenBy = takingClusterOf(backup, clusterUid);
  return [clusterUid, ...listTakenOver(repository)].includes(takenBy) ? undefined : takenBy;
}
