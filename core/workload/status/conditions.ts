/**
 * Computes the conditions of a game workload, with one function per type. See docs/reference/conditions.md.
 *
 * workers/workload/staleness.ts compares the stored status with a recomputed one, so rewording a message reconciles
 * every workload that shows it once after the upgrade.
 */

import type { FleetStatus } from '../../../crds/fleet.ts';
import type { Condition, ConditionStatus } from '../../../crds/kubernetes.ts';
import type { StatusWait } from '../../../crds/waiting.ts';
import { INITIAL_CREATION, toSummary, type WaitDetails } from '../../outcome/waiting.ts';
import { describeOrdinals } from '../../pods/held-ordinals.ts';
import { factsOf, isPausedByFailure } from '../../reasons.ts';
import { formatAbortHint } from '../../rollout/command-text.ts';
import { ROLLOUT_TARGETS } from '../../rollout/target.ts';
import { transitionTime } from '../../util/conditions.ts';
import { formatStatusMessage } from '../../util/status-message.ts';
import type { Blocker } from '../plan/types.ts';
import type { Finding, WorkloadAssessment } from './assessment.ts';
import { formatCommandHint } from './resume-hint.ts';

interface ConditionResult extends Finding<string> {
  status: ConditionStatus;
}

const needsUserAction = ({ reason, isNotice }: Blocker): boolean =>
  factsOf(reason).needs === 'repair' && !factsOf(reason).isRetried && !isNotice;

const CONDITIONS: Record<string, (assessment: WorkloadAssessment) => ConditionResult | null> = {
  Ready: computeReady,
  Available: computeAvailable,
  Progressing: computeProgressing,
  Paused: computePaused,
  Degraded: computeDegraded,
  Stalled: computeStalled,
};

/** `previous` supplies the lastTransitionTime of conditions whose status is unchanged. */
export function computeConditions(
  assessment: WorkloadAssessment,
  previous: Condition[],
  generation: number,
  nowMs: number,
): Condition[] {
  return Object.entries(CONDITIONS).flatMap(([type, compute]) => {
    const result = compute(assessment);
    return result === null ? [] : [toCondition(type, result, previous, generation, nowMs)];
  });
}

export const computeWaitDetails = (
  assessment: WorkloadAssessment,
  { type, reason }: Condition,
): WaitDetails | undefined => (reason === 'ConfigChanging' ? undefined : CONDITIONS[type]?.(assessment)?.wait);

/** The waits that a client must find even if every condition reports something more urgent. */
export const listPodWaits = ({ blockers, isAborted }: WorkloadAssessment): StatusWait[] =>
  blockers
    .filter(({ waitsForPlayers, isNotice }, index) => waitsForPlayers || (isAborted && index === 0 && !isNotice))
    .map(({ reason, message, wait }) => ({
      ...wait,
      reason,
      conditions: [],
      summary: toSummary(wait?.summary ?? message),
    }));

/** Builds a condition, keeping its lastTransitionTime if the status is unchanged. */
export function toCondition(
  type: string,
  { status, reason, message }: ConditionResult,
  previous: Condition[],
  generation: number,
  nowMs: number,
): Condition {
  return {
    type,
    status,
    reason,
    message: formatStatusMessage(message),
    lastTransitionTime: transitionTime({ type, status }, previous, nowMs),
    observedGeneration: generation,
  };
}

/** Returns the cause that a user would have to address first, or null if the workload is ready. */
function findNotReadyCause(assessment: WorkloadAssessment): Finding | null {
  const { plan, isOpen, pause, blockers, isBlockedByPartition } = assessment;
  const cause = assessment.invalid ?? assessment.suspended ?? describeAbort(assessment);
  if (cause !== null) return cause;
  if (isOpen && pause !== null) return pause;
  const worst = blockers.find(needsUserAction) ?? blockers[0];
  if (worst !== undefined) return worst;
  if (isBlockedByPartition) return partitionReached(assessment);
  if (isOpen) return rolloutInProgress(assessment);
  if (assessment.scaleInHold) return { reason: 'ScaleInHeld', message: assessment.scaleInHold };
  if (plan.counts.isRefilling) return null;
  const unreserved = plan.resolved.replicas - countReserved(plan);
  if (plan.counts.available === unreserved && plan.counts.replicas === unreserved) return null;
  return { reason: 'PodsNotReady', message: describeAvailability(assessment) };
}

/** These pods count toward `replicas`, but the other counts leave them out. */
const countReserved = ({ counts }: WorkloadAssessment['plan']): number => counts.fleet?.reserved ?? 0;

