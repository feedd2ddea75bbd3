/**
 * Applies the user commands: pause, resume, skip, retry, abort and promote. command-rejections.ts decides when each is
 * valid.
 */
import { enter, leavePart, pauseEntry, settle } from './advance.ts';
import { refuse } from './command-rejections.ts';
import { goBack, leaveSteps } from './exit-steps.ts';
import { dropHook, hookEntry, wantHook } from './hook-step.ts';
import { copyState, currentStep, type RolloutState } from './state.ts';
import { addNotice, closeAllEntries, closeEntry, holdEntry, openEntry } from './step-log.ts';
import type { HumanMessage, HumanVerb } from './types.ts';
import { sentenceOf } from './view.ts';

export type HumanAnswer = { state: RolloutState; answer: string } | { refusal: string };

/** Returns the new state, and a response that describes what was done and what the rollout now waits for. */
export function applyHuman(state: RolloutState, command: HumanVerb, message: HumanMessage, nowMs: number): HumanAnswer {
  const refusal = refuse(state, command, message, nowMs);
  if (refusal !== undefined) return { refusal };
  const draft = copyState(state);
  draft.messages += 1;
  const done = HANDLERS[command](draft, message, nowMs);
  settle(draft, nowMs);
  return { state: draft, answer: done === undefined ? sentenceOf(draft) : `${done}. ${sentenceOf(draft)}` };
}

/** A signal has no response, so a rejected one is recorded for the Temporal UI. */
export function noteRefusal(state: RolloutState, text: string, nowMs: number): RolloutState {
  const draft = copyState(state);
  draft.messages += 1;
  addNotice(draft, text, nowMs);
  return draft;
}

/** Returns a description of what was done, unless the rollout's new status message already covers it. */
type CommandHandler = (draft: RolloutState, message: HumanMessage, nowMs: number) => string | undefined;

const HANDLERS: Record<HumanVerb, CommandHandler> = { pause, resume, skip, retry, abort, promote };

function pause(draft: RolloutState, message: HumanMessage, nowMs: number): undefined {
  const { by, reason } = message;
  draft.hold = { startedAtMs: nowMs, ...(by ? { by } : {}), ...(reason ? { reason } : {}) };
  openEntry(draft, holdEntry(draft.hold), nowMs, message);
}

/** Ends a `pause` command first. A pause step that is also active keeps its timer and needs its own `resume`. */
export function resume(draft: RolloutState, message: HumanMessage, nowMs: number): string {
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
  message: HumanMessage,
  nowMs: number,
): void {
  delete draft.hold;
  closeEntry(draft, holdEntry(hold), 'resumed', nowMs, message);
}

function skip(draft: RolloutState, message: HumanMessage, nowMs: number): string {
  if (message.pod !== undefined || draft.part === 'partition') return forward(draft, 'skip', message);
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

function retry(draft: RolloutState, message: HumanMessage, nowMs: number): string {
  if (message.pod !== undefined) return forward(draft, 'retry', message);
  if (draft.aborted) return restart(draft, message, nowMs);
  if (draft.hook?.status !== 'failed') return forward(draft, 'retry', message);
  closeEntry(draft, pauseEntry(draft), 'retried', nowMs, message);
  delete draft.pause;
  const { attempt } = wantHook(draft, nowMs);
  return `Retrying hook ${currentStep(draft)?.hook?.templateName} of step ${draft.stepIndex}, attempt ${attempt}`;
}

/** The workload workflow owns lifecycle hooks, so commands about them are forwarded to it. */
function forward(draft: RolloutState, command: 'retry' | 'skip', message: HumanMessage): string {
  draft.forwards.push({ verb: command, message });
  const ofPod = message.pod === undefined ? '' : ` of pod ${message.pod}`;
  return `Forwarded to the workload: ${command} any failed lifecycle hooks${ofPod}`;
}

function restart(draft: RolloutState, message: HumanMessage, nowMs: number): string {
  // Closed without `message`, so that the open entry keeps the name of the user who aborted.
  closeAllEntries(draft, 'retried', nowMs);
  openEntry(draft, 'start again', nowMs, message);
  closeEntry(draft, 'start again', 'done', nowMs);
  delete draft.aborted;
  draft.movesSinceMs = nowMs;
  enter(draft, draft.rolledBack ? draft.steps.length : 0, 'partition', nowMs);
  return 'Started again at step 0';
}

function abort(draft: RolloutState, message: HumanMessage, nowMs: number): undefined {
  goBack(draft, message, nowMs);
}

function promote(draft: RolloutState, message: HumanMessage, nowMs: number): string {
  leaveSteps(draft, 'promoted', message, nowMs);
  enter(draft, draft.steps.length, 'partition', nowMs);
  return 'Promoted: all remaining steps are skipped';
}
