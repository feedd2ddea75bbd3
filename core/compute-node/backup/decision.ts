/** What the planners of both kinds of backup return. */
import type { Condition } from '../../../crds/kubernetes.ts';
import type { Cause } from '../../cause.ts';
import type { Backup, BackupSummary } from '../../restic/backup.ts';
import { ABANDON_ANNOTATION } from '../names.ts';
import type { BackupObservation } from './observation.ts';
import type { BackupStep } from './steps.ts';

export interface BackupDecision {
  /** With its new status, apart from the summary and the conditions. */
  backup: Backup;
  summary: BackupSummary;
  step: BackupStep | undefined;
  warning?: Condition;
}

/** `reader` is the name of a VM that still needs the backup. */
export function summarizeDeletion(backup: Backup, observation: BackupObservation, reader?: string): BackupSummary {
  return { phase: 'Terminating', ...explainDeletion(backup, observation, reader) };
}

function explainDeletion(backup: Backup, { cluster }: BackupObservation, reader: string | undefined): Partial<Cause> {
  const { reason, message, stepError } = backup.status;
  if (cluster.kind === 'stale') return { reason, message };
  const advice = `To leave its pod and claim behind, annotate the ComputeNodeBackup with ${ABANDON_ANNOTATION}=true`;
  if (cluster.kind === 'unreachable') return { reason: 'DeletionBlocked', message: `${cluster.message}. ${advice}` };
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