function computeReady(assessment: WorkloadAssessment): ConditionResult {
  const cause = findNotReadyCause(assessment);
  // Helm, Flux and Argo CD would wait for a scale-out that may never come. They do not for a Deployment either.
  const isIdle = cause?.reason === 'ScaledToZero' && assessment.plan.counts.replicas === 0;
  if (cause !== null) return { status: isIdle ? 'True' : 'False', ...cause };
  const { counts, resolved } = assessment.plan;
  const pods = counts.fleet ? describeFleet(counts.fleet) : describeAllAvailable(resolved.replicas);
  const message = `${pods} and no rollout is open`;
  return { status: 'True', reason: 'AllPodsAvailable', message };
}

const describeFleet = ({ free, claimed }: FleetStatus): string =>
  `The fleet has ${free} free and ${claimed} claimed pods,`;

const describeAllAvailable = (replicas: number): string =>
  replicas === 0
    ? 'The workload is scaled to zero'
    : replicas === 1
      ? 'The pod is available'
      : `All ${replicas} pods are available`;

function computeAvailable(assessment: WorkloadAssessment): ConditionResult {
  const { counts, resolved } = assessment.plan;
  // Free pods on a node that is being emptied are no replicas, but they take matches.
  const serving = Math.max(counts.available, counts.fleet?.free ?? 0) + countReserved(assessment.plan);
  const needed = Math.max(resolved.replicas - resolved.maxUnavailable, Math.min(resolved.replicas, 1));
  const isEnough = counts.isRefilling === true || serving >= needed;
  return {
    status: isEnough ? 'True' : 'False',
    reason: isEnough ? 'MinimumReplicasAvailable' : 'MinimumReplicasUnavailable',
    message: `${describeAvailability(assessment)}, and at most ${resolved.replicas - needed} may be unavailable${counts.fleet ? ', apart from the replacements of claimed pods' : ''}`,
  };
}

const describeAvailability = ({ plan }: WorkloadAssessment): string =>
  `${plan.counts.available + countReserved(plan)} of ${plan.resolved.replicas} pods are available`;

function computeProgressing(assessment: WorkloadAssessment): ConditionResult {
  const failed =
    assessment.invalid ?? describeAbort(assessment) ?? assessment.deadline ?? findCreationFailure(assessment);
  if (failed !== null) return { status: 'False', ...failed };
  if (!assessment.isOpen)
    return { status: 'True', ...(assessment.isCreating ? initialCreation(assessment) : rolloutCompleted(assessment)) };
  const cause = assessment.pause ?? assessment.suspended;
  if (cause !== null) return { status: 'Unknown', ...cause, reason: 'RolloutPaused' };
  return {
    status: 'True',
    ...(assessment.isBlockedByPartition ? partitionReached(assessment) : rolloutInProgress(assessment)),
  };
}

const findCreationFailure = ({ blockers }: WorkloadAssessment): Finding | null =>
  blockers.find(({ reason }) => reason === 'PodCreateFailed' || reason === 'ProgressDeadlineExceeded') ?? null;

function describeAbort(assessment: WorkloadAssessment): Finding | null {
  const { isAborted, workload, updateRevision, stableRevision, view, plan, released } = assessment;
  if (!isAborted) return null;
  const retry = formatCommandHint(workload, 'retry', {
    revision: updateRevision,
    step: view?.stepIndex,
    temporalNamespace: view?.temporalNamespace,
  });
  const zones = describeOrdinals(workload.metadata.name, released);
  if (updateRevision === stableRevision && zones) return describeReleasedAbort(assessment, zones, retry);
  const cause =
    view?.abortedBecause === undefined
      ? `The rollout to ${updateRevision} was aborted and pods return to the stable revision`
      : `Aborted because ${view.abortedBecause}: pods return from ${updateRevision} to the stable revision`;
  const claimed = plan.counts.fleet?.revisions?.find(({ name }) => name === updateRevision)?.claimed ?? 0;
  const abortedReplicas = plan.counts.updated + claimed;
  const summary = [
    cause,
    ...(zones ? [`Released zones return to what they had: ${zones}`] : []),
    ...describeReturn(assessment, abortedReplicas),
  ].join('. ');
  return {
    reason: 'RolloutAborted',
    message: `${summary}; ${formatAbortHint(retry)}`,
    wait: { summary, abortedReplicas },
  };
}

/** The other pods stay at the update revision, so they do not count. A hold would keep a zone that is not back yet. */
function describeReleasedAbort({ view, plan, blockers }: WorkloadAssessment, zones: string, retry: string): Finding {
  const because = view?.abortedBecause === undefined ? '' : ` because ${view.abortedBecause}`;
  const wait = blockers.filter(({ isNotice }) => !isNotice).slice(0, 1);
  const cause = `Aborted${because}: the released zones ${plan.reached ? 'are back at' : 'return to'} what they had: ${zones}`;
  const summary = [cause, ...wait.map(({ message }) => toSummary(message))].join('. ');
  const hint = `${plan.reached ? 'hold them again, ' : ''}${formatAbortHint(retry)}`;
  return { reason: 'RolloutAborted', message: `${summary}; ${hint}`, wait: { summary } };
}

