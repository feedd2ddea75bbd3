/** The states of a ComputeNodeBackup, whether it is of a VM or of a world. */
import type { BackupPhase, BackupStatus, ComputeNodeBackup } from '../../crds/compute/compute-node-backup.ts';
import type { Condition } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { isTerminating } from '../pods/predicates.ts';

export type Backup = ComputeNodeBackup & { status: BackupStatus };

export type BackupSummary = Partial<Cause> & { phase: BackupPhase };

export interface BackupPlanOptions {
  nowMs: number;
  /** How long a copy may take to get its pod, and then to begin. */
  timeoutMs: number;
  /** A UUID for the next attempt. */
  newId: string;
}

export const isComplete = ({ status }: ComputeNodeBackup): boolean => status?.completedAt !== undefined;

/** True if the backup is being taken, or is still to be. */
export const isOpen = (backup: ComputeNodeBackup): boolean =>
  !isComplete(backup) &&
  backup.status?.phase !== 'Failed' &&
  backup.status?.phase !== 'Skipped' &&
  backup.spec.snapshot === undefined &&
  !isTerminating(backup);

/** Sorts the oldest first. */
export function compareAge({ metadata: a }: ComputeNodeBackup, { metadata: b }: ComputeNodeBackup): number {
  const [first, second] = [`${a.creationTimestamp} ${a.name}`, `${b.creationTimestamp} ${b.name}`];
  return Number(first > second) - Number(first < second);
}

export const NO_CAUSE = { reason: undefined, message: undefined };
export const ENDED = { transfer: undefined, progress: undefined, blockedSince: undefined };

export const fail = (status: BackupStatus, cause: Cause): BackupStatus => ({
  ...status,
  ...ENDED,
  phase: 'Failed',
  ...cause,
});

/** kstatus, and so Flux, reads `Stalled` and `Reconciling`. */
export function listConditions({ phase, reason = phase, message }: BackupSummary): Condition[] {
  const ready: Condition = { type: 'Ready', status: phase === 'Completed' ? 'True' : 'False', reason, message };
  if (phase === 'Completed' || phase === 'Skipped') return [ready];
  const type = phase === 'Failed' || phase === 'Lost' ? 'Stalled' : 'Reconciling';
  return [ready, { type, status: 'True', reason, message }];
}

/** True until the restore of `spec.restore` has completed or failed. */
export const isRestoreOpen = ({ spec, status }: ComputeNodeBackup): boolean =>
  spec.restore !== undefined && status?.restore?.phase !== 'Completed' && status?.restore?.phase !== 'Failed';

/** True if the backup has ended, and neither a restore nor a hook is under way. */
export function isSettled(backup: ComputeNodeBackup): boolean {
  const { phase = 'Pending', transfer, hold } = backup.status ?? {};
  const hasEnded = ['Completed', 'Failed', 'Lost', 'Unknown', 'Skipped'].includes(phase);
  return hasEnded && transfer === undefined && hold === undefined && !isRestoreOpen(backup);
}
