/**
 * Reducers for signals from the workload and hook workflows, and for the results of the rollout's own activities. Each
 * returns a new state. Events for another rollout, allowance or HookRun are ignored.
 */

import { isBackgroundRunName } from '../hooks/names.ts';
import { backoffMs } from '../util/backoff.ts';
import { rememberSequence } from '../util/sequences.ts';
import { advance } from './advance.ts';
import { resetReached } from './allowance.ts';
import { endBackgroundHook, recordBackgroundResult } from './background-hook.ts';
import { abortAtDeadline } from './exit-steps.ts';
import { dropHook, failHook, isHookWaitingForPods, recordHookResult } from './hook-step.ts';
import type { Blocked, DeadlineExceeded, Finished, Interrupted, Progressed, Reached, Supersede } from './messages.ts';
import { addNote, noteNewPods, notePodChanges } from './notes.ts';
import { forgetRecoveredFailures, resetClock } from './progress-deadline.ts';
import { copyState, describeWayBack, type RolloutState } from './state.ts';
import { addNotice, closeAllEntries, closeEntry } from './step-log.ts';
import type { RolloutResult } from './types.ts';

/** The rollout ends after this many failures to signal the workload workflow (about ten minutes). */
const MAX_DELIVERY_FAILURES = 14;
const DELIVERY_RETRY_MAX_MS = 60_000;

type Change = (draft: RolloutState) => void;

/** Applies a change to a copy of the state and advances it. A closed rollout ignores the change. */
function change(state: RolloutState, nowMs: number, mutate: Change): RolloutState {
  const draft = copyState(state);
  if (!state.closed) mutate(draft);
  advance(draft, nowMs);
  return draft;
}

/** Accepts every sequence number that carried the current allowance, since some signals change only the view. */
function isForCurrentAllowance(
  state: RolloutState,
  { number, sequence }: { number: number; sequence: number },
): boolean {
  return number === state.number && sequence >= state.allowanceSequence && sequence <= state.sentSequence;
}

/**
 * The workload can echo a sequence number that is not in this run's history: a local activity sent it from a workflow
 * task that then failed (docs/adr/0018). If so, schedules the allowance again under a higher number and returns true.
 */
function resendIfSequenceUnknown(
  draft: RolloutState,
  message: { number: number; sequence: number },
  nowMs: number,
): boolean {
  const { number, sequence, sentSequence } = draft;
  // The workload would ignore the allowance that is waiting to be sent, and never answer it again.
  const isUnsent = message.sequence === sequence && sequence > sentSequence;
  if (message.number !== number || (message.sequence <= sequence && !isUnsent)) return false;
  draft.sequence = Math.max(message.sequence + 1, nowMs);
  draft.allowanceSequence = draft.sequence;
  delete draft.reached;
  return true;
}

/** The workload has completed everything that the allowance permits. */
export function applyReached(
  state: RolloutState,
  reached: Pick<Reached, 'number' | 'sequence' | 'partition' | 'heldBy' | 'pods'>,
  nowMs: number,
): RolloutState {
  return change(state, nowMs, (draft) => {
    draft.messages += 1;
    if (reached.number === draft.number) notePodChanges(draft, reached.pods);
    if (resendIfSequenceUnknown(draft, reached, nowMs) || !isForCurrentAllowance(draft, reached)) return;
    if (!draft.reached && (draft.part === 'partition' || draft.aborted)) noteNewPods(draft);
    if (draft.aborted && !draft.reached) addNote(draft, `aborted: all pods are back at ${describeWayBack(draft)}`);
    draft.reached = { partition: reached.heldBy ?? reached.partition, atMs: nowMs };
    resetClock(draft);
    delete draft.blocked;
    if (draft.aborted) closeEntry(draft, `back to ${draft.fromRevision}`, 'done', nowMs);
  });
}

/**
 * Restarts the progress deadline, which stays stopped for `goodForMs`. `isReopened` means that the spec's partition was
 * lowered after it was reached.
 */
export function applyProgressed(
  state: RolloutState,
  { number, goodForMs, isReopened }: Progressed,
  nowMs: number,
): RolloutState {
  return change(state, nowMs, (draft) => {
    draft.messages += 1;
    if (number !== draft.number) return;
    resetClock(draft, goodForMs);
    if (isReopened === true) delete draft.reached;
  });
}

