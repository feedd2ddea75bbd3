/** What a repository shows to its users: phase, conditions and events. */
import type { RepositoryStatus, TaskFailure } from '../../../crds/compute/compute-backup-repository.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import type { Cause } from '../../cause.ts';
import { MAX_MESSAGE_LENGTH } from '../../cause.ts';
import { FAIL_ACTION } from '../../restic/event-actions.ts';
import { outcomeOf } from '../../restic/outcome.ts';
import { DAMAGED } from '../../restic/protocol.ts';
import { truncateList, truncateText } from '../../util/truncate.ts';
import { findFailure } from './failures.ts';
import { shortId } from './names.ts';
import { findTaskPod, type PlanOptions, type Repository, type RepositoryObservation } from './observation.ts';
import { NO_NODE } from './placement.ts';

type Summary = Partial<Cause> & { phase: NonNullable<RepositoryStatus['phase']> };
type RepositoryEvent = Cause & { type: 'Normal' | 'Warning'; action?: string };

const SUBJECTS: Record<TaskFailure['kind'], string> = {
  List: 'Listing',
  Unlock: 'Removing a stale lock',
  Prune: 'Removing old backups',
  Verify: 'Verification',
};

/** No retry brings back a lost bucket, because a known repository is never initialized again. */
const REMEDIES: Record<string, string> = {
  RepositoryNotFound:
    'Check spec.url. If the data is lost, delete this ComputeBackupRepository and its ComputeNodeBackups, and create it again without spec.readOnly',
  RepositoryChanged:
    'Check spec.url. To use the other repository, delete this ComputeBackupRepository and create it again',
};

const describeFailure = ({ kind, reason, message }: TaskFailure): Cause => ({
  reason,
  message: truncateText(
    `${SUBJECTS[kind]} failed, and is retried: ${[message, REMEDIES[reason]].filter(Boolean).join('. ')}`,
    MAX_MESSAGE_LENGTH,
  ),
});

const describeDamage = (ids: string[]): Cause => ({
  reason: DAMAGED,
  message: `These snapshots are damaged, and cannot be restored: ${truncateList(ids, 10)}. Back up their VMs or claims again, and remove the damaged backups with holdfast forget`,
});

const describeUnreadable = (ids: string[]): Cause => ({
  reason: 'UnreadableSnapshots',
  message: `These snapshots are not listed, because their record is damaged, too large or of a later release: ${truncateList(ids, 10, shortId)}`,
});

export function summarize(
  { metadata, status }: Repository,
  observation: RepositoryObservation,
  options: PlanOptions,
): Summary {
  const failure = findFailure(status, 'List');
  if (failure !== undefined) return { phase: 'Failed', ...describeFailure(failure) };
  if (status.listedGeneration === metadata.generation) return { phase: 'Ready', reason: undefined, message: undefined };
  const { reason, message } = explainWait(status, observation, options);
  return { phase: 'Pending', reason, message: truncateText(message, MAX_MESSAGE_LENGTH) };
}

function explainWait(status: RepositoryStatus, observation: RepositoryObservation, options: PlanOptions): Cause {
  if (status.task?.stage === 'Waiting') return NO_NODE;
  const pod = findTaskPod(status, observation);
  const outcome = pod && outcomeOf(pod, options);
  if (outcome?.kind === 'starting') return outcome.cause;
  return status.stepError ?? { reason: 'Listing', message: 'Listing the snapshots' };
}

/** kstatus, and so Flux, reads `Stalled` and `Reconciling`. */
export function listConditions({ spec, status }: Repository, { phase, reason = phase, message }: Summary): Condition[] {
  const { listedAt, prunedAt, verifiedAt, damaged, unreadable } = status;
  const notRun = spec.readOnly
    ? { reason: 'ReadOnly', message: 'spec.readOnly is true, so nothing is forgotten or verified' }
    : { reason: 'NotYetRun' };
  const result = (type: string, problem: Cause | undefined, doneAt: string | undefined): Condition => {
    if (problem !== undefined) return { type, status: 'False', ...problem };
    return doneAt === undefined ? { type, status: 'Unknown', ...notRun } : { type, status: 'True', reason: type };
  };
  const failed = (kind: TaskFailure['kind']): Cause | undefined => {
    const failure = findFailure(status, kind);
    return failure && describeFailure(failure);
  };
  const notReady: Condition = { type: phase === 'Failed' ? 'Stalled' : 'Reconciling', status: 'True', reason, message };
  return [
    { type: 'Ready', status: phase === 'Ready' ? 'True' : 'False', reason, message },
    ...(phase === 'Ready' ? [] : [notReady]),
    result('Maintained', failed('Unlock') ?? failed('Prune'), spec.readOnly ? undefined : prunedAt),
    result(
      'Verified',
      failed('Verify') ?? (damaged && describeDamage(damaged)),
      spec.readOnly ? undefined : verifiedAt,
    ),
    ...(listedAt ? [result('SnapshotsReadable', unreadable && describeUnreadable(unreadable), listedAt)] : []),
  ];
}

export function listEvents(before: RepositoryStatus, after: RepositoryStatus): RepositoryEvent[] {
  const events: RepositoryEvent[] = [];
  const warn = (cause: Cause, isNew = true): void => {
    events.push({ ...cause, type: 'Warning', action: isNew ? FAIL_ACTION : undefined });
  };
  for (const failure of after.failures ?? []) {
    const earlier = findFailure(before, failure.kind);
    // The reasons of one outage can alternate, so only the first reaches the Notifiers.
    if (earlier?.reason !== failure.reason) warn(describeFailure(failure), earlier === undefined);
  }
  const known = new Set(before.damaged);
  if (after.damaged?.some((id) => !known.has(id))) warn(describeDamage(after.damaged));
  if (after.unreadable && !before.unreadable) warn(describeUnreadable(after.unreadable));
  if (after.phase === 'Ready' && before.phase !== 'Ready')
    events.push({ type: 'Normal', reason: 'Ready', message: 'All snapshots are listed' });
  if (after.verifiedAt !== before.verifiedAt && after.damaged === undefined)
    events.push({ type: 'Normal', reason: 'Verified', message: 'All data was read back, and no snapshot is damaged' });
  return events;
}
