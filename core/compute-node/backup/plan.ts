/** Computes a ComputeNodeBackup's status and next step. The status must be stored before the step runs. */

import type { BackupStatus, ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Cause } from '../../cause.ts';
import { MAX_MESSAGE_LENGTH } from '../../cause.ts';
import type { BackupPlanOptions } from '../../restic/backup.ts';
import { listConditions } from '../../restic/backup.ts';
import { stampConditions } from '../../util/conditions.ts';
import { truncateText } from '../../util/truncate.ts';
import { planClaimBackup } from './claim/plan.ts';
import type { BackupDecision } from './decision.ts';
import { explainMissingFreeze } from './events.ts';
import type { BackupObservation } from './observation.ts';
import { explainFailure, recordPodNode } from './restart.ts';
import { recordSourceVm } from './source-vm.ts';
import type { BackupStep } from './steps.ts';
import { planUpload } from './upload.ts';

export interface BackupPlan {
  status: BackupStatus;
  step: BackupStep | undefined;
}

export function planBackup(
  stored: ComputeNodeBackup,
  observation: BackupObservation,
  options: BackupPlanOptions,
): BackupPlan {
  const status = { ...stored.status, observedGeneration: stored.metadata.generation };
  const backup = recordPodNode(recordSourceVm({ ...stored, status }, observation), observation);
  const { repository } = observation;
  const decision =
    repository === undefined
      ? planClaimBackup(backup, observation, options)
      : planUpload(backup, { ...observation, repository }, options);
  return toPlan({ ...decision, summary: explainFailure(stored, decision.summary) }, options);
}

function toPlan(
  { backup, step, summary: { phase, reason, message }, warning }: BackupDecision,
  { nowMs }: BackupPlanOptions,
): BackupPlan {
  const { stepError, transfer } = backup.status;
  const cause = phase === 'Completed' ? describeCompleted(backup.status) : { reason, message };
  const summary = { phase, reason: cause.reason, message: shorten(cause.message) };
  const status: BackupStatus = {
    ...backup.status,
    ...summary,
    transfer: transfer && { ...transfer, message: shorten(transfer.message) },
    stepError: stepError?.step === step ? stepError : undefined,
    conditions: stampConditions(backup, listConditions(summary).concat(warning ?? []), nowMs),
  };
  return { step, status };
}

function describeCompleted(status: BackupStatus): Partial<Cause> {
  const skipped = status.source?.skippedDataDisks?.join(', ');
  const notes = [skipped && `The backup does not have these data disks: ${skipped}`, explainMissingFreeze(status)];
  return { reason: skipped && 'DataDisksSkipped', message: notes.filter(Boolean).join('. ') || undefined };
}

const shorten = (text: string | undefined): string | undefined => text && truncateText(text, MAX_MESSAGE_LENGTH);