/** The progress deadline of a Deployment, whose planner has the clock, passed under this allowance. */
export function applyDeadlineExceeded(state: RolloutState, message: DeadlineExceeded, nowMs: number): RolloutState {
  return change(state, nowMs, (draft) => {
    draft.messages += 1;
    if (resendIfSequenceUnknown(draft, message, nowMs) || !isForCurrentAllowance(draft, message)) return;
    abortAtDeadline(draft, nowMs);
  });
}

/** A Deployment's canary has stopped serving, so what has happened since `reached` proves nothing. */
export function applyInterrupted(state: RolloutState, { number, step }: Interrupted, nowMs: number): RolloutState {
  return change(state, nowMs, (draft) => {
    draft.messages += 1;
    if (number !== draft.number || step !== draft.stepIndex || draft.aborted || draft.closed) return;
    const isHookFailed = draft.pause?.reason === 'PausedByStepBasedHook';
    if (draft.part === 'partition' || isHookWaitingForPods(draft)) {
      if (draft.reached) resetReached(draft, nowMs);
    } else if (!isHookFailed) draft.isInterrupted = true;
  });
}

/**
 * Records why the workload is blocked. An empty reason clears it. The workload signals only changes, so the value stays
 * valid across allowances.
 */
export function applyBlocked(
  state: RolloutState,
  blocked: Omit<Blocked, 'observedGeneration'>,
  nowMs: number,
): RolloutState {
  return change(state, nowMs, (draft) => {
    draft.messages += 1;
    // The blocker is sent only once, so it applies whatever its sequence number.
    resendIfSequenceUnknown(draft, blocked, nowMs);
    if (blocked.number !== draft.number) return;
    notePodChanges(draft, blocked.pods);
    const { reason, message, runsClock } = blocked;
    if (runsClock) forgetRecoveredFailures(draft, nowMs);
    const { blocked: before } = draft;
    const sinceMs = before?.reason === reason && before.runsClock === runsClock ? before.sinceMs : nowMs;
    if (reason === '') delete draft.blocked;
    else draft.blocked = { reason, message: message.slice(0, 500), sinceMs, ...(runsClock && { runsClock }) };
  });
}

/** A HookRun finished. If the activity that creates it has not returned its name yet, the result is kept until then. */
export function applyFinished(state: RolloutState, finished: Finished, nowMs: number): RolloutState {
  return change(state, nowMs, (draft) => {
    draft.messages += 1;
    const { hookRun, phase, message, measured } = finished;
    if (draft.hook?.hookRun === hookRun) recordHookResult(draft, finished, nowMs);
    else if (draft.background?.hookRun === hookRun) recordBackgroundResult(draft, finished, nowMs);
    else if (draft.hook?.status === 'creating' && !isBackgroundRunName(hookRun))
      draft.earlyVerdict = { hookRun, phase, ...(message ? { message } : {}), ...(measured && { measured }) };
  });
}

/** The template changed again, possibly back to the stable revision. */
export function applySupersede(state: RolloutState, by: Supersede, nowMs: number): RolloutState {
  return change(state, nowMs, (draft) => {
    draft.messages += 1;
    if (by.number <= draft.number) return;
    notePodChanges(draft, by.pods);
    closeEarly(draft, findOutcome(draft, by), supersedeReason(by), nowMs);
  });
}

function findOutcome(
  { aborted, fromRevision, toRevision, skipReason }: RolloutState,
  by: Supersede,
): RolloutResult['outcome'] {
  if (by.rolledBack) return 'RolledBack';
  if (aborted) return 'Aborted';
  // The target of a rollback becomes stable however few pods it has reached.
  const hasReachedAll = by.stableRevision === toRevision && toRevision !== fromRevision && skipReason !== 'rollback';
  return hasReachedAll ? 'Completed' : 'Superseded';
}

