/** Reads the notes of a run. */
import type { WorkflowHandle } from '@temporalio/client';
import { tsToMs } from '@temporalio/common';
import { NOTE_TIMER_MS } from '../../../core/audit/text.ts';

export async function readNotes(handle: Pick<WorkflowHandle, 'fetchHistory'>): Promise<string[]> {
  return ((await handle.fetchHistory()).events ?? []).flatMap(
    ({ timerStartedEventAttributes: timer, userMetadata }) => {
      const summary = userMetadata?.summary?.data;
      return summary && timer && tsToMs(timer.startToFireTimeout) === NOTE_TIMER_MS
        ? JSON.parse(Buffer.from(summary).toString())
        : [];
    },
  );
}
