/** Computes the allowance for the current step. The planner resolves it to pod counts. */

import type { TrafficField } from '../../crds/canary-step.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { withoutUndefined } from '../util/plain-json.ts';
import {
  hasReleasedOrdinals,
  isAbortWithheld,
  isAwaitingAdmission,
  isMemberReturn,
  isPaused,
  isPausedOutsideStep,
  type RolloutState,
} from './state.ts';
import { shiftsTraffic } from './step-parts.ts';
import { hasSpecPartition } from './target.ts';
import type { Allowance, Step } from './types.ts';

/** Keeps every pod at the old revision, whatever `replicas` becomes. */
export const ALL_OLD = '100%';

/** How an allowance divides the pods between the revisions. */
export type PodSplit = Pick<Allowance, 'partition' | 'canaryPods' | 'ordinals' | 'earlierOrdinals'>;

export const splitOf = ({ partition, canaryPods, ordinals, earlierOrdinals }: PodSplit): PodSplit =>
  withoutUndefined({ partition, canaryPods, ordinals, earlierOrdinals });

const countsPods = (step: Step): boolean => (step.partition ?? step.canaryPods) !== undefined;

/** The nearest step at or before `index` that says which pods to update or to keep. */
export const findSplitStep = (steps: Step[], index: number): Step | undefined =>
  steps.slice(0, index + 1).findLast((step) => countsPods(step) || step.ordinals !== undefined);

/**
 * Before the first step that divides the pods, none is updated. After the last step, all are. A rollout without steps
 * uses the partition in the spec.
 */
export function effectiveSplit(steps: Step[], index: number): PodSplit {
  if (steps.length === 0) return { partition: 'spec' };
  if (index >= steps.length) return { partition: 0 };
  const passed = steps.slice(0, index + 1);
  const counting = passed.findLastIndex(countsPods);
  const ordinals = listNamed(passed.slice(counting + 1));
  return splitOf({ ...toCount(passed[counting]), ordinals, earlierOrdinals: listNamed(passed.slice(0, counting + 1)) });
}

function toCount({ partition = ALL_OLD, canaryPods }: Step = {}): PodSplit {
  if (canaryPods === undefined) return { partition };
  if (typeof canaryPods === 'number') return { partition: ALL_OLD, canaryPods };
  // A partition rounds down, so the remaining pods are rounded up.
  return { partition: `${100 - Number.parseInt(canaryPods, 10)}%` };
}

function listNamed(steps: Step[]): number[] | undefined {
  const named = new Set(steps.flatMap(({ ordinals = [] }) => ordinals));
  return named.size === 0 ? undefined : [...named];
}

export const namedOrdinalsOf = ({ ordinals = [], earlierOrdinals = [] }: Partial<PodSplit>): number[] => [
  ...earlierOrdinals,
  ...ordinals,
];

/** Turns a number of canary pods into the partition that has the same effect at these replicas. */
export const partitionAt = ({ partition, canaryPods }: PodSplit, replicas: number): PodSplit['partition'] =>
  canaryPods === undefined ? partition : Math.max(0, replicas - canaryPods);

export const keepsAllOld = (split: PodSplit): boolean =>
  split.partition === ALL_OLD && split.canaryPods === undefined && namedOrdinalsOf(split).length === 0;

/** False only if the canary is sure to get no more pods and requests. Counts and percentages cannot be compared. */
export function mayGrow(before: Allowance, after: Allowance): boolean {
  if (before.traffic) return (after.traffic?.weight ?? Number.POSITIVE_INFINITY) > before.traffic.weight;
  if (keepsAllOld(after)) return after.traffic !== undefined;
  const { ordinals, earlierOrdinals } = after;
  const hasOtherNames =
    canonicalJson([ordinals, earlierOrdinals]) !== canonicalJson([before.ordinals, before.earlierOrdinals]);
  if (hasOtherNames) return true;
  if ((before.canaryPods ?? after.canaryPods) !== undefined)
    return (after.canaryPods ?? Number.POSITIVE_INFINITY) > (before.canaryPods ?? 0);
  const [from, to] = [before, after].map(({ partition }) => Number.parseInt(String(partition), 10));
  return typeof before.partition !== typeof after.partition || !(to! >= from!);
}

