/** Builds the initial state of a new rollout, or of one that replaces a terminated workflow run. */

import { advance, beginPause, enterPart } from './advance.ts';
import { allowanceOf } from './allowance.ts';
import {
  backgroundHookOf,
  failBackgroundHook,
  isPausedByBackgroundHook,
  resetBackgroundHook,
} from './background-hook.ts';
import { nonDefaultNamespace } from './command-text.ts';
import { WORLDS_ENTRY } from './exit-steps.ts';
import { limitMsOf } from './progress-deadline.ts';
import { openGate } from './release-gate.ts';
import { ROLLBACK_ENTRY, type RollbackRequest } from './rollback-request.ts';
import { currentStep, type RolloutStart, type RolloutState, skipsSteps } from './state.ts';
import { closeEntry, holdEntry, openEntry } from './step-log.ts';
import { changesCanary } from './step-parts.ts';
import type { BackgroundRunView, ResumePoint, RolloutView, SkipReason, Step } from './types.ts';
import { viewOf } from './view.ts';

/**
 * A resume annotation that already exists counts as consumed: it was meant for an earlier rollout or has already been
 * applied.
 */
export function createRolloutState(start: RolloutStart, nowMs: number): RolloutState {
  const state = emptyState(start, nowMs);
  openGate(state, start, nowMs);
  state.allowance = allowanceOf(state);
  if (start.rollbackRequest) logRollbackRequest(state, start.rollbackRequest, nowMs);
  if (state.skipReason) logSkippedSteps(state, state.skipReason, nowMs);
  if (start.resumeAt) restorePosition(state, start.resumeAt, nowMs);
  advance(state, nowMs);
  if (hasFirstAllowance(start, state, nowMs)) Object.assign(state, { sequence: 1, sentSequence: 1 });
  state.allowanceSequence = state.sequence;
  return state;
}

export const SKIP_REASONS: Record<SkipReason, string> = {
  rollback: 'this is a rollback to a revision that has completed',
  rollbackWindow: 'the revision completed recently',
  skipStepsOnRestart: 'the template differs only in the restart annotation',
};

function logRollbackRequest(state: RolloutState, request: RollbackRequest, nowMs: number): void {
  openEntry(state, ROLLBACK_ENTRY, nowMs, request);
  closeEntry(state, ROLLBACK_ENTRY, 'done', nowMs);
}

function logSkippedSteps(state: RolloutState, by: SkipReason, nowMs: number): void {
  openEntry(state, 'all steps', nowMs);
  closeEntry(state, 'all steps', 'skipped', nowMs, { by, reason: SKIP_REASONS[by] });
}

/** A run that starts this late may be the result of a workflow reset, so its workload may have a later allowance. */
const HAND_OVER_TIMEOUT_MS = 5_000;

/** A pause is always signaled, because its start time identifies it. */
const hasFirstAllowance = (
  { handedOverAtMs, resumeAt }: RolloutStart,
  { view }: RolloutState,
  nowMs: number,
): boolean =>
  handedOverAtMs !== undefined &&
  nowMs < handedOverAtMs + HAND_OVER_TIMEOUT_MS &&
  resumeAt === undefined &&
  view.pause === undefined;

export type FirstAllowance = Pick<RolloutState, 'sequence' | 'allowance' | 'view'>;

/**
 * Returns the allowance that a run with this input does not signal, because its workload computes it. That saves a round
 * trip before the first pod is updated.
 */
export function firstAllowanceOf(start: RolloutStart): FirstAllowance | undefined {
  if (start.handedOverAtMs === undefined) return undefined;
  const { sequence, sentSequence, allowance, view } = createRolloutState(start, start.handedOverAtMs);
  return sequence === sentSequence ? { sequence, allowance, view } : undefined;
}

function emptyState(start: RolloutStart, nowMs: number): RolloutState {
  const { rulesVersion, workload, number, fromRevision, toRevision, rolledBack, steps, stepsHash } = start;
  const { safeguards, changeCause, resumeAt } = start;
  // A replacement run keeps the decision of the run that it replaces.
  const skipReason = start.skipReason ?? resumeAt?.skipReason;
  const stepIndex = skipsSteps({ rolledBack, skipReason })
    ? steps.length
    : Math.min(resumeAt?.stepIndex ?? 0, steps.length);
  return {
    rulesVersion,
    workload,
    number,
    fromRevision,
    toRevision,
    rolledBack,
    steps,
    stepsHash,
    ...(safeguards ? { safeguards } : {}),
    ...(changeCause ? { changeCause } : {}),
    ...(skipReason ? { skipReason } : {}),
    ...((start.followsUnapproved ?? resumeAt?.followsUnapproved) && { followsUnapproved: true }),
    stepIndex,
    ...nonDefaultNamespace(start.temporalNamespace),
    startedAtMs: nowMs,
    ...(resumeAt ? {} : { movesSinceMs: start.handedOverAtMs ?? nowMs }),
    part: 'partition',
    partSinceMs: nowMs,
    allowance: { revision: '', partition: '100%', paused: true },
    view: {} as RolloutView,
    // A replacement run keeps the rollout number, so its sequence numbers must exceed those of the previous run.
    sequence: nowMs,
    allowanceSequence: nowMs,
    sentSequence: nowMs - 1,
    ...(start.pausedByUser ? { userPausedSinceMs: nowMs } : {}),
    consumedTokens: start.resumeToken ? [start.resumeToken] : [],
    hookAttempts: {},
    unwantedHookRuns: [],
    callsInFlight: 0,
    forwards: [],
    clock: { limitMs: limitMsOf(start.progressDeadlineSeconds), spentMs: 0 },
    log: [],
    notices: [],
    messages: 0,
  };
}

