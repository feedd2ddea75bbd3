/** Computes a ComputeNodeBackup's status and next step. The status must be stored before the step runs. */

import type { BackupStatus, ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { stampConditions } from '../../util/conditions.ts';
import { truncateText } from '../../util/truncate.ts';
import { ABANDON_ANNOTATION } from '../names.ts';
import type { Cause } from '../observation.ts';
import { MAX_MESSAGE_LENGTH } from '../plan.ts';
import { DISK_MISSING } from '../protocol.ts';
import { BACKUP_FINALIZER } from './names.ts';
import {
  type Backup,
  type BackupObservation,
  type BackupPlanOptions,
  type BackupSummary,
  isComplete,
} from './observation.ts';
import { adoptVolumeClaim } from './record.ts';
import { advanceRestores, listDependents } from './restores.ts';
import { sharesNode } from './shared-node.ts';
import { type BackupStep, nextBackupStep } from './steps.ts';
import { advanceBackup } from './take.ts';
import { advanceUpload, nextUploadStep, summarizeUpload, type UploadObservation } from './upload.ts';

export interface BackupPlan {
  status: BackupStatus;
  step: BackupStep | undefined;
}

export function planBackup(
  stored: ComputeNodeBackup,
  observation: BackupObservation,
  options: BackupPlanOptions,
): BackupPlan {
  const initial: Backup = { ...stored, status: { ...stored.status, observedGeneration: stored.metadata.generation } };
  const { repository } = observation;
  if (repository !== undefined) return planUpload(initial, { ...observation, repository }, options);
  const adopted = adoptVolumeClaim(initial, observation.found);
  // The objects that were observed are those of the status before the adoption.
  if (adopted !== initial.status)
    return planBackup({ ...stored, status: adopted }, { cluster: { kind: 'stale' }, vms: [] }, options);
  const backup: Backup = { ...stored, status: advance(initial, observation, options) };
  const claimName = isClaimRemoved(backup, observation) ? undefined : backup.status.claimName;
  const summarized = { ...backup, status: { ...backup.status, claimName } };
  const step = nextBackupStep(backup, observation);
  return toPlan(summarized, step, summarize(backup, observation), options, sharesNode(backup, observation));
}

function planUpload(initial: Backup, observation: UploadObservation, options: BackupPlanOptions): BackupPlan {
  const backup: Backup = { ...initial, status: advanceUpload(initial, observation, options) };
  const summary: BackupSummary = isTerminating(backup)
    ? { phase: 'Terminating', ...explainDeletion(backup, observation) }
    : summarizeUpload(backup, observation.repository);
  return toPlan(backup, nextUploadStep(backup, observation), summary, options);
}

function toPlan(
  backup: Backup,
  step: BackupStep | undefined,
  { phase, reason, message }: BackupSummary,
  { nowMs }: BackupPlanOptions,
  warning?: Condition,
): BackupPlan {
  const { stepError, transfer } = backup.status;
  const summary = { phase, reason, message: shorten(message) };
  const status: BackupStatus = {
    ...backup.status,
    ...summary,
    transfer: transfer && { ...transfer, message: shorten(transfer.message) },
    stepError: stepError?.step === step ? stepError : undefined,
    conditions: stampConditions(backup, listConditions(summary).concat(warning ?? []), nowMs),
  };
  return { step, status };
}

const shorten = (text: string | undefined): string | undefined => text && truncateText(text, MAX_MESSAGE_LENGTH);

function advance(backup: Backup, observation: BackupObservation, options: BackupPlanOptions): BackupStatus {
  const { metadata, status } = backup;
  const { cluster, vms } = observation;
  if (!isComplete(backup)) {
    if (metadata.finalizers?.includes(BACKUP_FINALIZER)) return advanceBackup(backup, observation, options);
    return status.reason === 'WaitingForController' ? { ...status, reason: undefined, message: undefined } : status;
  }
  if (cluster.kind !== 'objects') return status;
  // A claim that returns may have the disk.
  if (lacksVolumeClaim(backup, observation))
    return { ...status, transfer: undefined, failedRestores: undefined, isDiskMissing: undefined, node: undefined };
  if (status.isDiskMissing) return status;
  const found = { ...status, clusterUid: cluster.clusterUid, node: cluster.claimNode };
  return { ...found, ...advanceRestores({ ...backup, status: found }, cluster, vms, options) };
}

const lacksVolumeClaim = ({ status }: Backup, { cluster }: BackupObservation): boolean =>
  cluster.kind === 'objects' && !cluster.claims.includes(status.claimName ?? '');

const isClaimRemoved = (backup: Backup, observation: BackupObservation): boolean =>
  backup.status.phase === 'Failed' && lacksVolumeClaim(backup, observation);

function summarize(backup: Backup, observation: BackupObservation): BackupSummary {
  const { phase = 'Pending', reason, message, claimName, cluster, source } = backup.status;
  if (isTerminating(backup)) return { phase: 'Terminating', ...explainDeletion(backup, observation) };
  if (!isComplete(backup)) return { phase, reason, message };
  if (observation.cluster.kind === 'stale' && (phase === 'Lost' || phase === 'Unknown'))
    return { phase, reason, message };
  if (observation.cluster.kind === 'unreachable') {
    const { kind: _kind, ...cause } = observation.cluster;
    return { phase: cause.reason === 'ClusterNotFound' ? 'Lost' : 'Unknown', ...cause };
  }
  if (backup.status.isDiskMissing)
    return {
      phase: 'Lost',
      reason: DISK_MISSING,
      message: `PersistentVolumeClaim ${claimName} in cluster ${cluster} has no disk`,
    };
  if (lacksVolumeClaim(backup, observation))
    return {
      phase: 'Lost',
      reason: 'ClaimMissing',
      message: `PersistentVolumeClaim ${claimName} in cluster ${cluster} is gone, or belongs to another backup`,
    };
  if (source?.skippedDataDisks === undefined) return { phase: 'Completed' };
  return {
    phase: 'Completed',
    reason: 'DataDisksSkipped',
    message: `The backup has only the root disk, and not the data disks: ${source.skippedDataDisks.join(', ')}. To back up all disks, create a backup with spec.repository`,
  };
}

function explainDeletion(backup: Backup, observation: BackupObservation): Partial<Cause> {
  const { cluster, vms } = observation;
  const { reason, message, stepError } = backup.status;
  if (cluster.kind === 'stale') return { reason, message };
  const advice = `To leave its pod and claim behind, annotate the ComputeNodeBackup with ${ABANDON_ANNOTATION}=true`;
  if (cluster.kind === 'unreachable') return { reason: 'DeletionBlocked', message: `${cluster.message}. ${advice}` };
  const readers = isComplete(backup) && !lacksVolumeClaim(backup, observation) ? listDependents(backup, vms) : [];
  const [reader] = readers.map(({ vm }) => vm.metadata.name).sort();
  if (reader !== undefined)
    return {
      reason: 'InUse',
      message: `Waiting until ComputeNode ${reader} has booted from the backup, or is deleted`,
    };
  if (stepError !== undefined) return stepError;
  const pod = cluster.kind === 'objects' ? cluster.pod : undefined;
  return pod === undefined
    ? {}
    : { reason: 'PodTerminating', message: `Waiting until pod ${pod.metadata.name} is gone` };
}

/** kstatus, and so Flux, reads `Stalled` and `Reconciling`. */
function listConditions({ phase, reason = phase, message }: BackupSummary): Condition[] {
  const ready: Condition = { type: 'Ready', status: phase === 'Completed' ? 'True' : 'False', reason, message };
  if (phase === 'Completed') return [ready];
  const type = phase === 'Failed' || phase === 'Lost' ? 'Stalled' : 'Reconciling';
  return [ready, { type, status: 'True', reason, message }];
}

/** True if the backup has ended, and no restore reads it. */
export function isSettled({ status }: ComputeNodeBackup): boolean {
  const { phase, transfer } = status ?? {};
  return (
    transfer === undefined && (phase === 'Completed' || phase === 'Failed' || phase === 'Lost' || phase === 'Unknown')
  );
}
