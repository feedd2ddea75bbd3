/** Tracks when each blocker started, so that conditions show how long a workload has been waiting. */
import type { Condition } from '../../../crds/kubernetes.ts';
import { momentOf } from '../../util/timestamps.ts';
import type { Blocker } from '../plan/types.ts';
import { bytesOf, cutToBytes, MESSAGE_BYTES, timestamp } from './message.ts';

/** When each blocker reason was first observed, in epoch milliseconds. */
export type FirstMoments = Readonly<Partial<Record<string, number>>>;

/**
 * Tracks the first-seen time of each blocker until it clears. Skips blockers that already have a `sinceMs` from a pod
 * or a HookRun.
 */
export function firstMoments(blockers: readonly Blocker[], previous: FirstMoments = {}, nowMs: number): FirstMoments {
  const undated = blockers.filter(({ sinceMs = 0 }) => !(sinceMs > 0));
  return Object.fromEntries(undated.map(({ reason }) => [reason, previous[reason] ?? nowMs]));
}

/** Fills in a missing `sinceMs` with the first-seen time, or with `nowMs` for a new blocker. */
export const dated = <B extends Blocker>(blocker: B, firstSeen: FirstMoments, nowMs: number): B => ({
  ...blocker,
  sinceMs: blocker.sinceMs || (firstSeen[blocker.reason] ?? nowMs),
});

/**
 * Appends the pod name and the start time, if known and not already in the message. A long message is truncated to make
 * room. Keep the suffix format: `parseFirstSeenTimes` reads it from conditions that earlier releases stored.
 */
export function sinceWhen({ message, pod, sinceMs = 0 }: Pick<Blocker, 'message' | 'pod' | 'sinceMs'>): string {
  if (!(sinceMs > 0) || / since \d/.test(message)) return message;
  const podPrefix = pod === undefined || pod === '' || message.includes(pod) ? '' : `pod ${pod}, `;
  const since = ` (${podPrefix}since ${timestamp(sinceMs)}).`;
  return cutToBytes(message.replace(/\.$/, ''), MESSAGE_BYTES - bytesOf(since)) + since;
}

const SINCE_SUFFIX = /\((?:pod \S+, )?since (\d{4}-\d\d-\d\dT[\d:]+Z)\)\.$/;

/** Recovers first-seen times from condition messages, the only place in the object that stores them. */
export function momentsToldBy(conditions: readonly Condition[] = []): FirstMoments {
  const entries = conditions.map(
    ({ reason = '', message = '' }) => [reason, momentOf(SINCE_SUFFIX.exec(message)?.[1])] as const,
  );
  return Object.fromEntries(entries.filter(([, sinceMs]) => sinceMs > 0));
}
