/** Leaves the steps early, on abort or promote. Mutates the draft. */

import { quote } from '../audit/text.ts';
import { endBackgroundHook } from './background-hook.ts';
import { dropHook } from './hook-step.ts';
import { addNote, noteNewPods } from './notes.ts';
import { abortsAtDeadline } from './progress-deadline.ts';
import type { RolloutState } from './state.ts';
import { closeAllEntries, openEntry } from './step-log.ts';
import type { CommandInput, Safeguards } from './types.ts';

export const WORLDS_ENTRY = 'pause instead of an abort';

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
  const isWithheld = because !== undefined && draft.safeguards?.keepsWorlds !== undefined;
  if (because !== undefined)
    addNote(
      draft,
      `${isWithheld ? 'stopped' : 'aborted'} by ${quote(message.by ?? '')}, because ${quote(because, 280)}`,
    );
  leaveSteps(draft, 'aborted', message, nowMs);
  draft.aborted = { atMs: nowMs, ...(because === undefined ? {} : { because }) };
  openEntry(draft, isWithheld ? WORLDS_ENTRY : `back to ${draft.fromRevision}`, nowMs, message);
}

/** Call after the safeguards have changed. `before` is their earlier `keepsWorlds`. */
export function followWorlds(draft: RolloutState, before: Safeguards['keepsWorlds'], nowMs: number): void {
  const now = draft.safeguards?.keepsWorlds;
  const reason = draft.aborted?.because;
  if (reason === undefined) return;
  if (now?.names !== undefined && now.names !== before?.names)
    addNote(draft, `paused and not aborted, to keep ${draft.fromRevision} from starting on ${quote(now.names, 280)}`);
  if ((now === undefined) === (before === undefined)) return;
  if (now === undefined) addNote(draft, 'aborted, because no world has to be kept');
  closeAllEntries(draft, 'superseded', nowMs);
  openEntry(draft, now ? WORLDS_ENTRY : `back to ${draft.fromRevision}`, nowMs, { reason });
}

/** Does nothing unless `progressDeadlineAbort` applies. */
export function abortAtDeadline(draft: RolloutState, nowMs: number): void {
  if (!abortsAtDeadline(draft)) return;
  const because = 'its pods made no progress within progressDeadlineSeconds';
  abortRollout(draft, { by: 'progressDeadlineAbort', reason: because }, nowMs, because);
}
