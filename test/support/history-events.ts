/** Builds a workflow's history from a line of text. */
import { msToTs } from '@temporalio/common';
import type { HistoryEvent } from '../../workers/rebuild/history.ts';

const TASK_EVENTS: Record<string, HistoryEvent> = {
  started: { workflowTaskStartedEventAttributes: {} },
  completed: { workflowTaskCompletedEventAttributes: {} },
  failed: { workflowTaskFailedEventAttributes: {} },
  timedOut: { workflowTaskTimedOutEventAttributes: {} },
};

/** `history` lists `<task event or signal>[@<milliseconds>]`, oldest first. */
export const listNewestFirst = (history: string): HistoryEvent[] =>
  history
    .split(' ')
    .map((text, index) => {
      const [name = '', atMs = 0] = text.split('@');
      const attributes = TASK_EVENTS[name] ?? { workflowExecutionSignaledEventAttributes: { signalName: name } };
      return { eventId: (index + 1) as never, eventTime: msToTs(Number(atMs)), ...attributes };
    })
    .toReversed();
