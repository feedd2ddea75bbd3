/** Tracks the background hook, which has one HookRun per attempt and measures beside the steps. Mutates the state. */

import { ALL_OLD } from './allowance.ts';
import { describeHookFailure } from './hook-step.ts';
import type { Finished } from './messages.ts';
import { noteHookResult } from './notes.ts';
import { isAwaitingConfirmation } from './release-gate.ts';
import {
  type BackgroundRun,
  currentStep,
  isAwaitingAdmission,
  isHalted,
  isPastSteps,
  type RolloutState,
  skipsSteps,
} from './state.ts';
import { closeEntry, ensureEntry } from './step-log.ts';
import { changesCanary } from './step-parts.ts';
import type { BackgroundHook, CommandInput, RolloutView, Step, StepLogEntry } from './types.ts';

type Outcome = NonNullable<StepLogEntry['outcome']>;

const RUN_ENTRY = 'background hook';
const PAUSE_ENTRY = 'pause after the failed background hook';

/** Such an entry has the index of the step at which it began, but is no part of that step. */
export const isBackgroundEntry = ({ what }: StepLogEntry): boolean =>
  what.startsWith(RUN_ENTRY) || what === PAUSE_ENTRY;

/** A failed background hook or a crash stops every update, unlike the failed hook of a step, whose allowance stays. */
export const isHaltedByFailure = (view: Pick<RolloutView, 'backgroundHook' | 'hasCrashed'> | undefined): boolean =>
  isPausedByBackgroundHook(view) || view?.hasCrashed === true;

export const isPausedByBackgroundHook = (view: Pick<RolloutView, 'backgroundHook'> | undefined): boolean =>
  view?.backgroundHook?.status === 'failed';

/** A return to an earlier revision runs none: the errors that it is meant to end would stop it. */
export const backgroundHookOf = (state: RolloutState): BackgroundHook | undefined =>
  skipsSteps(state) || state.fromRevision === state.toRevision ? undefined : state.safeguards?.backgroundHook;

function runEntry({ safeguards }: RolloutState, { attempt }: BackgroundRun): string {
  const name = `${RUN_ENTRY} ${safeguards?.backgroundHook?.templateName}`;
  return attempt === 1 ? name : `${name}, attempt ${attempt}`;
}

/** Whether the rollout may not complete yet, and a command can end the hook. */
export const isBackgroundHookOpen = (state: RolloutState): boolean =>
  backgroundHookOf(state) !== undefined && state.background?.status !== 'ended';

const startsCanary = ({ partition = ALL_OLD, weight = 0, ...rest }: Step): boolean =>
  partition !== ALL_OLD || weight > 0 || changesCanary(rest);

/** Whether the HookRun has to be created now. */
export function isBackgroundRunDue(state: RolloutState): boolean {
  const { background, steps, stepIndex } = state;
  const hook = backgroundHookOf(state);
  if (hook === undefined || background?.status !== 'pending' || background.call || state.aborted) return false;
  if (isAwaitingAdmission(state)) return false;
  if (currentStep(state) === undefined) return true;
  const fromStep = hook.fromStep ?? steps.findIndex(startsCanary);
  return fromStep >= 0 && (stepIndex > fromStep || (stepIndex === fromStep && state.part !== 'partition'));
}

/** Only the background hook keeps the rollout from completing. */
export const isReadyToComplete = (state: RolloutState): boolean =>
  isPastSteps(state) && state.reached?.partition === 0 && !isHalted(state) && !isAwaitingConfirmation(state);

/** The `finished` signal can be late or lost, so the HookRun is also read at each step. */
export function isBackgroundCheckDue(state: RolloutState): boolean {
  const { background } = state;
  if (background?.status !== 'running' || background.call) return false;
  return background.checkedStep !== state.stepIndex;
}

/** Adds the first attempt, and keeps the step log entry of the current one open across edits of the steps. */
export function syncBackgroundHook(state: RolloutState, nowMs: number): void {
  if (backgroundHookOf(state) === undefined || state.closed) return;
  state.background ??= { attempt: 1, status: 'pending' };
  if (state.background.status === 'running') ensureEntry(state, runEntry(state, state.background), nowMs);
  if (state.background.failure && backgroundHookOf(state)?.onFailure !== 'abort')
    ensureEntry(state, PAUSE_ENTRY, nowMs);
}

/** Ignores phases that are not terminal. */
export function recordBackgroundResult(state: RolloutState, result: Partial<Finished>, nowMs: number): void {
  const { background } = state;
  const { phase, message } = result;
  if (background?.status !== 'running' || phase === undefined) return;
  const failure = describeHookFailure(background.hookRun, phase, message);
  if (failure !== undefined || phase === 'Successful') noteBackgroundResult(state, result);
  if (failure !== undefined) failBackgroundHook(state, background, failure, nowMs);
  if (phase !== 'Successful') return;
  ensureEntry(state, runEntry(state, background), nowMs);
  closeEntry(state, runEntry(state, background), 'done', nowMs);
  state.background = { attempt: background.attempt, status: 'ended' };
}

export const noteBackgroundResult = (state: RolloutState, result: Partial<Finished>): void =>
  noteHookResult(state, 'background', state.safeguards?.backgroundHook?.templateName, result);

/** The HookRun could not be created or did not succeed. */
export function failBackgroundHook(state: RolloutState, run: BackgroundRun, cause: string, nowMs: number): void {
  const reason = cause.slice(0, 500);
  ensureEntry(state, runEntry(state, run), nowMs);
  closeEntry(state, runEntry(state, run), 'failed', nowMs, { reason });
  const message = `background hook ${state.safeguards?.backgroundHook?.templateName} failed: ${reason}`;
  const { attempt, hookRun } = run;
  state.background = { attempt, status: 'failed', ...(hookRun && { hookRun }), failure: { message, atMs: nowMs } };
}

/** Continues without the hook. Terminates its HookRun if that is running, and clears a failure. */
export function endBackgroundHook(state: RolloutState, outcome: Outcome, nowMs: number, by: CommandInput = {}): void {
  const { background } = state;
  if (background === undefined) return;
  if (background.status === 'running' && background.hookRun) state.unwantedHookRuns.push(background.hookRun);
  closeEntry(state, runEntry(state, background), outcome, nowMs, by);
  closeEntry(state, PAUSE_ENTRY, outcome, nowMs, by);
  state.background = { attempt: background.attempt, status: 'ended' };
}

/** Prepares the next attempt. A number that may have had a HookRun is not reused, because it is part of the name. */
export function resetBackgroundHook(state: RolloutState, outcome: Outcome, nowMs: number, by: CommandInput = {}): void {
  const { background } = state;
  if (background === undefined || (background.status === 'pending' && !background.call)) return;
  endBackgroundHook(state, outcome, nowMs, by);
  state.background = { attempt: background.attempt + 1, status: 'pending' };
}
