/**
 * Repeats failed pulls without a command, because a registry can be busy, and a tag is often pushed after the manifest that
 * names it. A job does not see a failure that is due, so it starts that node again. The failure stays stored meanwhile.
 */
import { formatRfc3339, parseTimestampMs } from '../util/timestamps.ts';
import type { PullFailure, PullProgress } from './types.ts';

const REPEAT_AFTER_MS = 120_000;

export const repeatsAtMs = ({ time }: PullFailure): number => (parseTimestampMs(time) || 0) + REPEAT_AFTER_MS;

/** What to store after a pass. One of the `earlier` failures stays until its node has the images or has failed again. */
export function mergeFailures<F extends PullFailure>(earlier: F[], next: PullProgress, nowMs: number) {
  const over = new Set([...next.loaded, ...next.failed.map(({ node }) => node)]);
  const time = formatRfc3339(nowMs);
  return [...earlier.filter(({ node }) => !over.has(node)), ...next.failed.map((each) => ({ time, ...each }))];
}
