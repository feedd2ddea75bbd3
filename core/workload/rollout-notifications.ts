/**
 * Decides which signals a workload sends to its rollout after an observation, and whether the planned moves are still
 * allowed.
 */
import type { IntOrString } from '../../crds/kubernetes.ts';
import { factsOf } from '../reasons.ts';
import type { Blocked, Counts, Revise } from '../rollout/messages.ts';
import type { Safeguards, Step } from '../rollout/types.ts';
import type { Blocker, Move } from './plan/types.ts';
import { getBlockerKey, isActionableBlocker } from './plan/wave.ts';
import { liftedPause } from './spec-pause.ts';
import type { WorkloadState } from './state.ts';
import { updateFirstSeenTimes, withFirstSeenTime } from './status/blocked-since.ts';

/**
 * The allowance in effect when an observation was requested. The plan and the signals refer to this allowance, even if
 * a newer one arrives in the meantime.
 */
export interface PlanBasis {
  /** The rollout number, or 0 if there is no rollout. */
  number: number;
  sequence: number;
  isPaused: boolean;
  /** Serialized for comparison. */
  allowance: string;
}

interface Partitions {
  /** Resolved against replicas. */
  partition: number;
  /** The values in the spec. */
  asked?: { partition?: IntOrString; isEmpty?: boolean };
}

interface PlanObservation extends Partitions {
  asOfMs: number;
  reached: boolean;
  counts: Counts;
  blockers: Blocker[];
  moves: readonly unknown[];
}

interface Reached {
  /** Resolved against replicas. */
  partition: number;
  /** The partition in the spec, if it resolves to 0 but still keeps the rollout open. */
  heldBy?: IntOrString;
  counts: Counts;
}

interface RolloutSignals {
  reached?: Reached;
  /** Empty strings clear the blocker. */
  blocked?: Pick<Blocked, 'reason' | 'message' | 'runsClock'>;
}

const allowanceText = ({ rollout }: WorkloadState): string => JSON.stringify(rollout?.allowance ?? null);

export const currentBasis = (state: WorkloadState): PlanBasis => ({
  number: state.rollout?.number ?? 0,
  sequence: state.rollout?.sequence ?? 0,
  isPaused: state.rollout?.allowance?.paused === true,
  allowance: allowanceText(state),
});

const keyOf = ({ number, sequence }: PlanBasis): string => `${number}/${sequence}`;

export const isAwaitingAllowance = ({ rollout }: WorkloadState): boolean =>
  rollout?.isOpen === true && rollout.sequence === 0;

/** Until the first allowance arrives, missing pods would be created at the old revision. */
export const mustDelayCreates = (state: WorkloadState, moves: Move[]): boolean =>
  isAwaitingAllowance(state) && moves.some(({ act }) => act === 'create');

/** A paused rollout does not need `reached`, so it counts as sent. */
export const isReachedSent = ({ sent }: WorkloadState, basis: PlanBasis): boolean =>
  basis.isPaused || sent.reached === keyOf(basis);

/** Blockers that every restart or deletion causes for a short time. */
const TRANSIENT_REASONS: ReadonlySet<Blocker['reason']> = new Set(['PodsNotReady', 'PodTerminating', 'WaitsForVolume']);

/** Transient blockers are signaled only after this time, since each signal costs a task in both workflows. */
export const TRANSIENT_BLOCKER_MS = 10_000;

/**
 * Returns the signals to send and records them as sent. `reached` is sent once per allowance and partition, and
 * `blocked` once per reason.
 */
export function collectRolloutSignals(
  state: WorkloadState,
  basis: PlanBasis,
  observation: PlanObservation,
  passesWithinMs = 0,
): RolloutSignals {
  const { sent, rollout } = state;
  sent.blockers = getBlockerKey(observation.blockers);
  sent.since = updateFirstSeenTimes(observation.blockers, sent.since, observation.asOfMs);
  if (rollout !== null && rollout.number !== basis.number) return {};
  const written = observation.asked?.partition;
  if (observation.partition > 0 && written !== undefined) sent.kept = keptPartitionKey(state, written);
  const heldBy = findPartitionScaledToZero(state, observation);
  const partition = heldBy ?? observation.partition;
  const isNewlyReached = observation.reached && (!isReachedSent(state, basis) || sent.partition !== partition);
  if (observation.reached) Object.assign(sent, { reached: keyOf(basis), partition, written });
  if (rollout === null || !rollout.isOpen || basis.sequence === 0) return {};
  const first = findRolloutBlocker(observation);
  const isBrief =
    first !== undefined &&
    TRANSIENT_REASONS.has(first.reason) &&
    blockedForMs(first, state, observation) < passesWithinMs;
  const { reason, message } = first === undefined || isBrief ? { reason: '', message: '' } : first;
  const runsClock = observation.blockers.find((blocker) => blocker.runsClock)?.runsClock;
  const isBlockerChanged = reason !== sent.blocked || (factsOf(reason).stopsClock && runsClock !== sent.runsClock);
  Object.assign(sent, { blocked: reason, runsClock });
  return {
    ...(isNewlyReached && !basis.isPaused ? { reached: reachedSignal(observation, heldBy) } : {}),
    ...(isBlockerChanged ? { blocked: { reason, message, ...(runsClock && { runsClock }) } } : {}),
  };
}

