/**
 * The life of a backup with `spec.repository`. Its status names a cluster only while its pod may exist there. Once it has
 * ended and that pod is gone, it has no finalizer, and depends only on its repository.
 */
import type { BackupStatus } from '../../../crds/compute/compute-node-backup.ts';
import type { Cause } from '../../cause.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { type Backup, type BackupPlanOptions, ENDED, fail, isOpen, NO_CAUSE } from '../../restic/backup.ts';
import { toCompletedStatus } from '../../restic/listed.ts';
import { BACKUP_FINALIZER } from '../../restic/names.ts';
import { block, findRepositoryObstacle, type ObservedRepository, summarizeUpload } from '../../restic/queue.ts';
import { activeMigration } from '../migration/record.ts';
import { ABANDON_ANNOTATION } from '../names.ts';
import { isQueuedUnderCap } from './active-copy.ts';
import { newTransfer } from './attempt.ts';
import { type BackupDecision, summarizeDeletion } from './decision.ts';
import { backupPodName } from './names.ts';
import { type BackupObservation, findTransferVm, isPodOfTransfer } from './observation.ts';
import { findDeletionFailure, findDiskFailure, findExportObstacle } from './obstacles.ts';
import { snapshotReportOf } from './reports.ts';
import { awaitRestart, interrupt } from './restart.ts';
import type { BackupStep } from './steps.ts';
import { advanceUploadAttempt } from './upload-attempt.ts';
import { hashDisks, sourcePatch } from './upload-task.ts';

type UploadObservation = BackupObservation & { repository: ObservedRepository };

const UPLOADING: Cause = { reason: 'Uploading', message: 'All disks are staged, and the VM is no longer needed' };

export function planUpload(
  initial: Backup,
  observation: UploadObservation,
  options: BackupPlanOptions,
): BackupDecision {
  const backup: Backup = { ...initial, status: advanceUpload(initial, observation, options) };
  const summary = isTerminating(backup)
    ? summarizeDeletion(backup, observation)
    : summarizeUpload(backup, observation.repository);
  return { backup, summary, step: nextUploadStep(backup, observation) };
}

function advanceUpload(backup: Backup, observation: UploadObservation, options: BackupPlanOptions): BackupStatus {
  const status = isOpen(backup)
    ? advanceOpen(noteDamage(backup, observation, options), observation, options)
    : { ...backup.status, ...ENDED };
  const { cluster } = observation;
  const isPodGone = status.transfer === undefined && cluster.kind === 'objects' && cluster.pod === undefined;
  return isPodGone ? { ...status, cluster: undefined, clusterUid: undefined } : status;
}

/** Earlier backups can share the damage, so the repository verifies itself even if this backup succeeds. */
function noteDamage(backup: Backup, { cluster }: UploadObservation, { nowMs }: BackupPlanOptions): Backup {
  if (cluster.kind !== 'objects' || !cluster.report?.hasMetDamage) return backup;
  const { damageFoundAt = new Date(nowMs).toISOString() } = backup.status;
  return { ...backup, status: { ...backup.status, damageFoundAt } };
}

