/** Extracts the parts of a workflow history that users see in the Temporal UI. */
import type { WorkflowHandle } from '@temporalio/client';

type History = Awaited<ReturnType<WorkflowHandle['fetchHistory']>>;

export const countHistoryEvents = ({ events }: History): number => events?.length ?? 0;

/** Summaries of the timers, in the order in which they were started. */
export function timerSummaries({ events }: History): string[] {
  const timers = (events ?? []).filter((event) => event.timerStartedEventAttributes);
  return timers.map(({ userMetadata }) =>
    JSON.parse(Buffer.from(userMetadata?.summary?.data ?? []).toString() || '""'),
  );
}

/** Names of the accepted updates. Rejected updates are not recorded in history. */
export function acceptedUpdates({ events }: History): string[] {
  const accepted = (events ?? []).flatMap((event) => event.workflowExecutionUpdateAcceptedEventAttributes ?? []);
  return accepted.map(({ acceptedRequest }) => acceptedRequest?.input?.name ?? '');
}

/** Names of the signals sent to other workflows as workflow commands. */
export function signalsSent({ events }: History): string[] {
  const sent = (events ?? []).flatMap((event) => event.signalExternalWorkflowExecutionInitiatedEventAttributes ?? []);
  return sent.map(({ signalName }) => signalName ?? '');
}
