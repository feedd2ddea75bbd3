/**
 * Applies the user commands: pause, resume, skip, retry, abort and promote. command-rejections.ts decides when each is
 * valid.
 */

import { quote } from '../audit/text.ts';
import type { Crash } from '../pods/crash.ts';
import { TIMESTAMP_RESOLUTION_MS } from '../util/timestamps.ts';
import { advance, enterPart, leavePart, pauseEntry, repeatStep } from './advance.ts';
import { backgroundHookOf, endBackgroundHook, resetBackgroundHook } from './background-hook.ts';
import { findRejection, hasFailedLifecycleHook } from './command-rejections.ts';
import { abortRollout, leaveSteps } from './exit-steps.ts';
import { dropHook, hookEntry, isHookWaitingForPods, requestHookRun } from './hook-step.ts';
import { addNote } from './notes.ts';
import { closeGateForRetry, isAtGate, moveGate } from './release-gate.ts';
import { copyState, currentStep, hasReleasedOrdinals, isMemberReturn, type RolloutState, skipsSteps } from './state.ts';
import { addStepEvent } from './step-events.ts';
import {
  addNotice,
  CRASH_ENTRY,
  closeAllEntries,
  closeEntry,
  holdEntry,
  openEntry,
  RESTART_ENTRY,
} from './step-log.ts';
import type { CommandInput, RolloutCommand } from './types.ts';
import { describeRollout } from './view.ts';

export type CommandResult = { state: RolloutState; response: string } | { rejection: string };

/** Returns the new state, and a response that describes what was done and what the rollout now waits for. */
export function applyCommand(
  state: RolloutState,
  command: RolloutCommand,
  message: CommandInput,
  nowMs: number,
): CommandResult {
  const refusal = findRejection(state, command, message, nowMs);
  if (refusal !== undefined) return { rejection: refusal };
  const draft = copyState(state);
  draft.messages += 1;
  const done = HANDLERS[command](draft, message, nowMs);
  // A forwarded command is about pods, and a restart begins the next attempt.
  if (draft.forwards.length === state.forwards.length && !state.aborted)
    addStepEvent(draft, state, command, nowMs, message);
  advance(draft, nowMs);
  return { state: draft, response: done === undefined ? describeRollout(draft) : `${done}. ${describeRollout(draft)}` };
}

/** A signal has no response, so a rejected one is recorded for the Temporal UI. */
export function recordIgnoredMessage(state: RolloutState, text: string, nowMs: number): RolloutState {
  const draft = copyState(state);
  draft.messages += 1;
  addNotice(draft, text, nowMs);
  addNote(draft, `ignored: ${quote(text, 120)}`);
  return draft;
}

/** Returns a description of what was done, unless the rollout's new status message already covers it. */
type CommandHandler = (draft: RolloutState, message: CommandInput, nowMs: number) => string | undefined;

const HANDLERS: Record<RolloutCommand, CommandHandler> = { pause, resume, skip, retry, abort, promote };

function pause(draft: RolloutState, message: CommandInput, nowMs: number): undefined {
  const { by, reason } = message;
  draft.hold = { startedAtMs: nowMs, ...(by ? { by } : {}), ...(reason ? { reason } : {}) };
  openEntry(draft, holdEntry(draft.hold), nowMs, message);
}

/** Ends one pause, a `pause` command first. A pause step that is also active keeps its timer and needs its own `resume`. */
function resume(draft: RolloutState, message: CommandInput, nowMs: number): string {
  draft.resumedAtMs = nowMs;
  if (draft.hold) {
    releaseHold(draft, draft.hold, message, nowMs);
    return `Resumed at step ${draft.stepIndex}`;
  }
  const step = draft.stepIndex;
  closeEntry(draft, pauseEntry(draft), 'resumed', nowMs, message);
  leavePart(draft, nowMs);
  return `Resumed step ${step}`;
}

function releaseHold(
  draft: RolloutState,
  hold: NonNullable<RolloutState['hold']>,
  message: CommandInput,
  nowMs: number,
): void {
  delete draft.hold;
  closeEntry(draft, holdEntry(hold), 'resumed', nowMs, message);
}

