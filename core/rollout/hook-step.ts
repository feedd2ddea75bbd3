/** Tracks the hook of a canary step, with one HookRun per attempt. Mutates the state. */
import { truncateText } from '../util/truncate.ts';
import { needsCanary, resetReached } from './allowance.ts';
import type { Finished } from './messages.ts';
import { noteHookResult } from './notes.ts';
import type { RolloutState, StepHook } from './state.ts';
import { closeEntry, openEntry } from './step-log.ts';

/** All terminal phases except Successful. */
const FAILED_PHASES: ReadonlySet<string> = new Set([
  'Failed',
  'Error',
  'Inconclusive',
  'Terminated',
  'Skipped',
  'Gone',
]);

/** Leaves room for the HookRun's name in a stored message. */
const MAX_CAUSE_LENGTH = 380;

/** Name of a hook attempt in the step log. */
export function hookEntry(state: RolloutState, attempt: number): string {
  const name = state.steps[state.stepIndex]?.hook?.templateName ?? '';
  return attempt === 1 ? `hook ${name}` : `hook ${name}, attempt ${attempt}`;
}

/** Whether the HookRun is held back until the canary pods are available. It would judge the old pods alone. */
export const isHookWaitingForPods = (state: RolloutState): boolean =>
  state.hook?.status === 'wanted' && state.reached === undefined && needsCanary(state);

/** Requests a HookRun for the current step. Attempt numbers are never reused, because they are part of its name. */
export function requestHookRun(state: RolloutState, nowMs: number): StepHook {
  const attempt = (state.hookAttempts[state.stepIndex] ?? 0) + 1;
  state.hookAttempts[state.stepIndex] = attempt;
  state.hook = { attempt, status: 'wanted' };
  openEntry(state, hookEntry(state, attempt), nowMs);
  // The workload does not take `reached` back, so an earlier one says nothing about pods that were lost since.
  if (needsCanary(state) && state.reached?.atMs !== nowMs) resetReached(state, nowMs);
  return state.hook;
}

/** Stops waiting for the current hook, and terminates its HookRun if that is running. */
export function dropHook(state: RolloutState): void {
  const { hook } = state;
  if (hook?.status === 'running' && hook.hookRun) state.unwantedHookRuns.push(hook.hookRun);
  delete state.hook;
}

/** Ignores phases that are not terminal. */
export function recordHookResult(state: RolloutState, result: Partial<Finished>, nowMs: number): void {
  const { hook } = state;
  const { phase = '', message } = result;
  if (!hook || hook.status === 'successful' || hook.status === 'failed') return;
  if (phase === 'Successful') {
    hook.status = 'successful';
    noteResult(state, result);
    closeEntry(state, hookEntry(state, hook.attempt), 'done', nowMs);
    return;
  }
  const failure = describeHookFailure(hook.hookRun, phase, message);
  if (failure !== undefined) failHook(state, result, failure, nowMs);
}

const noteResult = (state: RolloutState, result: Partial<Finished>): void =>
  noteHookResult(state, `step ${state.stepIndex}`, state.steps[state.stepIndex]?.hook?.templateName, result);

/** Starts with the cause, which the long name of a HookRun would push out of sight. Undefined unless the phase is a failure. */
export function describeHookFailure(hookRun: string | undefined, phase: string, message?: string): string | undefined {
  if (!FAILED_PHASES.has(phase)) return undefined;
  const run = hookRun === undefined ? 'the HookRun' : `HookRun ${hookRun}`;
  if (phase === 'Gone') return `${run} was deleted before it finished`;
  if (!message) return `${run} is ${phase}`;
  return `${truncateText(message.replace(/\.$/, ''), MAX_CAUSE_LENGTH)} (${run} is ${phase})`;
}

/** The HookRun could not be created or did not succeed. */
export function failHook(state: RolloutState, result: Partial<Finished>, message: string, nowMs: number): void {
  if (!state.hook) return;
  noteResult(state, result);
  state.hook.status = 'failed';
  state.hook.message = message.slice(0, 500);
  closeEntry(state, hookEntry(state, state.hook.attempt), 'failed', nowMs, { reason: state.hook.message });
}
