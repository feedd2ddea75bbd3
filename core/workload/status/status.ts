/**
 * Computes a workload's full status from scratch. The previous status supplies only what cannot be recomputed, such as
 * transition times, the collision count and the state of a rollout whose workflow has not reported yet.
 */
import type { GameStatefulSetStatus } from '../../../crds/game-stateful-set.ts';
import type { GameWorkloadStatus } from '../../../crds/game-workload.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import { hashSteps, stepsOf } from '../../rollout/steps-hash.ts';
import { canonicalJson } from '../../util/canonical-json.ts';
import { selectorText } from '../../util/label-selector.ts';
import { isGameStatefulSet } from '../kinds.ts';
import { isCreatedInFull } from '../plan/create-batch.ts';
import { isOpenView, outlookOf, type StatusInput } from './assessment.ts';
import { conditionsOf } from './conditions.ts';
import { hookConditions } from './hook-conditions.ts';
import { timestamp } from './message.ts';

const MAX_CONSUMED_RESUMES = 20;
const MAX_RESUME_LENGTH = 512;

type RolloutFields = Pick<GameWorkloadStatus, 'currentStepIndex' | 'currentStepHash' | 'pauseConditions' | 'canary'>;

export function computeStatus(input: StatusInput): GameWorkloadStatus {
  const { workload, updateRevision, stableRevision, nowMs } = input.facts;
  const previous = workload.status ?? {};
  const generation = workload.metadata.generation ?? 0;
  const conditions = conditionsOf(outlookOf(input), previous.conditions ?? [], generation, nowMs);
  return omitEmptyFields({
    observedGeneration: generation,
    ...countsOf(input),
    ...statefulSetCountsOf(input),
    moving: input.moving,
    updateStrategy: strategyOf(input),
    createdInFull: isCreatedInFull(input.facts, input.plan.counts),
    currentRevision: stableRevision,
    updateRevision,
    collisionCount: input.collisionCount ?? previous.collisionCount,
    labelSelector: selectorText(workload.spec.selector),
    conditions: isAwaitingRolloutView(input)
      ? preserveRolloutConditions(conditions, previous.conditions ?? [])
      : conditions,
    ...rolloutFields(input),
    consumedResume: mergeConsumedResumes(input),
    ...hookConditions(input.facts.pods, input.facts.hookRuns, previous),
  });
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
  };
}

/** Only a GameStatefulSet has `currentReplicas`. */
function statefulSetCountsOf({ facts, plan: { counts } }: StatusInput): GameStatefulSetStatus {
  if (!isGameStatefulSet(facts.workload)) return {};
  return { currentReplicas: counts.perRevision[facts.stableRevision] ?? 0 };
}

function strategyOf({ facts, plan: { resolved } }: StatusInput): GameWorkloadStatus['updateStrategy'] {
  const { partition, maxUnavailable, maxSurge } = resolved;
  return { type: facts.workload.spec.updateStrategy?.type ?? 'RollingUpdate', partition, maxUnavailable, maxSurge };
}

/**
 * Whether a rollout is due but its workflow has not reported yet. If the workflow's state was lost, the stored status
 * is the only record of the rollout's progress, so it must not be overwritten.
 */
function isAwaitingRolloutView({ facts, view }: StatusInput): boolean {
  const isDue = facts.updateRevision !== facts.stableRevision;
  return isDue && !isOpenView(view) && facts.workload.status?.updateRevision === facts.updateRevision;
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
  const { facts, view } = input;
  const canary = { revision: facts.stableRevision };
  const steps = stepsOf(facts.workload.spec);
  if (isOpenView(view)) {
    const { pause, hookRun, stepIndex, stepsHash, stepCount } = view;
    return {
      ...(stepCount === 0 ? {} : { currentStepIndex: stepIndex, currentStepHash: stepsHash }),
      pauseConditions: pause === undefined ? [] : [{ reason: pause.reason, startTime: timestamp(pause.startedAtMs) }],
      canary: hookRun === undefined ? canary : { ...canary, currentStepHookRun: hookRun },
    };
  }
  if (isAwaitingRolloutView(input)) {
    const { currentStepIndex, currentStepHash, pauseConditions, canary: before } = facts.workload.status ?? {};
    return { currentStepIndex, currentStepHash, pauseConditions, canary: { ...before, ...canary } };
  }
  if (steps.length === 0) return { canary };
  const isDone = facts.updateRevision === facts.stableRevision;
  return { currentStepIndex: isDone ? steps.length : 0, currentStepHash: hashSteps(steps), canary };
}

/**
 * Returns the most recently consumed resume values. Includes those in the stored status, so that a workflow that lost
 * its state does not act on a value twice. Overlong values are dropped, since they cannot be valid.
 */
function mergeConsumedResumes({ facts, consumedResume, view }: StatusInput): string[] {
  const before = facts.workload.status?.consumedResume ?? [];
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