export function resumePointOf(view: RolloutView | null): ResumePoint {
  const { stepIndex = 0, phase, pause, hookRun, hookAttempt, backgroundHook, skipReason, release } = view ?? {};
  const pausedBy = pause?.reason ?? 'PausedByLostRun';
  const hook = pausedBy === 'PausedByStepBasedHook' ? { hookRun, hookAttempt } : {};
  return {
    stepIndex,
    // A rollback has no step to repeat, and during a pause new pods would get the revision that it leaves.
    paused: skipReason !== 'rollback' || pause !== undefined,
    aborted: phase === 'Aborted',
    pausedBy,
    ...(view?.hasPauseCommand && { hasPauseCommand: true }),
    ...hook,
    ...(backgroundHook && { backgroundHook }),
    ...(skipReason && { skipReason }),
    ...(view?.followsUnapproved && { followsUnapproved: true }),
    ...(release && { release }),
    ...(view?.stepEvents && { stepEvents: view.stepEvents }),
  };
}

/**
 * Restores the position of a terminated run. A pause starts again with its full duration, and a failed hook waits for
 * the user as before. Any other step is held until `resume` and then repeated, so that nothing is skipped.
 */
function restorePosition(state: RolloutState, at: ResumePoint, nowMs: number): void {
  const step = currentStep(state);
  if (at.stepEvents) state.stepEvents = at.stepEvents;
  if (at.hasPauseCommand) hold(state, { ...at, pausedBy: 'PausedByUser' }, nowMs);
  if (at.backgroundHook) restoreBackgroundHook(state, at.backgroundHook, nowMs);
  // The step is repeated once the user has dealt with that failure.
  if (isPausedByBackgroundHook(at)) return;
  if (at.paused && at.pausedBy === 'PausedForWorlds') {
    state.aborted = { atMs: nowMs, because: 'the canary failed before the previous workflow run was lost' };
    // Only the workload's next observation can withdraw this.
    state.safeguards = { keepsWorlds: {}, ...state.safeguards };
    openEntry(state, WORLDS_ENTRY, nowMs);
  } else if (at.aborted) {
    state.aborted = { atMs: nowMs };
    openEntry(state, `back to ${state.fromRevision}`, nowMs);
  } else if (state.release?.gate === 'Waiting' || at.release?.gate === 'Updated' || at.pausedBy === 'PausedByRelease') {
    // No step was under way that could have been lost.
    if (at.paused && at.pausedBy === 'PausedByUser') hold(state, at, nowMs);
  } else if (at.paused && at.pausedBy === 'PausedByStepBasedHook' && step?.hook) {
    enterPart(state, state.stepIndex, 'hook', nowMs);
    restoreHookFailure(state, at);
  } else if (at.paused && at.pausedBy === 'PausedByStepBasedHook' && step && !at.hookRun) {
    const message = 'a canary pod crashed before the previous workflow run was lost';
    state.crash = { message, atMs: nowMs, endedAtMs: nowMs };
  } else if (at.paused && step?.pause && (at.pausedBy === 'PausedByCanaryPauseStep' || isOnlyPause(step))) {
    enterPart(state, state.stepIndex, 'pause', nowMs);
    beginPause(state, step.pause.durationSeconds, nowMs);
  } else if (at.paused && !at.hasPauseCommand) {
    hold(state, at, nowMs);
  }
}

/** A running HookRun is adopted, and its first check finds a result that the lost run missed. */
function restoreBackgroundHook(state: RolloutState, run: BackgroundRunView, nowMs: number): void {
  state.background = { ...run };
  if (backgroundHookOf(state) === undefined) resetBackgroundHook(state, 'superseded', nowMs);
  else if (run.status === 'failed') failBackgroundHook(state, run, describeLostFailure(run.hookRun), nowMs);
}

/** The original failure message is only available on the HookRun. */
const describeLostFailure = (hookRun: string | undefined): string =>
  `${hookRun === undefined ? 'its HookRun' : `HookRun ${hookRun}`} did not succeed before the previous workflow run was lost`;

function restoreHookFailure(state: RolloutState, { hookRun, hookAttempt: attempt = 1 }: ResumePoint): void {
  const message = describeLostFailure(hookRun);
  state.hookAttempts[state.stepIndex] = attempt;
  state.hook = { attempt, status: 'failed', ...(hookRun === undefined ? {} : { hookRun }), message };
}

function hold(state: RolloutState, { pausedBy }: ResumePoint, nowMs: number): void {
  const isLoss = pausedBy === 'PausedByUser' ? {} : { isLoss: true as const };
  const reason =
    pausedBy === 'PausedByUser' ? 'it was paused when its workflow run was lost' : 'its workflow run was lost';
  state.hold = { startedAtMs: nowMs, ...isLoss, reason };
  openEntry(state, holdEntry(state.hold), nowMs, { by: 'holdfast', reason });
}

const isOnlyPause = (step: Step): boolean => !changesCanary(step) && step.hook === undefined;

/**
 * Restores the state after continue-as-new. The view is rebuilt because an earlier release may have worded its message
 * differently. That would count as a change and send a signal that is not in the history.
 */
export const restoreRolloutState = (carried: RolloutState): RolloutState => ({ ...carried, view: viewOf(carried) });