/** A blocker that needs the user counts even while other pods move, because the rollout rejects `skip` without it. */
export function findRolloutBlocker({
  blockers,
  moves,
  reached,
}: Pick<PlanObservation, 'blockers' | 'moves' | 'reached'>): Blocker | undefined {
  const isStalled = moves.length === 0 && !reached;
  return blockers.find(isActionableBlocker) ?? (isStalled ? blockers[0] : undefined);
}

/** Whether the rollout has not heard of a blocker that is signaled without delay, such as a hook that pods wait for. */
export function hasUnsignaledBlocker(
  observation: Pick<PlanObservation, 'blockers' | 'moves' | 'reached'>,
  signaledReason: string | undefined,
): boolean {
  const { reason } = findRolloutBlocker(observation) ?? {};
  if (signaledReason === undefined || reason === undefined) return false;
  return reason !== signaledReason && !TRANSIENT_REASONS.has(reason);
}

const reachedSignal = ({ partition, counts }: PlanObservation, heldBy: IntOrString | undefined): Reached => ({
  partition,
  ...(heldBy === undefined ? {} : { heldBy }),
  counts,
});

const keptPartitionKey = ({ rollout }: WorkloadState, written: IntOrString): string =>
  `${rollout?.toRevision} ${written}`;

/**
 * Returns the spec's partition if it resolves to 0 only because of a scale-in. It still keeps a rollout without steps
 * open, or a later scale-out would create only new pods. A percentage that never kept a pod counts only at zero replicas.
 */
function findPartitionScaledToZero(state: WorkloadState, observation: Partitions): IntOrString | undefined {
  const written = observation.asked?.partition;
  if (written === undefined || observation.partition > 0) return undefined;
  const hasKept = state.sent.kept === keptPartitionKey(state, written);
  return typeof written === 'number' || hasKept || observation.asked?.isEmpty ? written : undefined;
}

/** A start time in the future (a node clock that is ahead) counts as long ago. */
function blockedForMs(blocker: Blocker, { sent }: WorkloadState, { asOfMs }: PlanObservation): number {
  const { sinceMs = asOfMs } = withFirstSeenTime(blocker, sent.since ?? {}, asOfMs);
  return sinceMs > asOfMs ? Number.POSITIVE_INFINITY : asOfMs - sinceMs;
}

export const reachedKey = ({ number, allowance }: PlanBasis, partition: IntOrString): string =>
  `${number} ${partition} ${allowance}`;

/**
 * Records the `reached` signal and returns true if it is the first for this allowance and partition. The rollout will
 * then respond with a new allowance.
 */
export function recordFirstReached({ sent }: WorkloadState, basis: PlanBasis, partition: IntOrString): boolean {
  const answered = reachedKey(basis, partition);
  const isDue = sent.answered !== answered;
  sent.answered = answered;
  return isDue;
}

/** The spec fields that the rollout depends on. */
interface ObservedSpec {
  steps: Step[];
  stepsHash: string;
  pausedByUser: boolean;
  resumeToken?: string;
  progressDeadlineSeconds?: number;
  safeguards?: Safeguards;
  changeCause?: string;
}

/** Carried through continue-as-new and compared, so the format must not change. */
const specKey = ({
  stepsHash,
  pausedByUser,
  resumeToken = '',
  progressDeadlineSeconds: seconds,
  safeguards,
  changeCause,
}: ObservedSpec): string =>
  JSON.stringify([
    stepsHash,
    pausedByUser,
    resumeToken,
    ...(seconds === undefined ? [] : [seconds]),
    ...(safeguards ? [safeguards] : []),
    ...(changeCause ? [changeCause] : []),
  ]);

/** A rollout that was just started with this spec does not need a `revise` signal. */
export function recordSpecSent(state: WorkloadState, spec: ObservedSpec): void {
  if (liftedPause(state) === undefined) state.sent.spec = specKey(spec);
}

/** Returns the `revise` signal to send if the spec has changed, and records it as sent. */
export function collectSpecChange(state: WorkloadState, spec: ObservedSpec): Revise | undefined {
  const { rollout, sent, pausedByUser } = state;
  const text = specKey(spec);
  const lifted = liftedPause(state);
  const isNewlyLifted = lifted !== undefined && sent.lifted !== lifted.mark;
  if (rollout?.isOpen !== true || (sent.spec === text && !isNewlyLifted)) return undefined;
  const isNew = sent.spec === '';
  sent.spec = text;
  if (lifted !== undefined) sent.lifted = lifted.mark;
  return {
    steps: spec.steps,
    stepsHash: spec.stepsHash,
    pausedByUser: spec.pausedByUser,
    pauseLifted: !isNew && pausedByUser && !spec.pausedByUser,
    ...(lifted === undefined ? {} : { liftedPause: lifted.id }),
    ...(spec.resumeToken === undefined ? {} : { resumeToken: spec.resumeToken }),
    progressDeadlineSeconds: spec.progressDeadlineSeconds ?? null,
    ...(spec.safeguards === undefined ? {} : { safeguards: spec.safeguards }),
    ...(spec.changeCause === undefined ? {} : { changeCause: spec.changeCause }),
  };
}
