/** Computes a ComputeBackupRepository's status and next step. The status must be stored before the step runs. */
import type { ComputeBackupRepository, RepositoryStatus } from '../../../crds/compute/compute-backup-repository.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { isBeingForgotten } from '../../restic/listed.ts';
import { stampConditions } from '../../util/conditions.ts';
import { advanceTask, hasBegun } from './advance.ts';
import { withoutFailures } from './failures.ts';
import { LOCK_EXPIRY_MS } from './locks.ts';
import { chooseTask, findVerifyRequest } from './next-task.ts';
import {
  ageMs,
  findTaskPod,
  listLeftoverPods,
  type PlanOptions,
  type Repository,
  type RepositoryObservation,
} from './observation.ts';
import { listConditions, summarize } from './summary.ts';

/** Each step is an activity type, so the names must not change. */
export type RepositoryStep = 'createRepositoryPod' | 'recordSnapshots' | 'deleteRepositoryPods';

export interface RepositoryPlan {
  status: RepositoryStatus;
  step: RepositoryStep | undefined;
}

export function planRepository(
  stored: ComputeBackupRepository,
  observation: RepositoryObservation,
  options: PlanOptions,
): RepositoryPlan {
  const having = (status: RepositoryStatus): Repository => ({ ...stored, status });
  let status = advanceTask(having({ ...stored.status }), observation, options);
  status = dropOutdated(having(status), options.nowMs);
  const hasPod = (status.task && hasBegun(status.task)) || findTaskPod(status, observation) !== undefined;
  if (!hasPod) status = chooseTask(having(status), observation, options);
  const step = nextStep(status, observation);
  status = { ...status, stepError: status.stepError?.step === step ? status.stepError : undefined };
  status = { ...status, snapshots: countSnapshots(status, observation) };
  const summary = summarize(having(status), observation, options);
  const conditions = stampConditions(stored, listConditions(having(status), summary), options.nowMs);
  return { step, status: { ...status, ...summary, conditions, observedGeneration: stored.metadata.generation } };
}

function dropOutdated(repository: Repository, nowMs: number): RepositoryStatus {
  const { metadata, spec } = repository;
  let { status } = repository;
  if (status.observedGeneration !== metadata.generation) status = withoutFailures(status, 'List');
  if (spec.readOnly) status = withoutFailures(status, 'Prune', 'Verify');
  if (spec.readOnly || ageMs(status.staleLock?.since, nowMs) >= LOCK_EXPIRY_MS)
    status = withoutFailures({ ...status, staleLock: undefined }, 'Unlock');
  // An annotation that comes with the manifest was meant for the cluster that is being rebuilt.
  if (status.conditions === undefined) status = { ...status, verifyRequest: findVerifyRequest(repository) };
  return status;
}

/** Adds the backups since the last listing. Only a listing lowers the count, because deleting an object keeps its snapshot. */
function countSnapshots(
  { snapshots, unreadable = [] }: RepositoryStatus,
  { backups }: RepositoryObservation,
): number | undefined {
  if (snapshots === undefined) return undefined;
  const ids = backups
    .filter((backup) => !isTerminating(backup) && !isBeingForgotten(backup))
    .flatMap(({ status: { snapshot } = {} }) =>
      snapshot && snapshot.problem !== 'SnapshotMissing' ? snapshot.id : [],
    );
  return Math.max(snapshots, new Set([...ids, ...unreadable]).size);
}

function nextStep(status: RepositoryStatus, { pods }: RepositoryObservation): RepositoryStep | undefined {
  if (status.task?.stage === 'Recording') return 'recordSnapshots';
  if (status.task?.stage === 'Creating') return 'createRepositoryPod';
  return listLeftoverPods(status, pods).length > 0 ? 'deleteRepositoryPods' : undefined;
}
