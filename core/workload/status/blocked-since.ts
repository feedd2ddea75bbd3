/** Tracks when each blocker started, so that conditions show how long a workload has been waiting. */
import type { Condition } from '../../../crds/kubernetes.ts';
import { formatRfc3339, parseTimestampMs } from '../../util/timestamps.ts';
import type { Blocker } from '../plan/types.ts';
import { MAX_STATUS_MESSAGE_BYTES, truncateToBytes, utf8ByteLength } from './message.ts';

/** When each blocker reason was first observed, in epoch milliseconds. */
export type FirstSeenTimes = Readonly<Partial<Record<string, number>>>;

/**
 * Tracks the first-seen time of each blocker until it clears. Skips blockers that already have a `sinceMs` from a pod
 * or a HookRun.
 */
export function updateFirstSeenTimes(
  blockers: readonly Blocker[],
  previous: FirstSeenTimes = {},
  nowMs: number,
): FirstSeenTimes {
  const undated = blockers.filter(({ sinceMs = 0 }) => !(sinceMs > 0));
  return Object.fromEntries(undated.map(({ reason }) => [reason, previous[reason] ?? nowMs]));
}

/** Fills in a missing `sinceMs` with the first-seen time, or with `nowMs` for a new blocker. */
export const withFirstSeenTime = <B extends Blocker>(blocker: B, firstSeen: FirstSeenTimes, nowMs: number): B => ({
  ...blocker,
  sinceMs: blocker.sinceMs || (firstSeen[blocker.reason] ?? nowMs),
});

/**
 * Appends the pod name and the start time, if known and not already in the message. A long message is truncated to make
 * room. Keep the suffix format: `parseFirstSeenTimes` reads it from conditions that earlier releases stored.
 */
export function formatBlockedSince({
  message,
  pod,
  sinceMs = 0,
}: Pick<Blocker, 'message' | 'pod' | 'sinceMs'>): string {
  if (!(sinceMs > 0) || / since \d/.test(message)) return message;
  const podPrefix = pod === undefined || pod === '' || message.includes(pod) ? '' : `pod ${pod}, `;
  const since = ` (${podPrefix}since ${formatRfc3339(sinceMs)}).`;
  return truncateToBytes(message.replace(/\.$/, ''), MAX_STATUS_MESSAGE_BYTES - utf8ByteLength(since)) + since;
}

const SINCE_SUFFIX = /\((?:pod \S+, )?since (\d{4}-\d\d-\d\dT[\d:]+Z)\)\.$/;

/** Recovers first-seen times from condition messages, the only place in the object that stores them. */
export function parseFirstSeenTimes(conditions: readonly Condition[] = []): FirstSeenTimes {
  const entries = conditions.map(
    ({ reason = '', message = '' }) => [reason, parseTimestampMs(SINCE_SUFFIX.exec(message)?.[1])] as const,
  );
  return Object.fromEntries(entries.filter(([, sinceMs]) => sinceMs > 0));
}
