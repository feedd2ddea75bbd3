/**
 * Batches moves into waves. A wave is the set of moves applied between two observations. Each wave adds workflow
 * history events, so a few large waves are cheaper than one per pod (docs/adr/0006).
 *
 * The long-polling observe activity calls `shouldReturn` after each plan. A "slot" here is one unit of the update
 * budget.
 */
import type { Pod } from '../../../crds/kubernetes.ts';
import { conditionOf, isActive, readySinceMs, revisionOf } from '../../pods/predicates.ts';
import { parseTimestampMs } from '../../util/timestamps.ts';
import { IN_PLACE_STATE_ANNOTATION } from '../../well-known-keys.ts';
import { isDisruptiveMove } from './disruption.ts';
import type { Blocker, Counts, Move, Plan } from './types.ts';

/** The maximum number of disruptive moves in a wave. */
export const WAVE_SIZE = 200;
/** The maximum number of moves in an observation's payload. */
const MAX_MOVES = 1_000;
/** An observation returns at the latest this long after the last change. */
export const OBSERVE_IDLE_TIMEOUT_MS = 60_000;

/**
 * The fraction of the typical time to ready that a partial wave waits for more moves. Evenly spread restarts fill a
 * wave in a quarter of that time, so slightly more lets most waves fill up.
 */
const LINGER_FRACTION = 0.3;
const LINGER_MIN_MS = 500;
const LINGER_MAX_MS = 60_000;
/** A lower cap for opening the readiness gates of a small workload, because those pods could already be serving. */
const OPEN_GATE_LINGER_MAX_MS = 5_000;

export interface WaveDecisionInput {
  plan: Plan;
  /** The generation or a relevant annotation has changed since the workflow last processed it. */
  isSpecNew: boolean;
  /** The rollout has already been notified that the allowance is reached. */
  isReachedReported: boolean;
  /** The `getBlockerKey` of the blockers already reported. Empty if there were none. */
  reportedBlockerKey: string;
  /** The status matches this plan. If it does not, it may be rewritten from `nextStatusAtMs` on. */
  isStatusCurrent: boolean;
  nextStatusAtMs: number;
  /** The earliest time to notify the rollout of new progress. Absent if there is none. */
  progressFromMs?: number;
  /** When this observation first produced a plan with moves. Absent until then. */
  movesSinceMs?: number;
  /** When the workload or its pods last changed, or the observation began. */
  changedAtMs: number;
  usualTimeToReadyMs: number;
  nowMs: number;
}

export type WaveDecision =
  | { return: true; why: 'spec' | 'reached' | 'blocked' | 'settled' | 'idle' | 'status' | 'wave' | 'linger' }
  /** Keep waiting. Plan again on the next change, or at `untilMs` (epoch milliseconds) at the latest. */
  | { return: false; untilMs: number };

/** Decides whether the observation returns this plan or keeps waiting. */
export function shouldReturn(input: WaveDecisionInput): WaveDecision {
  const { plan, nowMs } = input;
  if (input.isSpecNew) return { return: true, why: 'spec' };
  if (plan.reached && !input.isReachedReported) return { return: true, why: 'reached' };
  if (hasNewUrgentBlocker(plan.blockers, input.reportedBlockerKey)) return { return: true, why: 'blocked' };
  if (!plan.inTransition) return { return: true, why: 'settled' };
  const idleAtMs = input.changedAtMs + OBSERVE_IDLE_TIMEOUT_MS;
  if (nowMs >= idleAtMs) return { return: true, why: 'idle' };
  const untilMs = Math.min(idleAtMs, plan.lookAgainAtMs ?? Number.POSITIVE_INFINITY);
  if (plan.moves.length === 0) return waitForPods(input, untilMs);
  const delayMs = getBatchDelayMs(input);
  if (delayMs === 0) return { return: true, why: 'wave' };
  const lingerEndsMs = (input.movesSinceMs ?? nowMs) + delayMs;
  return nowMs >= lingerEndsMs
    ? { return: true, why: 'linger' }
    : { return: false, untilMs: Math.min(untilMs, lingerEndsMs) };
}

