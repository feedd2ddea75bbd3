/** Follows `status.task` to its end, and stores its result. */
import { MAX_SHORT_IDS, MAX_UNREADABLE } from '../../../crds/api.ts';
import type { RepositoryStatus, RepositoryTask } from '../../../crds/compute/compute-backup-repository.ts';
import type { Cause } from '../../cause.ts';
import { outcomeOf } from '../../restic/outcome.ts';
import type { Listing } from '../../restic/protocol.ts';
import { listBackupWrites, listDamaged } from './backup-writes.ts';
import { withFailure, withoutFailures } from './failures.ts';
import { shortId } from './names.ts';
import {
  ageMs,
  findTaskPod,
  hasCluster,
  MINUTE_MS,
  type PlanOptions,
  type Repository,
  type RepositoryObservation,
} from './observation.ts';
import { hashForgetRequests } from './removal.ts';

/** A short outage of the API server must not cost the result of a long verification. */
const RECORDING_TIMEOUT_MS = MINUTE_MS;

interface Attempt extends PlanOptions {
  repository: Repository;
  task: RepositoryTask;
  observation: RepositoryObservation;
}

export const hasBegun = ({ stage }: RepositoryTask): boolean => stage === 'Running' || stage === 'Recording';

const takesLock = ({ kind }: RepositoryTask): boolean => kind === 'Prune' || kind === 'Verify';

const incomplete = (message: string): Cause => ({ reason: 'IncompleteResult', message });

export function advanceTask(
  repository: Repository,
  observation: RepositoryObservation,
  options: PlanOptions,
): RepositoryStatus {
  const { metadata, status } = repository;
  const { task, stepError } = status;
  if (task === undefined) return status;
  const attempt: Attempt = { ...options, repository, task, observation };
  if (task.generation !== metadata.generation) return abandon(attempt);
  if (stepError?.step === 'createRepositoryPod') return fail(attempt, stepError);
  const pod = findTaskPod(status, observation);
  if (pod === undefined) return hasBegun(task) ? fail(attempt, explainLoss(attempt)) : status;
  const outcome = outcomeOf(pod, options);
  if (outcome.kind === 'failed') return fail(attempt, outcome.cause);
  if (outcome.kind === 'running') return { ...status, task: { ...task, stage: 'Running' } };
  if (outcome.kind !== 'succeeded') return status;
  const { listing } = outcome.report;
  return listing ? record(attempt, listing) : fail(attempt, incomplete('The restic pod has reported no listing'));
}

const explainLoss = ({ task, observation }: Attempt): Cause =>
  hasCluster(observation, task.clusterUid)
    ? { reason: 'PodLost', message: 'The restic pod was deleted' }
    : { reason: 'ClusterUnreachable', message: 'The cluster of the restic pod is unreachable' };

const staleLockOf = ({ task, nowMs }: Attempt): RepositoryStatus['staleLock'] => ({
  since: new Date(nowMs).toISOString(),
  taskId: task.id,
  clusterUid: task.clusterUid,
});

const end = ({ repository: { status }, task }: Attempt): RepositoryStatus => ({
  ...status,
  task: undefined,
  stepError: undefined,
  maintenanceDueAt: takesLock(task) ? undefined : status.maintenanceDueAt,
});

/** Ends a task without its result, and notes what its pod may have left. */
function abandon(attempt: Attempt): RepositoryStatus {
  const { repository, task, observation } = attempt;
  const pod = findTaskPod(repository.status, observation)?.pod;
  const mayHaveRun = pod === undefined ? hasBegun(task) : pod.spec.nodeName !== undefined;
  if (!mayHaveRun || !takesLock(task)) return end(attempt);
  const hasUnreportedRetention = task.retentionHash === undefined ? undefined : true;
  return { ...end(attempt), staleLock: staleLockOf(attempt), hasUnreportedRetention };
}

