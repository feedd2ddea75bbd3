/** Leaves the steps early, on abort or promote. Mutates the draft. */
import { dropHook } from './hook-step.ts';
import type { RolloutState } from './state.ts';
import { closeAllEntries, openEntry } from './step-log.ts';
import type { CommandInput } from './types.ts';

/** Ends the current step's hook and pauses. */
export function leaveSteps(
  draft: RolloutState,
  outcome: 'aborted' | 'promoted',
  message: CommandInput,
  nowMs: number,
): void {
  closeAllEntries(draft, outcome, nowMs, message);
  dropHook(draft);
  delete draft.hold;
  delete draft.pause;
}

/** `because` is set if a failed hook, not a user, aborts the rollout. */
export function abortRollout(draft: RolloutState, message: CommandInput, nowMs: number, because?: string): void {
  leaveSteps(draft, 'aborted', message, nowMs);
  draft.aborted = { atMs: nowMs, ...(because === undefined ? {} : { because }) };
  openEntry(draft, `back to ${draft.fromRevision}`, nowMs, message);
}
