/** Says in words what a single event of a history records. */

import type { Fact } from '../../core/audit/entry.ts';
import { NOTE_TIMER_MS, quote } from '../../core/audit/text.ts';
import { type Fields, fieldsOf, isFields } from '../../core/util/plain-json.ts';
import { printable } from '../../core/util/printable.ts';
import { UNSUCCESSFUL } from '../../core/util/run-result.ts';
import { truncateText } from '../../core/util/truncate.ts';
import { toMs } from './position.ts';
import type { HistoryEvent } from './types.ts';

type Payload = NonNullable<HistoryEvent['userMetadata']>['summary'];

const FIELD_NAME = /^[a-z][a-zA-Z0-9]{0,63}$/;
const MAX_FIELDS = 32;
const MAX_FIELD_LENGTH = 1024;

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

const readDetails = ({ userMetadata }: HistoryEvent): string[] =>
  decodeText(userMetadata?.details)
    .split('\n')
    .map((line) => line.replace(/^\s*- /, '').trim())
    .filter(Boolean);

export const readInput = (event: HistoryEvent): Fields =>
  fieldsOf(decode(event.workflowExecutionStartedEventAttributes?.input?.payloads?.[0]));

export function describeStart(event: HistoryEvent): Fact {
  const summary = decodeText(event.userMetadata?.summary);
  return { type: 'Start', message: summary ? `started: ${summary}` : 'started', details: readDetails(event) };
}

/** For the start of an `auditRecord`. Any client can start one, so only a bounded number of plain values is kept. */
export function describeRecord(event: HistoryEvent): Fact {
  const fact = { message: decodeText(event.userMetadata?.summary), details: readDetails(event) };
  const { stop } = readInput(event);
  if (!isFields(stop)) return { type: 'Command', ...fact };
  const fields = Object.entries(stop).flatMap(([key, value]): [string, string | number | boolean][] => {
    if (!FIELD_NAME.test(key)) return [];
    if (typeof value === 'string') return [[key, printable(truncateText(value, MAX_FIELD_LENGTH))]];
    return typeof value === 'number' || typeof value === 'boolean' ? [[key, value]] : [];
  });
  return { type: 'Stop', ...fact, stop: Object.fromEntries(fields.slice(0, MAX_FIELDS)) };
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
