/** Says in words what a single event of a history records. */

import { NOTE_TIMER_MS, quote } from '../../../core/audit/text.ts';
import { fieldsOf } from '../../../core/util/plain-json.ts';
import { UNSUCCESSFUL } from '../../../core/util/run-result.ts';
import { toMs } from './position.ts';
import type { Fact, HistoryEvent } from './types.ts';

type Payload = NonNullable<HistoryEvent['userMetadata']>['summary'];

/** Undefined unless it is JSON. Any client may have sent it. */
export function decode(payload: Payload): unknown {
  try {
    return JSON.parse(new TextDecoder().decode(payload?.data ?? undefined));
  } catch {
    return undefined;
  }
}

function decodeText(payload: Payload): string {
  const value = decode(payload);
  return typeof value === 'string' ? value : '';
}

export const describeClient = (identity: string | null | undefined): string =>
  identity ? `client ${quote(identity)}` : 'an unnamed client';

const because = (reason: unknown): string => (typeof reason === 'string' && reason ? `: ${quote(reason)}` : '');

export function describeStart({ userMetadata }: HistoryEvent): Fact {
  const summary = decodeText(userMetadata?.summary);
  const details = decodeText(userMetadata?.details)
    .split('\n')
    .map((line) => line.replace(/^\s*- /, '').trim())
    .filter(Boolean);
  return { type: 'Start', message: summary ? `started: ${summary}` : 'started', details };
}

/** Undefined unless the event closes a run with its result, as a success or not. */
export function findResult(event: HistoryEvent): { payload: Payload } | undefined {
  const completed = event.workflowExecutionCompletedEventAttributes;
  if (completed) return { payload: completed.result?.payloads?.[0] };
  const failure = event.workflowExecutionFailedEventAttributes?.failure?.applicationFailureInfo;
  return failure?.type === UNSUCCESSFUL ? { payload: failure.details?.payloads?.[0] } : undefined;
}

/** For a run without notes. A rollout returns an outcome, and the other workflows a phase or nothing. */
export function describeResult(payload: Payload): Fact {
  const { outcome, phase, reason, message } = fieldsOf(decode(payload));
  const result = outcome ?? phase;
  return {
    type: 'End',
    message: `ended${typeof result === 'string' ? ` as ${result}` : ''}${because(message ?? reason)}`,
  };
}

export function describeReset({ workflowTaskFailedEventAttributes: reset }: HistoryEvent): Fact {
  // Temporal records its own identity here. Its CLI puts the user's name in the reason.
  return { type: 'Reset', message: `reset from run ${reset?.baseRunId}${because(reset?.failure?.message)}` };
}

/** The facts that do not depend on earlier events. */
export function describeEvent(event: HistoryEvent): Fact | undefined {
  const timer = event.timerStartedEventAttributes;
  if (timer) {
    const message = decodeText(event.userMetadata?.summary);
    return message && toMs(timer.startToFireTimeout) === NOTE_TIMER_MS ? { type: 'Note', message } : undefined;
  }
  const cancel = event.workflowExecutionCancelRequestedEventAttributes;
  if (cancel) return byClient('Cancel', 'cancel requested', cancel.identity, cancel.cause);
  const terminate = event.workflowExecutionTerminatedEventAttributes;
  if (terminate) return byClient('Terminate', 'run terminated', terminate.identity, terminate.reason);
  const failed = event.workflowExecutionFailedEventAttributes;
  if (failed && !findResult(event))
    return { type: 'Failure', message: `run failed${because(failed.failure?.message)}` };
  if (event.workflowExecutionTimedOutEventAttributes) return { type: 'Failure', message: 'run timed out' };
  return event.workflowExecutionCanceledEventAttributes ? { type: 'End', message: 'run canceled' } : undefined;
}

const byClient = (type: Fact['type'], what: string, identity: string | null | undefined, reason: unknown): Fact => ({
  type,
  message: `${what} by ${describeClient(identity)}${because(reason)}`,
  client: identity || undefined,
});