/** A wave below this size waits for imminent moves, because a small wave costs as much as a large one. */
const SMALL_WAVE_SIZE = 10;

/** Returns how long the planned moves wait for more moves, or 0 to apply them immediately. */
function getBatchDelayMs({ plan, usualTimeToReadyMs }: WaveDecisionInput): number {
  const targetSize = getTargetWaveSize(plan);
  const size = getWeightedWaveSize(plan, targetSize);
  const onlyOpensGates = plan.moves.every(isOpening);
  if (size < targetSize)
    return onlyOpensGates && isNothingElsePending(plan) ? 0 : lingerMs(usualTimeToReadyMs, LINGER_MAX_MS);
  if (size >= SMALL_WAVE_SIZE) return 0;
  if (onlyOpensGates && expectsMoreOpenings(plan)) return lingerMs(usualTimeToReadyMs, OPEN_GATE_LINGER_MAX_MS);
  return expectsFreeSlots(plan) ? LINGER_MIN_MS : 0;
}

const isOpening = ({ act }: Move): boolean => act === 'open-gate';
const countOpenings = (moves: Move[]): number => moves.filter(isOpening).length;

/** Whether pods are being updated other than those whose readiness gate this plan opens. */
const expectsMoreOpenings = ({ counts, moves }: Plan): boolean => counts.updating > countOpenings(moves);

/** Whether other pods are unavailable and will free their slots when they recover. */
const expectsFreeSlots = ({ counts, moves }: Plan): boolean =>
  counts.replicas - counts.available > countOpenings(moves);

const isNothingElsePending = (plan: Plan): boolean =>
  !expectsMoreOpenings(plan) && !expectsFreeSlots(plan) && plan.counts.waiting === 0;

/** Waiting for pods can take long, so return early if the status or the rollout's progress is out of date. */
function waitForPods(input: WaveDecisionInput, untilMs: number): WaveDecision {
  const { isStatusCurrent, nextStatusAtMs, progressFromMs = Number.POSITIVE_INFINITY, nowMs } = input;
  const reportAtMs = Math.min(isStatusCurrent ? Number.POSITIVE_INFINITY : nextStatusAtMs, progressFromMs);
  return nowMs >= reportAtMs
    ? { return: true, why: 'status' }
    : { return: false, untilMs: Math.min(untilMs, reportAtMs) };
}

/**
 * Selects the moves to apply now. Disruptive moves have a lower limit because they are also passed to the wave's other
 * activities, which must account for them if they plan again.
 */
export function selectWave(moves: Move[]): Move[] {
  let disruptive = 0;
  const fits = (move: Move) => !isDisruptiveMove(move) || disruptive++ < WAVE_SIZE;
  return moves.filter(fits).slice(0, MAX_MOVES);
}

/** The maximum number of blockers in an observation's payload. */
export const MAX_BLOCKERS = 20;
const KEY_MESSAGE_LENGTH = 200;

export interface StatusKeyInput {
  generation: number;
  counts: Counts;
  blockers: Blocker[];
  /** A key for the state of the pods' lifecycle hooks. Absent if no pod is waiting for a hook. */
  hooks?: string;
}

/** Two plans with the same key produce the same status. */
export function computeStatusKey({
  generation,
  counts: { perRevision: _, ...counts },
  blockers,
  hooks,
}: StatusKeyInput): string {
  const messages = blockers
    .slice(0, MAX_BLOCKERS)
    .map(({ reason, message }) => `${reason}: ${message.slice(0, KEY_MESSAGE_LENGTH)}`);
  return JSON.stringify([generation, counts, messages, ...(hooks === undefined ? [] : [hooks])]);
}

/** Identifies blockers by their reasons only, so that a different pod name or timestamp causes no new notification. */
export function getBlockerKey(blockers: Blocker[]): string {
  return [...new Set(blockers.map((blocker) => blocker.reason))].sort().join(',');
}

/** Bounds the cost of the median, which is recomputed often for a large workload. */
const MAX_SAMPLES = 200;

