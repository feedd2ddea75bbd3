/**
 * A note is one sentence in a workflow's history (docs/adr/0053). It is the summary of a timer, because the UI's timeline
 * shows that whole, and without a worker. The timer is sent with the workflow task, so it needs no call of its own.
 */
import { CancellationScope, sleep } from '@temporalio/workflow';
import { NOTE_TIMER_MS, toSummary } from '../../core/audit/text.ts';

/** A replay does not compare the text, so that may change, but the number of notes may not. */
export function writeNote(text: string): void {
  void CancellationScope.nonCancellable(() => sleep(NOTE_TIMER_MS, { summary: toSummary(text) }));
}
