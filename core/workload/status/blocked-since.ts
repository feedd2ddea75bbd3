/** Tracks when each blocker started, so that conditions show how long a workload has been waiting. */

import type { StatusWait } from '../../../crds/waiting.ts';
import { MAX_STATUS_MESSAGE_BYTES, truncateToBytes, utf8ByteLength } from '../../util/status-message.ts';
import { formatRfc3339, parseTimestampMs } from '../../util/timestamps.ts';
import type { Blocker } from '../plan/types.ts';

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
 * room.
 */
export function formatBlockedSince({
  message,
  pod,
  sinceMs = 0,
  hasTime,
}: Pick<Blocker, 'message' | 'pod' | 'sinceMs' | 'hasTime'>): string {
  if (!(sinceMs > 0) || hasTime) return message;
  const podPrefix = pod === undefined || pod === '' || message.includes(pod) ? '' : `pod ${pod}, `;
  const since = ` (${podPrefix}since ${formatRfc3339(sinceMs)}).`;
  return truncateToBytes(message.replace(/\.$/, ''), MAX_STATUS_MESSAGE_BYTES - utf8ByteLength(since)) + since;
}

/** Recovers first-seen times from a stored status. */
export const toFirstSeenTimes = (waits: readonly StatusWait[] = []): FirstSeenTimes =>
  Object.fromEntries(waits.flatMap(({ reason, since }) => (since ? [[reason, parseTimestampMs(since)]] : [])));
