/** Reducers for the activities that create and read the background hook's HookRun. Each returns a new state. */

import { advance } from './advance.ts';
import { failBackgroundHook, noteBackgroundResult, recordBackgroundResult } from './background-hook.ts';
import type { Finished } from './messages.ts';
import { copyState, type RolloutState } from './state.ts';

type RunStatus = Partial<Finished>;

export function applyBackgroundCall(state: RolloutState, call: 'create' | 'check'): RolloutState {
  const draft = copyState(state);
  if (draft.background) draft.background.call = call;
  if (draft.background && call === 'check') draft.background.checkedStep = draft.stepIndex;
  draft.callsInFlight += 1;
  return draft;
}

/** A HookRun that is no longer wanted is terminated. The first check finds a result that arrived before the name. */
export function applyBackgroundRun(
  state: RolloutState,
  attempt: number,
  result: ({ hookRun: string } & RunStatus) | { blocked: string; message: string },
  nowMs: number,
): RolloutState {
  const draft = copyState(state);
  draft.callsInFlight -= 1;
  const { background } = draft;
  const isWanted = background?.call === 'create' && background.attempt === attempt;
  if ('blocked' in result) {
    if (isWanted) noteBackgroundResult(draft, { phase: 'Error', ...result });
    if (isWanted) failBackgroundHook(draft, background, result.message, nowMs);
  } else if (isWanted) {
    draft.background = { attempt, status: 'running', hookRun: result.hookRun };
    recordBackgroundResult(draft, result, nowMs);
  } else {
    draft.unwantedHookRuns.push(result.hookRun);
  }
  advance(draft, nowMs);
  return draft;
}

export function applyBackgroundCheck(
  state: RolloutState,
  { hookRun }: { hookRun: string },
  status: RunStatus,
  nowMs: number,
): RolloutState {
  const draft = copyState(state);
  draft.callsInFlight -= 1;
  if (draft.background?.hookRun === hookRun) {
    delete draft.background.call;
    recordBackgroundResult(draft, status, nowMs);
  }
  advance(draft, nowMs);
  return draft;
}
