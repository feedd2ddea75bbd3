/**
 * A note is one sentence in a workflow's history (docs/adr/0053). It is the summary of a timer, because the UI's timeline
 * shows that whole, and without a worker. The timer is sent with the workflow task, so it needs no call of its own.
 */
import { CancellationScope, deprecatePatch, sleep } from '@temporalio/workflow';
import { NOTES_PATCH } from '../../core/audit/old-formats.ts';
import { NOTE_TIMER_MS, toSummary } from '../../core/audit/text.ts';

/**
 * Adds the marker that `holdfast audit` takes as the start of a run's notes. Only the first call counts. Recorded histories
 * have the marker at these calls, so none may move. Never call it in a query or an update's validator.
 */
export const markNotes = (): void => deprecatePatch(NOTES_PATCH);

/** A replay does not compare the text, so that may change, but the number of notes may not. */
export function writeNote(text: string): void {
  void CancellationScope.nonCancellable(() => sleep(NOTE_TIMER_MS, { summary: toSummary(text) }));
}
