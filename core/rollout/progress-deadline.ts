/** Implements `progressDeadlineSeconds`. Only time spent waiting for pods counts, not pauses or hooks. */

import type { GameWorkload } from '../../crds/game-workload.ts';
import { factsOf } from '../reasons.ts';
import { isHookWaitingForPods } from './hook-step.ts';
import { currentStep, hasReleasedOrdinals, isHalted, isRollback, type RolloutState } from './state.ts';
import { changesCanary } from './step-parts.ts';

function waitsForPods(state: RolloutState): boolean {
  if (isHalted(state) || state.pause || state.reached) return false;
  if (state.part === 'hook') return isHookWaitingForPods(state);
  const step = currentStep(state);
  return step === undefined || state.part === 'pause' || changesCanary(step) || state.part === 'check';
}

/**
 * Adds the elapsed time and decides whether the clock keeps running. It also runs without a deadline, because the user
 * may set one later.
 */
export function runClock(state: RolloutState, nowMs: number): void {
  const { clock } = state;
  clock.spentMs = spentMs(state, nowMs);
  delete clock.runningSinceMs;
  if (!waitsForPods(state) || isStoppedByUserOrHook(state)) return;
  clock.runningSinceMs = nowMs;
  if (clock.limitMs !== undefined && clock.spentMs >= clock.limitMs) clock.exceededAtMs ??= nowMs;
}

const spentMs = ({ clock }: RolloutState, nowMs: number): number =>
  clock.spentMs + Math.max(0, nowMs - (clock.runningSinceMs ?? nowMs));

/** Limits `progressed` signals per deadline, since each costs a task in both workflows. */
const MAX_SIGNALS_PER_DEADLINE = 10;

/** The minimum time between two `progressed` signals. The clock does not count it. */
export const progressSignalIntervalMs = (limitMs: number): number => limitMs / MAX_SIGNALS_PER_DEADLINE;

export const limitMsOf = (seconds: number | null | undefined): number | undefined =>
  typeof seconds === 'number' ? seconds * 1000 : undefined;

/** Sets a new deadline, or removes it for null. Time already spent counts against the new one. */
export function changeLimit(state: RolloutState, seconds: number | null, nowMs: number): void {
  const { clock } = state;
  clock.limitMs = limitMsOf(seconds);
  // A negative `spentMs` is the signal interval of the old deadline. Cap it at that of the new one.
  clock.spentMs = Math.max(clock.spentMs, -progressSignalIntervalMs(clock.limitMs ?? 0));
  if (clock.limitMs === undefined || spentMs(state, nowMs) < clock.limitMs) delete clock.exceededAtMs;
}

function isStoppedByBlocker({ blocked }: RolloutState): boolean {
  if (blocked === undefined || blocked.runsClock) return false;
  return factsOf(blocked.reason).stopsClock === true;
}

const isStoppedByUserOrHook = (state: RolloutState): boolean =>
  state.userPausedSinceMs !== undefined || isStoppedByBlocker(state);

/**
 * A wait for players can take days, in which evictions and map changes would add up to the deadline. So it starts again
 * if the updated pods have been available for that long. Call before `blocked` changes.
 */
export function forgetRecoveredFailures(state: RolloutState, nowMs: number): void {
  const { blocked, clock } = state;
  if (blocked === undefined || clock.limitMs === undefined || clock.exceededAtMs !== undefined) return;
  if (isStoppedByBlocker(state) && nowMs - blocked.sinceMs >= clock.limitMs) resetClock(state);
}

/** Restarts the deadline at a new step or on progress. Counting starts after `delayMs`. */
export function resetClock(state: RolloutState, delayMs = 0): void {
  state.clock = { limitMs: state.clock.limitMs, spentMs: -delayMs };
}

/** Returns undefined if the clock is stopped, has no limit or has already exceeded it. */
export function exceedsAtMs({ clock }: RolloutState): number | undefined {
  if (clock.limitMs === undefined || clock.runningSinceMs === undefined || clock.exceededAtMs !== undefined) return;
  return clock.runningSinceMs + clock.limitMs - clock.spentMs;
}

/** The default of a Deployment. */
const DEFAULT_DEADLINE_SECONDS = 600;

/** A game workload has no deadline by default, unless `progressDeadlineAbort` needs one. */
export function deadlineSecondsOf(spec: GameWorkload['spec']): number | undefined {
  if (spec.updateStrategy?.canary?.progressDeadlineAbort !== true) return spec.progressDeadlineSeconds;
  const { minReadySeconds = 0 } = 'minReadySeconds' in spec ? spec : {};
  return spec.progressDeadlineSeconds ?? DEFAULT_DEADLINE_SECONDS + minReadySeconds;
}

/** An abort of a rollback would return to the revision that the user wants to leave. */
export function abortsAtDeadline(state: RolloutState): boolean {
  const canReturn = state.fromRevision === state.toRevision ? hasReleasedOrdinals(state) : !isRollback(state);
  return state.safeguards?.progressDeadlineAbort === true && canReturn && !state.aborted && !state.closed;
}