/** An `Unlock` that fails as a whole could not read the repository. */
const fail = (attempt: Attempt, cause: Cause): RepositoryStatus =>
  withFailure(abandon(attempt), takesLock(attempt.task) ? attempt.task : { kind: 'List' }, cause, attempt.nowMs);

function record(attempt: Attempt, listing: Listing): RepositoryStatus {
  const { repository, task, observation, nowMs } = attempt;
  const { repositoryId = listing.repositoryId, stepError } = repository.status;
  if (repositoryId !== listing.repositoryId)
    return fail(attempt, { reason: 'RepositoryChanged', message: 'spec.url leads to another restic repository' });
  if (listBackupWrites(repository, observation, listing).length === 0)
    return withMaintenance(withListing(attempt, listing), attempt, listing);
  if (stepError?.step === 'recordSnapshots' && ageMs(stepError.since, nowMs) > RECORDING_TIMEOUT_MS)
    return fail(attempt, stepError);
  return { ...repository.status, repositoryId, task: { ...task, stage: 'Recording' } };
}

const toList = (ids: string[], max: number): string[] | undefined =>
  ids.length === 0 ? undefined : [...new Set(ids)].slice(0, max);

function withListing(attempt: Attempt, listing: Listing): RepositoryStatus {
  const { repository, task, nowMs } = attempt;
  const earlier = repository.status.hasMore ? (repository.status.unreadable ?? []) : [];
  const forgotten = new Set(listing.forgotten.map(shortId));
  const damaged = listDamaged(repository.status, listing).filter((id) => !forgotten.has(id));
  const status: RepositoryStatus = {
    ...end(attempt),
    repositoryId: listing.repositoryId,
    snapshots: listing.total,
    hasMore: listing.hasMore || undefined,
    hasUnreportedRetention: undefined,
    unreadable: toList([...earlier, ...listing.unreadable], MAX_UNREADABLE),
    damaged: toList(damaged, MAX_SHORT_IDS),
  };
  if (!listing.hasMore)
    return {
      ...withoutFailures(status, 'List'),
      listedAt: new Date(nowMs).toISOString(),
      listedGeneration: task.generation,
    };
  // The results of maintenance can take up the whole report.
  const hasAdvanced = takesLock(task) || listing.added.length > 0 || (status.unreadable?.length ?? 0) > earlier.length;
  if (hasAdvanced) return withoutFailures(status, 'List');
  return withFailure(status, { kind: 'List' }, incomplete('The report has no room for the remaining snapshots'), nowMs);
}

function withMaintenance(listed: RepositoryStatus, attempt: Attempt, listing: Listing): RepositoryStatus {
  const { task, nowMs } = attempt;
  if (task.kind === 'List') return listed;
  const now = new Date(nowMs).toISOString();
  const status: RepositoryStatus = {
    ...listed,
    ...(listing.damaged && {
      verifiedAt: now,
      verifyRequest: task.request ?? listed.verifyRequest,
      checkedSuspects: toList([...(task.suspects ?? []), ...(listed.checkedSuspects ?? [])], MAX_SHORT_IDS),
    }),
  };
  const cause = listing.maintenanceError ?? findOmission(attempt, listing);
  // restic can be killed while its pod lives on.
  if (cause !== undefined)
    return withFailure({ ...status, staleLock: status.staleLock ?? staleLockOf(attempt) }, task, cause, nowMs);
  const pruned = task.kind === 'Prune' && { prunedAt: now, retentionHash: task.retentionHash };
  return withoutFailures({ ...status, ...pruned, staleLock: undefined }, task.kind);
}

/** Work that is still due would otherwise be repeated at once. */
function findOmission({ task, observation }: Attempt, listing: Listing): Cause | undefined {
  if (task.kind === 'Verify' && listing.damaged === undefined)
    return incomplete('The restic pod has not read all data');
  const isStillAsked =
    task.kind === 'Prune' && task.request !== undefined && task.request === hashForgetRequests(observation);
  return isStillAsked ? incomplete('The restic pod has not forgotten the snapshots') : undefined;
}