/**
 * Returns the median time from creation or image patch to Ready among the pods of a revision, or 0 if none is ready.
 * The underlying timestamps have a resolution of one second.
 */
export function usualTimeToReadyMs(pods: Pod[], revision: string): number {
  const times: number[] = [];
  for (const pod of pods) {
    if (times.length === MAX_SAMPLES) break;
    const time = isActive(pod) && revisionOf(pod) === revision ? timeToReadyMs(pod) : Number.NaN;
    if (time >= 0) times.push(time);
  }
  times.sort((left, right) => left - right);
  return times[Math.floor(times.length / 2)] ?? 0;
}

/**
 * Returns NaN if unknown. After an image patch it uses ContainersReady, because Ready includes the controller's own
 * delay in opening the readiness gate.
 */
function timeToReadyMs(pod: Pod): number {
  const state = pod.metadata.annotations?.[IN_PLACE_STATE_ANNOTATION];
  if (state === undefined) return (readySinceMs(pod) ?? Number.NaN) - parseTimestampMs(pod.metadata.creationTimestamp);
  const sinceMs = readySinceMs(pod, conditionOf(pod, 'ContainersReady') ?? conditionOf(pod, 'Ready'));
  return sinceMs === undefined ? Number.NaN : sinceMs - imagePatchedAtMs(state, pod);
}

/**
 * Whether an unreported blocker must be reported immediately. Such a blocker needs user action, or explains the
 * deletion of a pod and disappears with that pod. Routine waits are reported only when nothing else moves.
 */
export function hasNewUrgentBlocker(blockers: Blocker[], reportedBlockerKey: string): boolean {
  const urgent = blockers.filter(({ reason }) => !ROUTINE_WAIT_REASONS.has(reason));
  const reported = new Set(reportedBlockerKey.split(','));
  return urgent.some(({ reason }) => !reported.has(reason));
}

export const isActionableBlocker = ({ reason, isNotice }: Blocker): boolean =>
  !ROUTINE_WAIT_REASONS.has(reason) && !isNotice;

const ROUTINE_WAIT_REASONS: ReadonlySet<Blocker['reason']> = new Set([
  'PodsNotReady',
  'GateWaiting',
  'WaitsForDeletion',
  'WaitsForIndex',
  'PodTerminating',
  'ClaimTerminating',
]);

/** Below this target wave size, delaying restarts would save too few history events. */
const MIN_SIZE_TO_DELAY_RESTARTS = 5;

const isRestart = ({ act }: Move): boolean => act === 'close-gate' || act === 'patch-images';

/**
 * Returns the size to compare with the target. Opening readiness gates frees slots and closing them uses slots, so the
 * two are counted separately. While other pods are restarting, new restarts count half. They then wait for the next
 * readiness gates to open and share a wave with them.
 */
function getWeightedWaveSize({ moves, counts }: Plan, targetSize: number): number {
  const openings = countOpenings(moves);
  const others = moves.length - openings;
  const areOthersRestarting = counts.updating > openings && targetSize >= MIN_SIZE_TO_DELAY_RESTARTS;
  const restarts = areOthersRestarting ? moves.filter(isRestart).length : 0;
  return Math.max(openings, others - Math.floor(restarts / 2));
}

/** Returns the smallest of `WAVE_SIZE`, the remaining pods and a quarter of the budget, which may be all surge. */
function getTargetWaveSize(plan: Plan): number {
  const { maxUnavailable, maxSurge } = plan.resolved;
  const quarter = Math.ceil(Math.max(maxUnavailable, maxSurge) / 4);
  return Math.max(1, Math.min(WAVE_SIZE, plan.remaining || WAVE_SIZE, quarter || WAVE_SIZE));
}

const lingerMs = (usualMs: number, maxMs: number): number =>
  Math.min(maxMs, Math.max(LINGER_MIN_MS, usualMs * LINGER_FRACTION));

function imagePatchedAtMs(state: string, pod: Pod): number {
  const [, updatedAt] = /"updateTimestamp":"([^"]+)"/.exec(state) ?? [];
  return parseTimestampMs(updatedAt ?? pod.metadata.creationTimestamp);
}