function advanceOpen(backup: Backup, observation: UploadObservation, options: BackupPlanOptions): BackupStatus {
  const { metadata, status } = backup;
  const { transfer } = status;
  const { cluster, vms, repository } = observation;
  if (!metadata.finalizers?.includes(BACKUP_FINALIZER)) return { ...status, ...NO_CAUSE };
  const isCaptured = transfer?.stage === 'Copying' || transfer?.stage === 'Sent';
  const failure = isCaptured ? undefined : findDiskFailure(backup, vms[0]);
  if (failure !== undefined) return fail(status, failure);
  if (cluster.kind === 'unreachable') return block(status, cluster, options);
  if (cluster.kind === 'stale') return status;
  if (transfer === undefined || cluster.kind !== 'objects')
    return awaitRestart(backup, observation, options) ?? begin(backup, observation, options);
  const other = findTransferVm(backup, vms);
  const attempt = { backup, transfer, own: cluster, other, repository, options };
  const outcome = advanceUploadAttempt(attempt);
  if (outcome.kind === 'withdrawn') return block({ ...status, transfer: undefined }, outcome.cause, options);
  if (outcome.kind === 'succeeded')
    return { ...status, ...ENDED, ...toCompletedStatus(outcome.snapshot, new Date(options.nowMs).toISOString()) };
  const interrupted = interrupt(attempt, outcome);
  if (interrupted !== undefined) return interrupted;
  if (outcome.kind === 'failed') return fail(status, outcome.cause);
  const { stage, reason, message } = outcome.transfer;
  const open = { ...status, transfer: outcome.transfer, reason, message };
  if (stage !== 'Copying' && stage !== 'Sent') return open;
  return {
    ...open,
    ...(stage === 'Sent' && UPLOADING),
    phase: 'Copying',
    blockedSince: undefined,
    progress: cluster.report?.progress,
    pauseMs: snapshotReportOf(other?.instance, transfer.id)?.pauseMs ?? status.pauseMs,
  };
}

/** This plan has not observed the new cluster, so only a later one, which reads the repository again, creates the pod. */
function begin(backup: Backup, observation: UploadObservation, options: BackupPlanOptions): BackupStatus {
  const [source] = observation.vms;
  const status: BackupStatus = { ...backup.status, ...NO_CAUSE, phase: 'Pending', transfer: undefined };
  const obstacle =
    findExportObstacle(backup, source) ??
    findRepositoryObstacle(backup, observation.repository) ??
    findEarlierPod(backup, observation);
  const failure = findDeletionFailure(backup, source, obstacle, options);
  if (failure !== undefined) return fail(status, failure);
  // In a new cluster, a listing may yet find the snapshot of this name.
  if (source === undefined) return { ...status, ...obstacle, blockedSince: undefined };
  // A large disk can take hours to move, and its agent gives up a copy that stalls.
  if (activeMigration(source.vm)?.phase === 'Copying' || isQueuedUnderCap(source.vm, source.instance))
    return { ...status, ...obstacle, blockedSince: undefined };
  if (obstacle !== undefined) return block(status, obstacle, options);
  const { placement, firmware } = source.vm.status ?? {};
  const { cluster, clusterUid } = placement ?? {};
  const transfer = { ...newTransfer(source, options), disksHash: hashDisks(source) };
  return { ...status, startedAt: transfer.since, cluster, clusterUid, firmware, transfer };
}

function findEarlierPod({ metadata }: Backup, { cluster }: UploadObservation): Cause | undefined {
  const message = `Waiting until the earlier pod ${backupPodName(metadata.name)} is gone`;
  return cluster.kind === 'none' ? undefined : { reason: 'PodTerminating', message };
}

function nextUploadStep(backup: Backup, { cluster, vms }: UploadObservation): BackupStep | undefined {
  const { finalizers, annotations } = backup.metadata;
  const { transfer, clusterUid } = backup.status;
  const hasFinalizer = finalizers?.includes(BACKUP_FINALIZER);
  const isAbandoned = isTerminating(backup) && annotations?.[ABANDON_ANNOTATION] === 'true';
  if (isOpen(backup) && !hasFinalizer) return 'addBackupFinalizer';
  if (!isOpen(backup) && hasFinalizer && (clusterUid === undefined || isAbandoned)) return 'removeBackupFinalizer';
  if (cluster.kind !== 'objects') return undefined;
  const { pod } = cluster;
  if (pod !== undefined && isTerminating(pod)) return undefined;
  if (pod !== undefined && !isPodOfTransfer(backup, pod)) return 'deleteBackupPod';
  // The step itself ends this stage, because the pod exists before its Secret does.
  if (transfer?.stage === 'Creating') return 'createBackupPod';
  return pod && sourcePatch(backup, pod, vms) && 'updateBackupPod';
}
