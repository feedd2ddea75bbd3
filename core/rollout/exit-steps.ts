/** Leaves the steps early, on abort or promote. Mutates the draft. */

import { quote } from '../audit/text.ts';
import { endBackgroundHook } from './background-hook.ts';
import { dropHook } from './hook-step.ts';
import { addNote, noteNewPods } from './notes.ts';
import { abortsAtDeadline } from './progress-deadline.ts';
import type { RolloutState } from './state.ts';
import { closeAllEntries, openEntry } from './step-log.ts';
import type { CommandInput } from './types.ts';

/** Ends the hooks and pauses. */
export function leaveSteps(
  draft: RolloutState,
  outcome: 'aborted' | 'promoted',
  message: CommandInput,
  nowMs: number,
): void {
  noteNewPods(draft);
  closeAllEntries(draft, outcome, nowMs, message);
  dropHook(draft);
  endBackgroundHook(draft, outcome, nowMs);
  delete draft.crash;
  delete draft.hold;
  delete draft.pause;
}

/** `because` is set if a failed hook or the progress deadline, not a user, aborts the rollout. */
export function abortRollout(draft: RolloutState, message: CommandInput, nowMs: number, because?: string): void {
  if (because !== undefined) addNote(draft, `aborted by ${quote(message.by ?? '')}, because ${quote(because, 280)}`);
  leaveSteps(draft, 'aborted', message, nowMs);
  draft.aborted = { atMs: nowMs, ...(because === undefined ? {} : { because }) };
  openEntry(draft, `back to ${draft.fromRevision}`, nowMs, message);
}

/** Does nothing unless `progressDeadlineAbort` applies. */
export function abortAtDeadline(draft: RolloutState, nowMs: number): void {
  if (!abortsAtDeadline(draft)) return;
  const because = 'its pods made no progress within progressDeadlineSeconds';
  abortRollout(draft, { by: 'progressDeadlineAbort', reason: because }, nowMs, because);
}
