/** The part of a Notifier's status that the leader writes. The attempts are written by their activities. */
import type { Notifier, NotifierStatus } from '../../crds/notifier.ts';
import type { Cause } from '../cause.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { stampConditions } from '../util/conditions.ts';
import { formatStatusMessage } from '../util/status-message.ts';
import { formatRfc3339, parseTimestampMs } from '../util/timestamps.ts';

/** An event can be written well after its time, by a replica that had to retry or whose clock is behind. */
const LATE_EVENT_MS = 120_000;

interface Observation {
  problem: Cause | undefined;
  /** The time of the namespace's newest occurrence, if all of them have been handled. */
  newestHandledAtMs: number | undefined;
  nowMs: number;
}

/** Returns the fields to patch, or undefined if they are up to date. */
export function planStatus(notifier: Notifier, observation: Observation): NotifierStatus | undefined {
  const { problem, newestHandledAtMs = 0, nowMs } = observation;
  const { metadata, spec, status: { observedGeneration, conditions, handledUntil } = {} } = notifier;
  const { reason = 'Configured', message = `Messages go to the URL in Secret ${spec.secretName}` } = problem ?? {};
  const ready = { type: 'Ready', status: problem ? 'False' : 'True', reason } as const;
  const [storedMs, untilMs] = [parseTimestampMs(handledUntil ?? metadata.creationTimestamp), nowMs - LATE_EVENT_MS];
  // It advances only to get past an occurrence, so that a quiet namespace causes no writes.
  const isBehind = storedMs <= newestHandledAtMs && storedMs < untilMs;
  const next = {
    observedGeneration: metadata.generation,
    conditions: stampConditions(notifier, [{ ...ready, message: formatStatusMessage(message) }], nowMs),
    handledUntil: isBehind ? formatRfc3339(untilMs) : handledUntil,
  };
  return canonicalJson(next) === canonicalJson({ observedGeneration, conditions, handledUntil }) ? undefined : next;
}