function closeEarly(draft: RolloutState, outcome: RolloutResult['outcome'], reason: string, nowMs: number): void {
  noteNewPods(draft);
  addNote(draft, `ended as ${outcome}: ${reason}`);
  closeAllEntries(draft, 'superseded', nowMs, { reason });
  dropHook(draft);
  endBackgroundHook(draft, 'superseded', nowMs);
  draft.closed = { outcome, atMs: nowMs, reason };
}

/** An empty revision means that the workload was deleted or recreated. */
function supersedeReason({ revision, rolledBack }: { revision: string; rolledBack: boolean }): string {
  if (revision === '') return 'the workload was deleted';
  return `the template is ${revision} ${rolledBack ? 'again' : 'now'}`;
}

/** Handles elapsed time: timed pauses, the progress deadline and delivery retries. */
export function applyTick(state: RolloutState, nowMs: number): RolloutState {
  const draft = copyState(state);
  if (draft.delivery && nowMs >= draft.delivery.retryAtMs)
    draft.sentSequence = Math.min(draft.sentSequence, draft.sequence - 1);
  advance(draft, nowMs);
  return draft;
}

export function applySent(state: RolloutState, sequence: number): RolloutState {
  return { ...state, sentSequence: sequence, sequences: rememberSequence(state.sequences ?? [], sequence) };
}

export function applyDelivered(state: RolloutState): RolloutState {
  const { delivery: _, ...rest } = state;
  return rest;
}

/** The workload workflow is not running. Retries with backoff, and closes the rollout after too many failures. */
export function applyUndelivered(state: RolloutState, nowMs: number): RolloutState {
  return change(state, nowMs, (draft) => {
    const failures = (draft.delivery?.failures ?? 0) + 1;
    draft.delivery = { failures, retryAtMs: nowMs + backoffMs(failures - 1, 1000, DELIVERY_RETRY_MAX_MS) };
    if (failures < MAX_DELIVERY_FAILURES) return;
    closeEarly(draft, draft.aborted ? 'Aborted' : 'Superseded', `workflow ${draft.workload} is not running`, nowMs);
  });
}

export function applyHookRequested(state: RolloutState): RolloutState {
  const draft = copyState(state);
  if (draft.hook) draft.hook.status = 'creating';
  draft.callsInFlight += 1;
  return draft;
}

/** Handles the result of creating a HookRun. If the rollout has left that step, the HookRun is terminated. */
export function applyHookRun(
  state: RolloutState,
  request: { stepIndex: number; attempt: number },
  result: ({ hookRun: string } & Partial<Finished>) | { blocked: string; message: string },
  nowMs: number,
): RolloutState {
  const draft = copyState(state);
  draft.callsInFlight -= 1;
  const isWanted =
    draft.hook?.status === 'creating' &&
    draft.hook.attempt === request.attempt &&
    draft.stepIndex === request.stepIndex;
  if ('blocked' in result) {
    if (isWanted) failHook(draft, { phase: 'Error', ...result }, result.message, nowMs);
  } else if (isWanted) {
    recordHookRun(draft, result, nowMs);
  } else {
    draft.unwantedHookRuns.push(result.hookRun);
  }
  advance(draft, nowMs);
  return draft;
}

function recordHookRun(draft: RolloutState, run: { hookRun: string } & Partial<Finished>, nowMs: number): void {
  Object.assign(draft.hook!, { status: 'running', hookRun: run.hookRun });
  const early = draft.earlyVerdict;
  delete draft.earlyVerdict;
  recordHookResult(draft, early?.hookRun === run.hookRun ? early : run, nowMs);
}

export function applyCancelRequested(state: RolloutState, hookRun: string): RolloutState {
  const unwantedHookRuns = state.unwantedHookRuns.filter((name) => name !== hookRun);
  return { ...state, unwantedHookRuns, callsInFlight: state.callsInFlight + 1 };
}

/** Handles the end of an activity that has no result. */
export function applyCallEnded(state: RolloutState, nowMs: number, error?: string): RolloutState {
  const draft = copyState(state);
  draft.callsInFlight -= 1;
  if (error) addNotice(draft, error, nowMs);
  return draft;
}

/** Removes the first command from the queue of commands for the workload. */
export function applyForwarded(state: RolloutState): RolloutState {
  return { ...state, forwards: state.forwards.slice(1) };
}
