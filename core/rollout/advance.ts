/**
 * Advances a rollout through its steps as far as its state allows. The functions mutate the state they are given. Every
 * change to a rollout ends with `advance`.
 */

import { allowanceOf, isSameAllowance, resetReached, scheduleAllowSignal } from './allowance.ts';
import { backgroundHookOf, isBackgroundHookOpen, syncBackgroundHook } from './background-hook.ts';
import { hasCheck } from './evidence.ts';
import { abortAtDeadline, abortRollout } from './exit-steps.ts';
import { requestHookRun } from './hook-step.ts';
import { addNote } from './notes.ts';
import { resetClock, runClock } from './progress-deadline.ts';
import { endReturn, isAwaitingConfirmation, logGateWait } from './release-gate.ts';
import { currentStep, isHalted, type RolloutState, type StepHook, type StepPart, sendsAllowances } from './state.ts';
import { addStepEvent, forgetStepEvents } from './step-events.ts';
import { addNotice, closeAllEntries, closeEntry, ensureEntry } from './step-log.ts';
import { changesCanary, describeChange } from './step-parts.ts';
import { hasSpecPartition } from './target.ts';
import type { Step } from './types.ts';
import { viewOf } from './view.ts';

const NEXT_PART: Partial<Record<StepPart, StepPart>> = { partition: 'hook', hook: 'pause' };

/** Passes all completed step parts, then updates the allowance, the progress deadline and the view. */
export function advance(state: RolloutState, nowMs: number): void {
  endReturn(state);
  syncBackgroundHook(state, nowMs);
  abortIfBackgroundHookFailed(state, nowMs);
  do {
    syncAllowance(state, nowMs);
  } while (!isHalted(state) && passPart(state, nowMs));
  syncAllowance(state, nowMs);
  runClock(state, nowMs);
  if (state.clock.exceededAtMs !== undefined) abortAtDeadline(state, nowMs);
  syncAllowance(state, nowMs);
  logGateWait(state, nowMs);
  syncView(state, nowMs);
}

/** Unlike a step's hook, it aborts during any pause too, because it judges pods that keep serving. */
function abortIfBackgroundHookFailed(state: RolloutState, nowMs: number): void {
  const because = state.background?.failure?.message;
  if (because !== undefined && backgroundHookOf(state)?.onFailure === 'abort')
    abortRollout(state, { by: 'onFailure: abort', reason: because }, nowMs, because);
}

/** Moves to the start of a step part and clears the previous part's pause and hook. */
export function enterPart(state: RolloutState, stepIndex: number, part: StepPart, nowMs: number): void {
  if (stepIndex !== state.stepIndex || part === 'partition') resetClock(state);
  state.stepIndex = stepIndex;
  state.part = part;
  state.partSinceMs = nowMs;
  delete state.pause;
  delete state.hook;
  delete state.evidence;
  delete state.beforeEdit;
  if (part !== 'partition') return;
  delete state.isInterrupted;
  forgetStepEvents(state, stepIndex);
}

/** Moves to the next part of this step, or to the next step. */
export function leavePart(state: RolloutState, nowMs: number): void {
  const next = state.beforeEdit ? 'partition' : NEXT_PART[state.part];
  if (next) enterPart(state, state.stepIndex, next, nowMs);
  else if (state.part === 'pause' && hasCheck(state)) beginCheck(state, nowMs);
  else {
    addStepEvent(state, state, 'ended', nowMs);
    enterPart(state, state.stepIndex + 1, 'partition', nowMs);
  }
}

/** Step log name of the current wait for pods. */
function partitionEntry(state: RolloutState): string {
  const step = currentStep(state);
  if (step) return describeChange(step);
  return state.steps.length === 0 && !state.rolledBack && hasSpecPartition(state)
    ? 'all pods that the spec allows'
    : 'all pods';
}

/** Step log name of the current pause. */
export function pauseEntry(state: RolloutState): string {
  if (state.pause?.reason === 'PausedByStepBasedHook') return 'pause after the failed hook';
  const seconds = currentStep(state)?.pause?.durationSeconds;
  return seconds === undefined ? 'pause until resumed' : `pause ${seconds} s`;
}

/** Returns true if the current part was complete and the rollout moved on. */
function passPart(state: RolloutState, nowMs: number): boolean {
  const step = currentStep(state);
  if (state.beforeEdit) return false;
  if (!step) return finish(state, nowMs);
  if (state.isInterrupted && state.part !== 'hook')
    return repeatStep(state, 'the canary lost its pods or its route', nowMs);
  // No pod is updated during a pause, so its time would pass without a canary.
  if (state.allowance.isTimed && state.blocked?.reason === 'CanaryLost')
    return repeatStep(state, 'the canary lost its pods', nowMs);
  if (!isPartDone(state, step, nowMs)) return false;
  leavePart(state, nowMs);
  return true;
}

