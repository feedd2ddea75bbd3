/**
 * Computes a workload's full status from scratch. The previous status supplies only what cannot be recomputed, such as
 * transition times, the collision count and the state of a rollout whose workflow has not reported yet.
 */

import type { GameStatefulSetStatus } from '../../../crds/game-stateful-set.ts';
import type { GameWorkloadStatus } from '../../../crds/game-workload.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import { hasConfig, isConfigChanging } from '../../config-maps/template.ts';
import { isGameStatefulSet } from '../../kinds.ts';
import { listImages } from '../../pods/images.ts';
import { listMovedPorts } from '../../pods/moved-ports.ts';
import { isActive } from '../../pods/predicates.ts';
import { toNewerWorlds } from '../../pods/world-record.ts';
import { toReleaseStatus } from '../../rollout/release-gate.ts';
import { hashSteps, stepsOf } from '../../rollout/steps-hash.ts';
import { canonicalJson } from '../../util/canonical-json.ts';
import { formatLabelSelector } from '../../util/label-selector.ts';
import { formatRfc3339 } from '../../util/timestamps.ts';
import { toStoredCommands } from '../hook-commands.ts';
import { isCreatedInFull } from '../plan/create-batch.ts';
import { assessPrewarm } from '../plan/prewarm-hold.ts';
import { isRevert, readStableHistory } from '../skip-steps.ts';
import { assessWorkload, isOpenView, isRolloutDue, type StatusInput } from './assessment.ts';
import { withAttention } from './attention.ts';
import { computeConditions, computeWaitDetails, listPodWaits } from './conditions.ts';
import { withConfigChanging } from './config-changing.ts';
import { hookConditions } from './hook-conditions.ts';
import { listLeaderConditions } from './leader-conditions.ts';
import { toOrdinalStatus } from './ordinals.ts';
import { withWaiting } from './waiting.ts';

const MAX_CONSUMED_RESUMES = 20;
const MAX_RESUME_LENGTH = 512;

type RolloutFields = Pick<
  GameWorkloadStatus,
  'currentStepIndex' | 'currentStepHash' | 'pauseConditions' | 'canary' | 'release'
>;

export function computeStatus(input: StatusInput): GameWorkloadStatus {
  const { workload, pods, hookRuns } = input.planInput;
  const lists = { images: listImages(pods.filter(isActive)), ...hookConditions(pods, hookRuns, workload.status ?? {}) };
  return { ...computeStatusWithoutLists(input), ...omitEmptyFields(lists) };
}

/** Each of those lists takes a pass over all pods, and none is a decision. */
export function computeStatusWithoutLists(input: StatusInput): GameWorkloadStatus {
  const { workload, updateRevision, stableRevision, nowMs } = input.planInput;
  const previous = workload.status ?? {};
  const generation = workload.metadata.generation ?? 0;
  const assessment = assessWorkload(input);
  const computed = computeConditions(assessment, previous.conditions ?? [], generation, nowMs);
  const conditions = isConfigChanging(workload) ? withConfigChanging(computed, workload, nowMs) : computed;
  // Only the leader removes these conditions.
  conditions.push(...listLeaderConditions(workload));
  const status = omitEmptyFields({
    observedGeneration: generation,
    ...countsOf(input),
    ...statefulSetFieldsOf(input),
    newerWorlds: toNewerWorlds(input.plan.worlds.record),
    moving: input.moving,
    updateStrategy: strategyOf(input),
    createdInFull: isCreatedInFull(input.planInput, input.plan.counts),
    currentRevision: stableRevision,
    updateRevision,
    isRevert: isRevert(input.planInput) || undefined,
    collisionCount: input.collisionCount ?? previous.collisionCount,
    labelSelector: formatLabelSelector(workload.spec.selector),
    conditions: isAwaitingRolloutView(input)
      ? preserveRolloutConditions(conditions, previous.conditions ?? [])
      : conditions,
    ...rolloutFields(input),
    config: hasConfig(workload) ? previous.config : undefined,
    prewarm: assessPrewarm(input.planInput).status,
    sequences: input.sequences ?? previous.sequences,
    // Only a workflow that has taken over the stored commands has sequences.
    hookCommands: input.sequences ? toStoredCommands(input.planInput.gates) : previous.hookCommands,
    consumedResume: mergeConsumedResumes(input),
  });
  const previousRevisions = [...readStableHistory(input.planInput).previous];
  // An emptied list stays, because a missing one is derived from the rollouts' summaries.
  if (previousRevisions.length > 0 || previous.previousRevisions) status.previousRevisions = previousRevisions;
  const described = withWaiting(
    workload,
    status,
    (condition) => computeWaitDetails(assessment, condition),
    listPodWaits(assessment),
  );
  return withAttention(workload, described, nowMs, input.plan.trouble);
}

/** Timestamps are compared too. They change only together with the state that they describe. */
export const equalStatus = (left: object | undefined, right: object): boolean =>
  canonicalJson(left ?? {}) === canonicalJson(right);

