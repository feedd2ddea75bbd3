/** The rules of `restic forget`. restic cannot apply them itself, because it cannot leave out the snapshots that have a tag. */
import type { Retention } from '../../crds/compute/compute-backup-schedule.ts';

const DAY_MS = 86_400_000;
/** 1 January 1970 was a Thursday, and a week begins on Monday. */
const WEEK_OFFSET_MS = 3 * DAY_MS;

const PERIOD_OF: Record<keyof Retention, (time: Date, index: number) => number> = {
  last: (_, index) => index,
  daily: (time) => Math.floor(time.getTime() / DAY_MS),
  weekly: (time) => Math.floor((time.getTime() + WEEK_OFFSET_MS) / (7 * DAY_MS)),
  monthly: (time) => time.getUTCFullYear() * 12 + time.getUTCMonth(),
};

/** `snapshots` has the newest first. Without a rule, nothing expires. */
export function listExpired<T extends { time: string }>(snapshots: readonly T[], keep: Retention): T[] {
  const kept = new Set<T>();
  for (const [rule, periodOf] of Object.entries(PERIOD_OF)) {
    const periods = snapshots.map(({ time }, index) => periodOf(new Date(time), index));
    // A rule that has room left also keeps the oldest.
    const candidates = snapshots.filter(
      (_, index) => periods[index] !== periods[index - 1] || index === periods.length - 1,
    );
    for (const snapshot of candidates.slice(0, keep[rule as keyof Retention] ?? 0)) kept.add(snapshot);
  }
  return kept.size === 0 ? [] : snapshots.filter((snapshot) => !kept.has(snapshot));
}