/**
 * The check waits for a new `reached`, because the canary may have become unavailable since the last. That also keeps a
 * timer or a hook's result from overtaking `interrupted`, which the planner sends first.
 */
export function beginCheck(state: RolloutState, nowMs: number): void {
  enterPart(state, state.stepIndex, 'check', nowMs);
  if (state.allowance.traffic || state.reached?.atMs !== nowMs) resetReached(state, nowMs);
}

/** A hook runs to its end first, because it may be about to fail for the same cause. */
export function repeatStep(state: RolloutState, reason: string, nowMs: number): true {
  closeEntry(state, pauseEntry(state), 'superseded', nowMs, { reason });
  addNotice(state, `step ${state.stepIndex} starts again, because ${reason}`, nowMs);
  addNote(state, `step ${state.stepIndex} starts again, because ${reason}`);
  enterPart(state, state.stepIndex, 'partition', nowMs);
  resetReached(state, nowMs);
  return true;
}

function isPartDone(state: RolloutState, step: Step, nowMs: number): boolean {
  switch (state.part) {
    case 'partition':
      return !changesCanary(step) || isPartitionDone(state, nowMs);
    case 'hook':
      return step.hook === undefined || isHookDone(state, nowMs);
    case 'pause':
      return step.pause === undefined || isPauseDone(state, step.pause, nowMs);
    case 'check':
      // `applyEvidence` ends it.
      return false;
  }
}

function isPartitionDone(state: RolloutState, nowMs: number): boolean {
  ensureEntry(state, partitionEntry(state), nowMs);
  if (!state.reached) return false;
  closeEntry(state, partitionEntry(state), 'done', nowMs);
  return true;
}

function isHookDone(state: RolloutState, nowMs: number): boolean {
  const hook = state.hook ?? requestHookRun(state, nowMs);
  if (hook.status === 'failed' && !state.pause) handleHookFailure(state, hook, nowMs);
  return hook.status === 'successful';
}

/** Aborts if the step has `onFailure: abort`. Otherwise pauses for the user. */
function handleHookFailure(
  state: RolloutState,
  { message = 'its hook did not succeed' }: StepHook,
  nowMs: number,
): void {
  if (currentStep(state)?.onFailure === 'abort') {
    const because = `${message} at step ${state.stepIndex}`;
    abortRollout(state, { by: 'onFailure: abort', reason: because }, nowMs, because);
    return;
  }
  // The user now decides about this step.
  delete state.isInterrupted;
  state.pause = { reason: 'PausedByStepBasedHook', startedAtMs: nowMs };
  ensureEntry(state, pauseEntry(state), nowMs);
}

/** A pause starts once the current partition is reached. It ends after its duration or on `resume`. */
function isPauseDone(state: RolloutState, { durationSeconds }: { durationSeconds?: number }, nowMs: number): boolean {
  if (!state.pause) {
    if (state.reached) beginPause(state, durationSeconds, nowMs);
    return false;
  }
  const { endsAtMs } = state.pause;
  if (endsAtMs === undefined || nowMs < endsAtMs) return false;
  closeEntry(state, pauseEntry(state), 'elapsed', nowMs);
  return true;
}

export function beginPause(state: RolloutState, durationSeconds: number | undefined, nowMs: number): void {
  state.pause = { reason: 'PausedByCanaryPauseStep', startedAtMs: nowMs };
  if (durationSeconds !== undefined) state.pause.endsAtMs = nowMs + durationSeconds * 1000;
  ensureEntry(state, pauseEntry(state), nowMs);
}

/** Completes the rollout once the workload reports that no pod has to stay at an old revision. */
function finish(state: RolloutState, nowMs: number): false {
  if (isAwaitingConfirmation(state)) {
    closeEntry(state, partitionEntry(state), 'done', nowMs);
    return false;
  }
  if (!hasLoggedLastPods(state)) ensureEntry(state, partitionEntry(state), nowMs);
  if (state.reached?.partition === 0 && !isBackgroundHookOpen(state)) {
    closeAllEntries(state, 'done', nowMs);
    addNote(state, `ended as Completed: all pods are at ${state.toRevision}`);
    state.closed = { outcome: 'Completed', atMs: nowMs };
  }
  return false;
}

/** The entry of a member's last pods is closed before its confirmation. */
const hasLoggedLastPods = (state: RolloutState): boolean =>
  state.release !== undefined && state.reached?.partition === 0;

/** A new allowance invalidates the `reached` signal for the previous one. */
function syncAllowance(state: RolloutState, nowMs: number): void {
  const allowance = allowanceOf(state);
  if (isSameAllowance(allowance, state.allowance)) return;
  state.allowance = allowance;
  resetReached(state, nowMs);
}

/** The workload copies the view into its status. */
function syncView(state: RolloutState, nowMs: number): void {
  const view = viewOf(state);
  if (JSON.stringify(view) === JSON.stringify(state.view)) return;
  state.view = view;
  if (sendsAllowances(state)) scheduleAllowSignal(state, nowMs);
}