/** Says how far the pods have returned from an aborted revision, and what they wait for. */
function describeReturn(
  { plan, blockers, updateRevision, unrevertedEdit }: WorkloadAssessment,
  left: number,
): string[] {
  const wait = blockers.find(({ isNotice }) => !isNotice);
  const obstacle = plan.trouble?.reason === 'ServerSilent' ? plan.trouble : left > 0 ? wait : undefined;
  const pods = left === 1 ? '1 pod still runs' : `${left} pods still run`;
  const progress =
    left > 0 ? [`${pods} ${updateRevision}`] : plan.reached ? [unrevertedEdit ?? 'All pods are back'] : [];
  return obstacle === undefined ? progress : [...progress, toSummary(obstacle.message)];
}

function rolloutInProgress({ view, blockers, plan, updateRevision }: WorkloadAssessment): Finding {
  const summary = view?.message || `Rollout to ${updateRevision}`;
  const detail = blockers[0]?.message ?? `${plan.counts.updated} of ${plan.resolved.replicas} pods are updated`;
  return { reason: 'RolloutInProgress', message: `${summary.replace(/[.\s]+$/, '')}: ${detail}`, wait: { summary } };
}

function partitionReached({ plan, updateRevision, workload }: WorkloadAssessment): Finding {
  const { replicas, partition } = plan.resolved;
  const path = ROLLOUT_TARGETS[workload.kind].paths.partition;
  const message =
    replicas === 0
      ? `There are no pods; ${path} will keep some future pods at the old revision`
      : `${plan.counts.updated} pods are updated to ${updateRevision}; the rest is held by ${path}, which resolves to ${partition}`;
  return { reason: 'PartitionReached', message };
}

const initialCreation = (assessment: WorkloadAssessment): Finding => ({
  reason: 'RolloutInProgress',
  message: `Creating the initial pods: ${describeAvailability(assessment)}`,
  wait: { reason: INITIAL_CREATION },
});

const rolloutCompleted = ({ updateRevision, plan: { counts } }: WorkloadAssessment): Finding<string> => ({
  reason: 'RolloutCompleted',
  message: `The rollout to ${updateRevision} is complete${counts.held ? `, except for ${counts.held} held ${counts.held === 1 ? 'pod' : 'pods'}` : ''}`,
});

function computePaused(assessment: WorkloadAssessment): ConditionResult {
  const pause = assessment.pause ?? assessment.blockers.find(({ reason }) => reason === 'ScaledToZero');
  return pause === undefined
    ? { status: 'False', reason: 'NotPaused', message: 'Nothing is paused' }
    : { status: 'True', ...pause };
}

function computeDegraded(assessment: WorkloadAssessment): ConditionResult {
  const { blockers, pause } = assessment;
  const blocker = blockers.find(({ reason }) => factsOf(reason).degrades);
  if (blocker !== undefined) return { status: 'True', ...blocker };
  if (pause?.reason === 'PausedByStepBasedHook') return { status: 'True', ...pause, reason: 'GateFailed' };
  if (pause?.reason === 'PausedForWorlds') return { status: 'True', ...pause };
  // In the other conditions, an abort or a missed deadline would hide why the game is down.
  if (assessment.plan.trouble?.reason === 'WaitsForVolume') return { status: 'True', ...assessment.plan.trouble };
  if (assessment.failingNodes !== null) return { status: 'True', ...assessment.failingNodes };
  if (assessment.unrevertedEdit)
    return { status: 'True', reason: 'ConfigMapNotReverted', message: assessment.unrevertedEdit };
  if (assessment.staleVariable)
    return { status: 'True', reason: 'HostPortReplaced', message: assessment.staleVariable };
  return { status: 'False', reason: 'AsExpected', message: 'No hook or update has failed' };
}

/** Present only if a user must intervene, because kstatus treats Stalled as failure. Planned pauses do not count. */
function computeStalled(assessment: WorkloadAssessment): ConditionResult | null {
  const { blockers, pause } = assessment;
  const cause =
    assessment.invalid ??
    describeAbort(assessment) ??
    assessment.deadline ??
    (isPausedByFailure(pause?.reason) ? pause : null) ??
    blockers.find(needsUserAction) ??
    null;
  return cause === null ? null : { status: 'True', ...cause };
}
