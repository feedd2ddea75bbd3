/** Computes how long a stage's slots stay empty. */
import { median } from '../statistics.ts';
import type { MemberTimes } from './timeline.ts';

export interface Spread {
  medianMs: number;
  p95Ms: number;
}

/** The delays until the next member's Command is created, until it is applied, and until its first pod write. */
type Delays = Record<'sent' | 'admitted' | 'firstWrite', Spread>;

export interface Refills {
  count: number;
  /** From the moment at which a member's last pod is available. */
  fromAvailable: Delays & { updated: Spread };
  /** From the moment at which its status says `Updated`. */
  fromUpdated: Delays;
}

/** The first `maxConcurrent` admissions fill empty slots. Each later one takes the slot that has been free the longest. */
export function measureRefills(members: readonly MemberTimes[], maxConcurrent: number): Refills {
  const freed = members.toSorted((left, right) => left.updated - right.updated);
  const admitted = members.toSorted((left, right) => left.sent - right.sent).slice(maxConcurrent);
  const pairs = admitted.map((next, index) => ({ previous: freed[index]!, next }));
  const delaysFrom = (start: 'available' | 'updated'): Delays => {
    const until = (end: keyof Delays): Spread =>
      spreadOf(pairs.map(({ previous, next }) => next[end] - previous[start]));
    return { sent: until('sent'), admitted: until('admitted'), firstWrite: until('firstWrite') };
  };
  const updated = spreadOf(pairs.map(({ previous }) => previous.updated - previous.available));
  return {
    count: pairs.length,
    fromAvailable: { updated, ...delaysFrom('available') },
    fromUpdated: delaysFrom('updated'),
  };
}

function spreadOf(values: readonly number[]): Spread {
  const p95Ms = values.toSorted((left, right) => left - right)[Math.ceil(values.length * 0.95) - 1] ?? Number.NaN;
  return { medianMs: median(values), p95Ms };
}
