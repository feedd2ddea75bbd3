/** Computes a ComputeNodeBackup's status and next step. The status must be stored before the step runs. */
import type { BackupPhase, BackupStatus, ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { stampConditions } from '../../util/conditions.ts';
import { truncateText } from '../../util/truncate.ts';
import { ABANDON_ANNOTATION } from '../names.ts';
import type { Cause } from '../observation.ts';
import { MAX_MESSAGE_LENGTH } from '../plan.ts';
import { BACKUP_FINALIZER } from './names.ts';
import { type Backup, type BackupObservation, type BackupPlanOptions, isComplete } from './observation.ts';
import { advanceRestores, listReaders } from './restores.ts';
import { type BackupStep, nextBackupStep } from './steps.ts';
import { advanceBackup } from './take.ts';

export interface BackupPlan {
  status: BackupStatus;
  step: BackupStep | undefined;
}

type Summary = Partial<Cause> & { phase: BackupPhase };

export function planBackup(
  stored: ComputeNodeBackup,
  observation: BackupObservation,
  options: BackupPlanOptions,
): BackupPlan {
  const initial: Backup = { ...stored, status: { ...stored.status, observedGeneration: stored.metadata.generation } };
  const backup: Backup = { ...stored, status: advance(initial, observation, options) };
  const step = nextBackupStep(backup, observation);
  const { stepError, transfer } = backup.status;
  const { phase, reason, message } = summarize(backup, observation);
  const summary = { phase, reason, message: shorten(message) };
  const status: BackupStatus = {
    ...backup.status,
    ...summary,
    claimName: isClaimRemoved(backup, observation) ? undefined : backup.status.claimName,
    transfer: transfer && { ...transfer, message: shorten(transfer.message) },
    stepError: stepError?.step === step ? stepError : undefined,
    conditions: stampConditions(stored, listConditions(summary), options.nowMs),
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
  if (isLost(backup, observation)) return { ...status, transfer: undefined, failedRestores: undefined };
  const found = { ...status, clusterUid: cluster.clusterUid };
  return { ...found, ...advanceRestores({ ...backup, status: found }, cluster, vms, options) };
}

const lacksClaim = ({ status }: Backup, { cluster }: BackupObservation): boolean =>
  cluster.kind === 'objects' && !cluster.claims.includes(status.claimName ?? '');

const isLost = (backup: Backup, observation: BackupObservation): boolean =>
  observation.cluster.kind === 'objects' ? lacksClaim(backup, observation) : backup.status.phase === 'Lost';

const isClaimRemoved = (backup: Backup, observation: BackupObservation): boolean =>
  backup.status.phase === 'Failed' && lacksClaim(backup, observation);

function summarize(backup: Backup, observation: BackupObservation): Summary {
  const { phase = 'Pending', reason, message, claimName, cluster, source } = backup.status;
  if (isTerminating(backup)) return { phase: 'Terminating', ...explainDeletion(backup, observation) };
  if (!isComplete(backup)) return { phase, reason, message };
  if (isLost(backup, observation))
    return {
      phase: 'Lost',
      reason: 'ClaimMissing',
      message: `PersistentVolumeClaim ${claimName} in cluster ${cluster} is gone, or belongs to another backup`,
    };
  if (source?.skippedDataDisks === undefined) return { phase: 'Completed' };
  return {
    phase: 'Completed',
    reason: 'DataDisksSkipped',
    message: `The backup has only the root disk, and not the data disks: ${source.skippedDataDisks.join(', ')}`,
  };
}

function explainDeletion(backup: Backup, observation: BackupObservation): Partial<Cause> {
  const { cluster, vms } = observation;
  const { reason, message, stepError } = backup.status;
  if (cluster.kind === 'stale') return { reason, message };
  const advice = `To leave its pod and claim behind, annotate the ComputeNodeBackup with ${ABANDON_ANNOTATION}=true`;
  if (cluster.kind === 'unreachable') return { reason: 'DeletionBlocked', message: `${cluster.message}. ${advice}` };
  const readers = isComplete(backup) && !isLost(backup, observation) ? listReaders(backup, vms) : [];
  const [reader] = readers.map(({ vm }) => vm.metadata.name).sort();
  if (reader !== undefined)
    return { reason: 'InUse', message: `Waiting until ComputeNode ${reader} is restored or deleted` };
  if (stepError !== undefined) return stepError;
  const pod = cluster.kind === 'objects' ? cluster.pod : undefined;
  return pod === undefined
    ? {}
    : { reason: 'PodTerminating', message: `Waiting until pod ${pod.metadata.name} is gone` };
}

/** kstatus, and so Flux, reads `Stalled` and `Reconciling`. */
function listConditions({ phase, reason = phase, message }: Summary): Condition[] {
  const ready: Condition = { type: 'Ready', status: phase === 'Completed' ? 'True' : 'False', reason, message };
  if (phase === 'Completed') return [ready];
  const type = phase === 'Failed' || phase === 'Lost' ? 'Stalled' : 'Reconciling';
  return [ready, { type, status: 'True', reason, message }];
}

/** True if the backup has ended, and no restore reads it. */
export function isSettled({ status }: ComputeNodeBackup): boolean {
  const { phase, transfer } = status ?? {};
  return transfer === undefined && (phase === 'Completed' || phase === 'Failed' || phase === 'Lost');
}