/** False while every pod is meant to be old. */
export const needsCanary = ({ allowance }: RolloutState): boolean =>
  !keepsAllOld(allowance) || allowance.traffic !== undefined;

/** The last allowance stays in force, but must not cover the ordinals that are released later. */
export function allowanceOf(state: RolloutState): Allowance {
  const allowance = basicAllowanceOf(state);
  if (!hasReleasedOrdinals(state) || state.closed) return allowance;
  const isReturning = state.aborted ? !isAbortWithheld(state) : state.release?.isReturning;
  return { ...allowance, released: isReturning ? 'return' : 'update' };
}

/** An aborted rollout returns all pods to the stable revision, within `maxUnavailable`. */
function basicAllowanceOf(state: RolloutState): Allowance {
  if (isAbortWithheld(state))
    return { revision: state.toRevision, ...effectiveSplit(state.steps, state.stepIndex), paused: true };
  if (state.aborted) return { revision: state.fromRevision, partition: 0, paused: false };
  if (state.release?.isReturning) return { revision: state.fromRevision, partition: 0, paused: isPaused(state) };
  const isWaiting = isAwaitingAdmission(state);
  // In a return, a partition would make a scale-in keep the pods of the abandoned revision.
  if (isWaiting && !state.release?.isWithdrawn)
    return { revision: state.toRevision, partition: isMemberReturn(state) ? 0 : ALL_OLD, paused: true };
  if (state.beforeEdit)
    return { revision: state.toRevision, ...state.beforeEdit, paused: isWaiting || isPaused(state) };
  const isUnlimited = state.rolledBack || (!hasSpecPartition(state) && state.steps.length === 0);
  const split = isUnlimited ? { partition: 0 } : effectiveSplit(state.steps, state.stepIndex);
  const traffic = isUnlimited ? undefined : effectiveTraffic(state.steps, state.stepIndex);
  const paused = isWaiting || isPaused(state);
  const timed = isTimingCanary(state) && { isTimed: true as const };
  return { revision: state.toRevision, ...split, paused, ...timed, ...(traffic && { traffic }) };
}

/** A Deployment replaces its canary pods during a pause too. */
const isTimingCanary = (state: RolloutState): boolean =>
  state.pause?.endsAtMs !== undefined && !isPausedOutsideStep(state) && hasSpecPartition(state);

/** A weight stays in effect for the following steps, and `canaryReplicas` until the next weight. */
export function effectiveTraffic(steps: Step[], index: number): Allowance['traffic'] {
  const passed = index < steps.length ? steps.slice(0, index + 1).filter(shiftsTraffic) : [];
  if (passed.length === 0) return undefined;
  const weight = passed.findLast((step) => step.weight !== undefined)?.weight ?? 0;
  return withoutUndefined({ weight, canaryReplicas: passed.at(-1)?.canaryReplicas } satisfies Record<
    TrafficField,
    unknown
  >);
}

export const isSameAllowance = (left: Allowance, right: Allowance): boolean =>
  left.revision === right.revision &&
  canonicalJson(splitOf(left)) === canonicalJson(splitOf(right)) &&
  left.paused === right.paused &&
  left.released === right.released &&
  left.isTimed === right.isTimed &&
  canonicalJson(left.traffic) === canonicalJson(right.traffic);

/**
 * Schedules another `allow` signal, unless one is already waiting to be sent. That one gets a new number, because a
 * workflow task that has timed out may have sent the old number with the old content.
 */
export function scheduleAllowSignal(state: RolloutState, nowMs: number): void {
  if (state.sentSequence === state.sequence) state.sequence = nextSequence(state, nowMs);
  else state.sequence = Math.max(state.sequence, nowMs);
}

/**
 * The workload ignores sequence numbers at or below the last one it received. Deriving them from the clock keeps them
 * increasing after `temporal workflow reset`, which would rewind a counter.
 */
function nextSequence({ sequence }: RolloutState, nowMs: number): number {
  return Math.max(sequence + 1, nowMs);
}

/** Clears `reached` and resends the allowance, so that the workload signals again when it reaches it. */
export function resetReached(state: RolloutState, nowMs: number): void {
  scheduleAllowSignal(state, nowMs);
  state.allowanceSequence = state.sequence;
  delete state.reached;
}
