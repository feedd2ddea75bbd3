/** Computes the counts and conditions that the native controller would write. */
import type { DeploymentCondition, DeploymentStatus } from '../../crds/deployment.ts';
import { findCondition } from '../util/conditions.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { conditionsOf, type NewCondition, withCondition } from './conditions.ts';
import { isPausedByUser } from './forms.ts';
import { REVISION_HISTORY_ANNOTATION, revisionOf, sizeOf, sumOf } from './replica-sets.ts';
import { exists, type Snapshot } from './snapshot.ts';
import { isTrafficAvailable } from './traffic/sizes.ts';

const NO_DEADLINE = 2 ** 31 - 1;
const COMPLETE = 'NewReplicaSetAvailable';
const TIMED_OUT = 'ProgressDeadlineExceeded';
const PAUSED = 'DeploymentPaused';

function deadlineMsOf({ deployment }: Snapshot): number | undefined {
  const { progressDeadlineSeconds = NO_DEADLINE } = deployment.spec;
  return progressDeadlineSeconds === NO_DEADLINE ? undefined : progressDeadlineSeconds * 1000;
}

export function computeNativeStatus(snapshot: Snapshot): DeploymentStatus {
  const { deployment, input, budget, traffic } = snapshot;
  const counts = countReplicas(snapshot);
  const isAvailable = traffic
    ? isTrafficAvailable(traffic, snapshot)
    : (counts.availableReplicas ?? 0) >= budget.minAvailable;
  const available: NewCondition = isAvailable
    ? { status: 'True', reason: 'MinimumReplicasAvailable', message: 'Deployment has minimum availability.' }
    : {
        status: 'False',
        reason: 'MinimumReplicasUnavailable',
        message: 'Deployment does not have minimum availability.',
      };
  let conditions = withCondition(conditionsOf(deployment), 'Available', available, input.nowMs);
  const progressing = deadlineMsOf(snapshot) === undefined ? undefined : assessProgress(snapshot, counts);
  if (progressing !== 'unchanged') conditions = withCondition(conditions, 'Progressing', progressing, input.nowMs);
  conditions = withCondition(conditions, 'ReplicaFailure', findReplicaFailure(snapshot), input.nowMs);
  return { ...deployment.status, ...counts, observedGeneration: deployment.metadata.generation, conditions };
}

/** Zeros are left out, as the API server omits them. */
export function countReplicas({ sets, newSet }: Snapshot): DeploymentStatus {
  const available = sumOf(sets, ({ status }) => status?.availableReplicas);
  const observed = sets.filter(({ status }) => status?.observedGeneration);
  // API servers before 1.35 drop this field, and would make every status look changed.
  const hasTerminating =
    observed.length > 0 && observed.every(({ status }) => status?.terminatingReplicas !== undefined);
  return {
    replicas: sumOf(sets, ({ status }) => status?.replicas) || undefined,
    updatedReplicas: newSet.status?.replicas || undefined,
    readyReplicas: sumOf(sets, ({ status }) => status?.readyReplicas) || undefined,
    availableReplicas: available || undefined,
    unavailableReplicas: Math.max(0, sumOf(sets, sizeOf) - available) || undefined,
    terminatingReplicas: hasTerminating ? sumOf(observed, ({ status }) => status?.terminatingReplicas) : undefined,
  };
}

export const isComplete = (
  desired: number,
  { replicas = 0, updatedReplicas = 0, availableReplicas = 0 }: DeploymentStatus,
): boolean => [replicas, updatedReplicas, availableReplicas].every((count) => count === desired);

/** The reasons of `Progressing` that differ only in how far the rollout is. */
export const isUnderWay = ({ type, reason = '' }: DeploymentCondition): boolean =>
  type === 'Progressing' && ['NewReplicaSetCreated', 'FoundNewReplicaSet', 'ReplicaSetUpdated'].includes(reason);

export function hasProgressed(before: DeploymentStatus, after: DeploymentStatus): boolean {
  const oldPods = ({ replicas = 0, updatedReplicas = 0 }: DeploymentStatus): number => replicas - updatedReplicas;
  const rising = ['updatedReplicas', 'readyReplicas', 'availableReplicas'] as const;
  return oldPods(after) < oldPods(before) || rising.some((field) => (after[field] ?? 0) > (before[field] ?? 0));
}

/** When the deadline passes. The condition's time is truncated to seconds, so one is added. */
export function timesOutAtMs(snapshot: Snapshot, conditions: DeploymentCondition[]): number | undefined {
  const { reason = COMPLETE, lastUpdateTime } = findCondition(conditions, 'Progressing') ?? {};
  const deadlineMs = deadlineMsOf(snapshot);
  if (deadlineMs === undefined || [COMPLETE, TIMED_OUT, PAUSED].includes(reason)) return undefined;
  return (
    Math.max((parseTimestampMs(lastUpdateTime) || 0) + 1_000, attemptStartMs(snapshot), settlesAtMs(snapshot)) +
    deadlineMs
  );
}

