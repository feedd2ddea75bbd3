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

/** A note's timer can take a second to fire, and then adds events to a run that looked idle. */
export async function hasPendingNote(handle: Pick<WorkflowHandle, 'fetchHistory'>): Promise<boolean> {
  const events = (await handle.fetchHistory()).events ?? [];
  const fired = new Set(events.map((event) => event.timerFiredEventAttributes?.timerId));
  return events.some(
    ({ timerStartedEventAttributes: timer }) =>
      timer && tsToMs(timer.startToFireTimeout) === NOTE_TIMER_MS && !fired.has(timer.timerId),
  );
}