function countsOf({ plan: { counts } }: StatusInput): GameWorkloadStatus {
  return {
    replicas: counts.replicas,
    readyReplicas: counts.ready,
    availableReplicas: counts.available,
    updatedReplicas: counts.updated,
    updatedReadyReplicas: counts.updatedReady,
    waitingReplicas: counts.waiting,
    updatingReplicas: counts.updating,
    unavailableReplicas: counts.unavailable,
    ...(counts.fleet && { fleet: counts.fleet }),
  };
}

/** Only a GameStatefulSet has these fields. */
function statefulSetFieldsOf({ planInput, plan: { counts } }: StatusInput): GameStatefulSetStatus {
  if (!isGameStatefulSet(planInput.workload)) return {};
  return {
    ...toOrdinalStatus(planInput, counts),
    movedHostPorts: listMovedPorts(planInput.workload, planInput.pods),
  };
}

function strategyOf({ planInput, plan: { resolved } }: StatusInput): GameWorkloadStatus['updateStrategy'] {
  const { partition, maxUnavailable, maxSurge } = resolved;
  return { type: planInput.workload.spec.updateStrategy?.type ?? 'RollingUpdate', partition, maxUnavailable, maxSurge };
}

/**
 * Whether a rollout is due but its workflow has not reported yet. If the workflow's state was lost, the stored status
 * is the only record of the rollout's progress, so it must not be overwritten.
 */
function isAwaitingRolloutView(input: StatusInput): boolean {
  const { planInput, view } = input;
  return (
    isRolloutDue(input) && !isOpenView(view) && planInput.workload.status?.updateRevision === planInput.updateRevision
  );
}

function preserveRolloutConditions(conditions: Condition[], previous: Condition[]): Condition[] {
  return conditions.map(
    (condition) => previous.find((before) => holdsRolloutState(before) && before.type === condition.type) ?? condition,
  );
}

const holdsRolloutState = ({ type, status, reason }: Condition): boolean =>
  (type === 'Paused' && status === 'True' && reason !== 'PausedByUser') ||
  (type === 'Progressing' && reason === 'RolloutAborted');

function rolloutFields(input: StatusInput): RolloutFields {
  const { planInput, view } = input;
  const canary = { revision: planInput.stableRevision };
  const steps = stepsOf(planInput.workload.spec);
  if (isOpenView(view)) {
    const { pause, hookRun, stepIndex, stepsHash, stepCount } = view;
    const { waitsForPlayers } = input.plan.counts;
    const backgroundHookRun = view.backgroundHook?.hookRun;
    return {
      ...(stepCount === 0 ? {} : { currentStepIndex: stepIndex, currentStepHash: stepsHash }),
      pauseConditions: [
        ...(pause === undefined ? [] : [{ reason: pause.reason, startTime: formatRfc3339(pause.startedAtMs) }]),
        ...(view.hasPauseCommand ? [{ reason: 'PausedByUser' as const }] : []),
      ],
      release: view.release && { ...toReleaseStatus(view.release), ...(waitsForPlayers && { waitsForPlayers }) },
      canary: {
        ...canary,
        ...(hookRun && { currentStepHookRun: hookRun }),
        ...(backgroundHookRun && { backgroundHookRun }),
        ...(view.followsUnapproved && { followsUnapproved: true }),
        ...(view.stepEvents && { stepEvents: view.stepEvents }),
      },
    };
  }
  if (isAwaitingRolloutView(input)) {
    const {
      currentStepIndex,
      currentStepHash,
      pauseConditions,
      release,
      canary: before,
    } = planInput.workload.status ?? {};
    return { currentStepIndex, currentStepHash, pauseConditions, release, canary: { ...before, ...canary } };
  }
  if (steps.length === 0) return { canary };
  const isDone = planInput.updateRevision === planInput.stableRevision;
  return { currentStepIndex: isDone ? steps.length : 0, currentStepHash: hashSteps(steps), canary };
}

/**
 * Returns the most recently consumed resume values. Includes those in the stored status, so that a workflow that lost
 * its state does not act on a value twice. Overlong values are dropped, since they cannot be valid.
 */
function mergeConsumedResumes({ planInput, consumedResume, view }: StatusInput): string[] {
  const before = planInput.workload.status?.consumedResume ?? [];
  const all = [...before, ...consumedResume, ...(view?.consumedResume ?? [])].filter(
    (value) => value.length <= MAX_RESUME_LENGTH,
  );
  return [...new Set(all)].slice(-MAX_CONSUMED_RESUMES);
}

/** Omits undefined fields and empty lists, which mean the same as absent fields in a status. */
function omitEmptyFields(status: GameWorkloadStatus): GameWorkloadStatus {
  const isKept = ([, value]: [string, unknown]) => value !== undefined && !(Array.isArray(value) && value.length === 0);
  return Object.fromEntries(Object.entries(status).filter(isKept)) as GameWorkloadStatus;
}