/** Settling is no lack of progress. Others' edits of a route do not count, or each sync would put off the deadline. */
const settlesAtMs = ({ traffic }: Snapshot): number =>
  traffic === undefined ? 0 : traffic.next.movedAtMs + traffic.next.settings.settleSeconds * 1000;

/** When the rollout started, or started again after `retry`. Each attempt has the whole deadline. */
const attemptStartMs = ({ record }: Snapshot): number => record?.last?.view.movesSinceMs ?? 0;

/** A canary that waits for a step, a user or a prewarm counts as paused, so that its deadline does not run. */
function isWaiting({
  deployment,
  record,
  rolloutSpec,
  isReached,
  isBlocked,
  awaitsReplicas,
  problem,
}: Snapshot): boolean {
  const { phase, stepIndex = 0, stepCount = rolloutSpec.steps.length } = record?.last?.view ?? {};
  if (isPausedByUser(deployment)) return true;
  // Helm would otherwise time out on every upgrade of a Deployment that an autoscaler has parked.
  if (awaitsReplicas) return false;
  // The old pods stay until the confirmation, and a route that is applied again does not end a pause.
  const { pause, release } = record?.last?.view ?? {};
  if (record?.traffic && problem === undefined && (pause !== undefined || release?.gate === 'Updated')) return true;
  return phase !== 'Aborted' && problem === undefined && (isBlocked || (isReached && stepIndex < stepCount));
}

function assessProgress(
  snapshot: Snapshot,
  counts: DeploymentStatus,
): (NewCondition & { isRenewed?: boolean }) | 'unchanged' {
  const { deployment, newSet, budget, input } = snapshot;
  const { reason, lastUpdateTime } = findCondition(conditionsOf(deployment), 'Progressing') ?? {};
  const subject = exists(newSet) ? `ReplicaSet "${newSet.metadata.name}"` : `Deployment "${deployment.metadata.name}"`;
  if (isWaiting(snapshot))
    return reason === TIMED_OUT && isPausedByUser(deployment)
      ? 'unchanged'
      : { status: 'Unknown', reason: PAUSED, message: 'Deployment is paused' };
  if (input.obstacle?.reason === 'ReplicaSetCreateError') return { status: 'False', ...input.obstacle };
  const isNewRevision = exists(newSet) && (reason === undefined || revisionOf(newSet) !== revisionOf(deployment));
  // After a rollout has completed, neither scaling nor failing pods start the deadline again.
  if (reason === COMPLETE && !isNewRevision && counts.replicas === counts.updatedReplicas) return 'unchanged';
  // Helm and Flux take this for success, so it waits for the last check of a background hook.
  const isJudged = (snapshot.record?.last?.view.backgroundHook?.status ?? 'ended') === 'ended';
  if (exists(newSet) && (isJudged || snapshot.awaitsReplicas) && isComplete(budget.replicas, counts))
    return { status: 'True', reason: COMPLETE, message: `${subject} has successfully progressed.` };
  const isRetried = reason === TIMED_OUT && attemptStartMs(snapshot) > parseTimestampMs(lastUpdateTime);
  if (isRetried || hasProgressed(deployment.status ?? {}, counts))
    return { status: 'True', reason: 'ReplicaSetUpdated', message: `${subject} is progressing.`, isRenewed: true };
  if (isNewRevision) {
    const isReused = newSet.metadata.annotations?.[REVISION_HISTORY_ANNOTATION] !== undefined;
    const [started, verb] = isReused ? ['FoundNewReplicaSet', 'Found'] : ['NewReplicaSetCreated', 'Created'];
    return {
      status: 'True',
      reason: started,
      message: `${verb} new replica set "${newSet.metadata.name}"`,
      isRenewed: true,
    };
  }
  if (reason === PAUSED) return { status: 'Unknown', reason: 'DeploymentResumed', message: 'Deployment is resumed' };
  const isLate = (timesOutAtMs(snapshot, conditionsOf(deployment)) ?? Number.POSITIVE_INFINITY) <= input.nowMs;
  return isLate
    ? { status: 'False', reason: TIMED_OUT, message: `${subject} has timed out progressing.` }
    : 'unchanged';
}

function findReplicaFailure({ newSet, oldSets }: Snapshot): NewCondition | undefined {
  const conditions = [newSet, ...oldSets].flatMap(({ status }) => status?.conditions ?? []);
  const failure = findCondition(conditions, 'ReplicaFailure');
  return failure && { status: failure.status, reason: failure.reason ?? '', message: failure.message ?? '' };
}
