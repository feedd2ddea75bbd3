/** Reads the notes of a run. */
import type { WorkflowHandle } from '@temporalio/client';
import { tsToMs } from '@temporalio/common';
import { NOTE_TIMER_MS } from '../../core/audit/text.ts';

export async function readNotes(handle: Pick<WorkflowHandle, 'fetchHistory'>): Promise<string[]> {
  const { events } = await handle.fetchHistory();
  return (events ?? []).flatMap(({ timerStartedEventAttributes: timer, userMetadata }) => {
    const summary = userMetadata?.summary?.data;
    const isNote = summary && timer && tsToMs(timer.startToFireTimeout) === NOTE_TIMER_MS;
    return isNote ? (JSON.parse(Buffer.from(summary).toString()) as string) : [];
  });
}
