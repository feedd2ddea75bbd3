/** Chooses the next step of a backup in a claim. Without a current observation of its cluster there is none. */
import { isTerminating } from '../../../pods/predicates.ts';
import { type Backup, isComplete } from '../../../restic/backup.ts';
import { BACKUP_FINALIZER } from '../../../restic/names.ts';
import { ABANDON_ANNOTATION } from '../../names.ts';
import { type BackupObjects, type BackupObservation, isPodOfTransfer } from '../observation.ts';
import type { BackupStep } from '../steps.ts';
import { requestPatch } from './pod.ts';
import { listDependents } from './restores.ts';

export function nextBackupStep(backup: Backup, observation: BackupObservation): BackupStep | undefined {
  const { finalizers, annotations } = backup.metadata;
  const { cluster } = observation;
  if (!finalizers?.includes(BACKUP_FINALIZER)) return isTerminating(backup) ? undefined : 'addBackupFinalizer';
  if (isTerminating(backup) && (cluster.kind === 'none' || annotations?.[ABANDON_ANNOTATION] === 'true'))
    return 'removeBackupFinalizer';
  return cluster.kind === 'objects' ? nextObjectStep(backup, cluster, observation) : undefined;
}

function nextObjectStep(
  backup: Backup,
  objects: BackupObjects,
  observation: BackupObservation,
): BackupStep | undefined {
  const { pod, claims, markedClaims } = objects;
  const { transfer, claimName = '' } = backup.status;
  const needsRecord = isComplete(backup) && claims.includes(claimName) && !markedClaims.includes(claimName);
  if (needsRecord && !isTerminating(backup)) return 'markBackupClaim';
  if (pod !== undefined && !isPodOfTransfer(backup, pod) && !isTerminating(pod)) return 'deleteBackupPod';
  if (listUnwantedVolumeClaims(backup, observation).length > 0) return 'deleteBackupClaim';
  if (transfer === undefined)
    return isTerminating(backup) && pod === undefined && claims.length === 0 ? 'removeBackupFinalizer' : undefined;
  if (pod === undefined) return transfer.stage === 'Creating' ? 'createBackupPod' : undefined;
  return requestPatch(backup, pod, observation.vms) && 'updateBackupPod';
}

/** A claim other than `status.claimName` was created before the status of a restored object was written. A complete one goes only with the object. */
export function listUnwantedVolumeClaims(backup: Backup, { cluster, vms }: BackupObservation): string[] {
  const { claimName, transfer } = backup.status;
  const isKept = isComplete(backup) && (!isTerminating(backup) || listDependents(backup, vms).length > 0);
  const wanted = isKept || transfer !== undefined ? claimName : undefined;
  if (cluster.kind !== 'objects') return [];
  return cluster.claims.filter(
    (name) => name !== wanted && (isTerminating(backup) || !cluster.markedClaims.includes(name)),
  );
}
