/**
 * Builds Event objects. Uses core `v1`, because `events.k8s.io/v1` rejects the timestamps that `kubectl describe` sorts
 * by.
 */
import type { KubernetesObject } from '../crds/kubernetes.ts';

interface ObjectReference {
  apiVersion: string;
  kind: string;
  name: string;
  namespace?: string;
  uid?: string;
}

export interface EventNote {
  regarding: ObjectReference;
  related?: ObjectReference;
  type: 'Normal' | 'Warning';
  /** One CamelCase word, at most 128 characters. */
  reason: string;
  /** The action taken or attempted, as one CamelCase word. */
  action: string;
  /** The event message. Truncated to 1 KiB. */
  note: string;
  /** What programs need to know of the message. */
  annotations?: Record<string, string>;
}

/** The event source. `controller` is a qualified name, and `instance` identifies the process. */
export interface EventReporter {
  controller: string;
  instance: string;
}

/** The Event fields that callers read. */
export interface KubernetesEvent extends KubernetesObject, EventTimes {
  eventTime: string;
  firstTimestamp: string;
  message: string;
}

/** The fields that are patched when an event repeats. */
export interface EventTimes {
  lastTimestamp: string;
  series?: { count: number; lastObservedTime: string };
}

/** The `reportingComponent` of the controller's events. */
export const EVENT_SOURCE = 'holdfast';

const MAX_NOTE_BYTES = 1024;
const MAX_FIELD_LENGTH = 128;
const MAX_NAME_LENGTH = 200;

export function referenceTo(object: KubernetesObject & { apiVersion: string; kind: string }): ObjectReference {
  const { name, namespace, uid } = object.metadata;
  return { apiVersion: object.apiVersion, kind: object.kind, name, namespace, uid };
}

/** Events with the same key belong to one series. */
export function getEventKey({ regarding, type, reason, action, note, annotations }: EventNote): string {
  const { kind, namespace, name, uid } = regarding;
  return JSON.stringify([kind, namespace, name, uid, type, reason, action, note, annotations]);
}

/** `suffix` makes the name unique. A retried create must use the same suffix. */
export function buildEventObject(
  note: EventNote,
  reporter: EventReporter,
  suffix: string,
  { at, ...times }: EventTimes & { at: Date },
): KubernetesEvent {
  const body = {
    apiVersion: 'v1',
    kind: 'Event',
    metadata: {
      name: `${note.regarding.name.slice(0, MAX_NAME_LENGTH)}.${suffix}`,
      // Events for cluster-scoped objects go in the `default` namespace.
      namespace: note.regarding.namespace ?? 'default',
      annotations: note.annotations,
    },
    eventTime: microTime(at),
    firstTimestamp: secondTime(at),
    ...times,
    source: { component: reporter.controller },
    reportingComponent: reporter.controller,
    reportingInstance: reporter.instance.slice(0, MAX_FIELD_LENGTH),
    involvedObject: note.regarding,
    related: note.related,
    type: note.type,
    reason: note.reason.slice(0, MAX_FIELD_LENGTH),
    action: note.action.slice(0, MAX_FIELD_LENGTH),
    message: truncateUtf8(note.note, MAX_NOTE_BYTES),
  };
  return body;
}

/** Builds the fields for an event that occurred `count` times, most recently at `at`. */
export function eventTimes(count: number, at: Date): EventTimes {
  const lastTimestamp = secondTime(at);
  return count < 2 ? { lastTimestamp } : { lastTimestamp, series: { count, lastObservedTime: microTime(at) } };
}

/**
 * Makes event names sort by time, because kubectl keeps name order within one second. `order` separates events within a
 * millisecond, and `random` separates processes.
 */
export function eventSuffix(at: Date, order: number, random: string): string {
  const hex = (value: number, digits: number) => value.toString(16).padStart(digits, '0').slice(-digits);
  return `${hex(at.getTime(), 11)}${hex(order, 4)}${random}`;
}

/** Formats a `metav1.Time`, which has one-second precision. */
const secondTime = (at: Date): string => at.toISOString().replace(/\.\d+Z$/, 'Z');

/** Formats a `metav1.MicroTime`. The API server requires six fractional digits. */
export function microTime(at: Date): string {
  return at.toISOString().replace('Z', '000Z');
}

/** Truncates to at most `limit` bytes of UTF-8 without splitting a character. */
export function truncateUtf8(text: string, limit: number): string {
  if (Buffer.byteLength(text) <= limit) return text;
  const ellipsis = '…';
  const room = limit - Buffer.byteLength(ellipsis);
  let kept = '';
  let used = 0;
  for (const character of text) {
    used += Buffer.byteLength(character);
    if (used > room) break;
    kept += character;
  }
  return kept + ellipsis;
}
