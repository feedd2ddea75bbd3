/**
 * Decides how the rollout of a Deployment stands, whether Holdfast or the native controller runs it. Its conditions have
 * no generation, and in opt-in mode the native controller advances `observedGeneration`. So a condition counts only if
 * it is about the ReplicaSet of the current template.
 */
import type { Deployment, DeploymentCondition, ReplicaSet } from '../../crds/deployment.ts';
import { readViewText } from '../outcome/old-formats.ts';
import { isResumePending, NOT_OBSERVED, type RolloutOutcome } from '../outcome/outcome.ts';
import { findWait, toSummary } from '../outcome/waiting.ts';
import { factsOf } from '../reasons.ts';
import { resumeToken } from '../rollout/command-text.ts';
import { isPausedByRelease } from '../rollout/release-gate.ts';
import { findCondition } from '../util/conditions.ts';
import { conditionsOf } from './conditions.ts';
import { findNewReplicaSet } from './find-new-replica-set.ts';
import { isPausedByUser } from './forms.ts';
import { findHeldStable } from './held.ts';
import { isComplete } from './native-status.ts';
import { buildReplicaSet } from './new-replica-set.ts';
import { type RolloutRecord, readRecord } from './rollout-record.ts';
import { SCALED_TO_ZERO } from './rollout-status.ts';
import { readDeploymentWaiting } from './waiting.ts';

export const REPLICA_FAILURE = 'ReplicaFailure';

/** `sets` are the Deployment's own ReplicaSets, by ascending revision. */
export function judgeDeployment(deployment: Deployment, sets: ReplicaSet[]): RolloutOutcome {
  const outcome = judgeStatus(deployment, sets);
  const failure = findReplicaFailure(sets);
  if (failure === undefined || outcome.state === 'completed') return outcome;
  // The ReplicaSet controller keeps trying, so a refused pod does not end the rollout.
  return { ...outcome, message: `${outcome.message}. ${failure.type} (${failure.reason}): ${failure.message}` };
}

function judgeStatus(deployment: Deployment, sets: ReplicaSet[]): RolloutOutcome {
  const { metadata, spec, status = {} } = deployment;
  if ((status.observedGeneration ?? 0) < (metadata.generation ?? 0)) return NOT_OBSERVED;
  const newSet = findNewReplicaSet(deployment, sets);
  const target = (newSet ?? buildReplicaSet(deployment, sets)).metadata.name;
  const record = readRecord(deployment);
  const { replicas: updated = 0, readyReplicas: updatedReady = 0 } = newSet?.status ?? {};
  const pods = { desired: spec.replicas, updated, updatedReady };
  if (record !== undefined && isResuming(deployment, record)) return NOT_OBSERVED;
  const failure = findFailure(deployment, target, record);
  if (failure !== undefined) {
    const { summary = toSummary(failure.message) } =
      findWait(readDeploymentWaiting(deployment).waiting, failure.type) ?? {};
    return { state: 'failed', reason: failure.reason ?? '', message: summary, pods };
  }
  // Without replicas, the counts are complete before Holdfast has opened the rollout.
  const isStable = newSet !== undefined && (findHeldStable(sets) ?? newSet) === newSet;
  if (isStable && record === undefined && isComplete(spec.replicas, status))
    return { state: 'completed', reason: 'NewReplicaSetAvailable', message: `All pods are at ${target}`, pods };
  if (isPausedByUser(deployment))
    return { state: 'paused', reason: 'DeploymentPaused', message: 'spec.paused is true', pods, isFromSpec: true };
  if (record !== undefined && record.to !== target) return NOT_OBSERVED;
  if (findCondition(conditionsOf(deployment), 'Paused')?.reason === SCALED_TO_ZERO.reason)
    return { state: 'paused', ...SCALED_TO_ZERO, pods, isFromSpec: true };
  return { ...judgeOpenRollout(record), pods };
}

function isResuming(deployment: Deployment, { to, last }: RolloutRecord): boolean {
  if (last?.view.pause === undefined || last.view.pause.reason === 'PausedByStepBasedHook') return false;
  if (isPausedByUser(deployment)) return false;
  return isResumePending(deployment.metadata, resumeToken(to, last.view.stepIndex), last.view.consumedResume);
}

function findFailure(
  deployment: Deployment,
  target: string,
  record: RolloutRecord | undefined,
): DeploymentCondition | undefined {
  const conditions = conditionsOf(deployment);
  const stalled = findCondition(conditions, 'Stalled');
  if (stalled !== undefined && (record?.to === target || factsOf(stalled.reason).preventsStart)) {
    // A new record is stored before the conditions of the previous rollout are removed.
    const isAboutRun = ['RolloutAborted', 'HookFailed'].includes(stalled.reason ?? '');
    if (!isAboutRun || record?.last !== undefined) return stalled;
  }
  const progressing = findCondition(conditions, 'Progressing');
  const isLate = progressing?.reason === 'ProgressDeadlineExceeded' && progressing.message?.includes(`"${target}"`);
  return isLate ? progressing : undefined;
}

function judgeOpenRollout(record: RolloutRecord | undefined): RolloutOutcome {
  const view = record?.last?.view;
  if (view === undefined)
    return {
      state: 'progressing',
      reason: 'RolloutInProgress',
      message: 'Waiting for all pods to be updated and available',
    };
  if (view.phase === 'Completed' && record?.traffic) {
    const message = `All traffic goes to ${record.to}, and the old pods are removed once the Services have settled`;
    return { state: 'progressing', reason: 'RolloutInProgress', message };
  }
  if (isPausedByRelease(view))
    return { state: 'paused', reason: 'PausedByRelease', message: readViewText(view).summary };
  const { pause } = view;
  // A failed hook is reported once the Stalled condition follows the record.
  const waitsForUser = pause !== undefined && pause.endsAtMs === undefined && pause.reason !== 'PausedByStepBasedHook';
  return {
    state: waitsForUser ? 'paused' : 'progressing',
    reason: pause?.reason ?? 'RolloutInProgress',
    message: readViewText(view).summary,
  };
}

/** That of the newest ReplicaSet that has one. The native controller does not copy it to a paused Deployment. */
export function findReplicaFailure(sets: ReplicaSet[]): DeploymentCondition | undefined {
  const conditions = sets.toReversed().flatMap(({ status }) => status?.conditions ?? []);
  return findCondition(conditions, REPLICA_FAILURE);
}