function skip(draft: RolloutState, message: CommandInput, nowMs: number): string {
  if (message.pod === undefined && draft.background?.failure) {
    endBackgroundHook(draft, 'skipped', nowMs, message);
    return `Continuing without background hook ${backgroundHookOf(draft)?.templateName}`;
  }
  if (message.pod === undefined && draft.crash) {
    closeEntry(draft, CRASH_ENTRY, 'skipped', nowMs, message);
    delete draft.crash;
    draft.ignoresCrashes = true;
    return 'Continuing without the check for crashes';
  }
  if (message.pod === undefined && isAtGate(draft)) {
    moveGate(draft, 'Passed', 'skipped', message, nowMs);
    return `Going on without release/${draft.release?.name}`;
  }
  if (message.pod !== undefined || draft.part === 'partition') return forward(draft, 'skip', message);
  // The user means the hook that failed, not the step's hook or check, which waits for that pod.
  const waitsForPods = isHookWaitingForPods(draft) || draft.part === 'check';
  if (waitsForPods && hasFailedLifecycleHook(draft)) return forward(draft, 'skip', message);
  const step = draft.stepIndex;
  const part = draft.part;
  if (draft.pause) closeEntry(draft, pauseEntry(draft), 'skipped', nowMs, message);
  if (part === 'hook') {
    if (draft.hook) closeEntry(draft, hookEntry(draft, draft.hook.attempt), 'skipped', nowMs, message);
    dropHook(draft);
  }
  leavePart(draft, nowMs);
  return `Skipped the ${part} of step ${step}`;
}

function retry(draft: RolloutState, message: CommandInput, nowMs: number): string {
  if (message.pod !== undefined) return forward(draft, 'retry', message);
  if (draft.aborted) return restart(draft, message, nowMs);
  if (draft.background?.failure) return retryBackgroundHook(draft, draft.background.failure.atMs, message, nowMs);
  if (draft.crash) return retryAfterCrash(draft, draft.crash, message, nowMs);
  if (draft.hook?.status !== 'failed') return forward(draft, 'retry', message);
  closeEntry(draft, pauseEntry(draft), 'retried', nowMs, message);
  delete draft.pause;
  const { attempt } = requestHookRun(draft, nowMs);
  return `Retrying hook ${currentStep(draft)?.hook?.templateName} of step ${draft.stepIndex}, attempt ${attempt}`;
}

/** A timed pause keeps the time that it had left, so that the new HookRun gets to measure. */
function retryBackgroundHook(draft: RolloutState, failedAtMs: number, message: CommandInput, nowMs: number): string {
  if (draft.pause?.endsAtMs !== undefined) draft.pause.endsAtMs += nowMs - failedAtMs;
  resetBackgroundHook(draft, 'retried', nowMs, message);
  return `Retrying background hook ${backgroundHookOf(draft)?.templateName}, attempt ${draft.background?.attempt}`;
}

/** The step runs again in full, because only its hook and pause can show that the crash was an accident. */
function retryAfterCrash(draft: RolloutState, { endedAtMs }: Crash, message: CommandInput, nowMs: number): string {
  draft.retriedCrashAtMs = Math.max(endedAtMs, nowMs - TIMESTAMP_RESOLUTION_MS);
  closeEntry(draft, CRASH_ENTRY, 'retried', nowMs, message);
  delete draft.crash;
  if (draft.beforeEdit) return 'Checking the canary again';
  if (draft.hook) closeEntry(draft, hookEntry(draft, draft.hook.attempt), 'superseded', nowMs);
  dropHook(draft);
  repeatStep(draft, 'it was retried after a crash', nowMs);
  return `Repeating step ${draft.stepIndex}`;
}

/** The workload workflow owns lifecycle hooks, so commands about them are forwarded to it. */
function forward(draft: RolloutState, command: 'retry' | 'skip', message: CommandInput): string {
  draft.forwards.push({ verb: command, message });
  const ofPod = message.pod === undefined ? '' : ` of pod ${message.pod}`;
  return `Forwarded to the workload: ${command} any failed lifecycle hooks${ofPod}`;
}

function restart(draft: RolloutState, message: CommandInput, nowMs: number): string {
  // Closed without `message`, so that the open entry keeps the name of the user who aborted.
  closeAllEntries(draft, 'retried', nowMs);
  openEntry(draft, RESTART_ENTRY, nowMs, message);
  closeEntry(draft, RESTART_ENTRY, 'done', nowMs);
  closeGateForRetry(draft, nowMs);
  delete draft.aborted;
  delete draft.ignoresCrashes;
  delete draft.stepEvents;
  resetBackgroundHook(draft, 'retried', nowMs);
  draft.movesSinceMs = nowMs;
  enterPart(draft, skipsSteps(draft) ? draft.steps.length : 0, 'partition', nowMs);
  return draft.skipReason ? 'Started again' : 'Started again at step 0';
}

/** A member's return already heads where an abort would, so it only stops waiting. */
function abort(draft: RolloutState, message: CommandInput, nowMs: number): undefined {
  if (isMemberReturn(draft) && !hasReleasedOrdinals(draft)) {
    if (draft.hold) releaseHold(draft, draft.hold, message, nowMs);
    moveGate(draft, 'Passed', 'skipped', message, nowMs);
  } else {
    abortRollout(draft, message, nowMs);
  }
}

function promote(draft: RolloutState, message: CommandInput, nowMs: number): string {
  leaveSteps(draft, 'promoted', message, nowMs);
  enterPart(draft, draft.steps.length, 'partition', nowMs);
  return 'Promoted: all remaining steps are skipped';
}
