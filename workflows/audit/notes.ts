/**
 * A note is one sentence in a workflow's history (docs/adr/0053). It is the summary of a timer, because the UI's timeline
 * shows that whole, and without a worker. The timer is sent with the workflow task, so it needs no call of its own.
 */
import { CancellationScope, patched, sleep } from '@temporalio/workflow';
import { NOTE_TIMER_MS, NOTES_PATCH, toSummary } from '../../core/audit/text.ts';

/**
 * False while replaying what 0.5.0 or an earlier release did, so a run that is open at the upgrade has notes from then on.
 * The first call that returns true adds a marker to the history. Never call it in a query or an update's validator.
 */
export const takesNotes = (): boolean => patched(NOTES_PATCH);

/** Call it only if `takesNotes`. A replay does not compare the text, so that may change, but the number of notes may not. */
export function writeNote(text: string): void {
  void CancellationScope.nonCancellable(() => sleep(NOTE_TIMER_MS, { summary: toSummary(text) }));
}
