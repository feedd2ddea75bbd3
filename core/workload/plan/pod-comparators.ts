/** Sort criteria shared by the scale-in order (scale-in-order.ts) and the update order (update-order.ts). */
import type { PodView } from './pod-view.ts';

type Comparator = (a: PodView, b: PodView) => number;

const readyMostRecentlyFirst: Comparator = (a, b) => b.readySinceMs - a.readySinceMs;
const newestFirst: Comparator = (a, b) => b.createdAtMs - a.createdAtMs;
const byUid: Comparator = (a, b) => (a.uid < b.uid ? -1 : a.uid > b.uid ? 1 : 0);

/** The final tie-breaker of both orders. Comparing UIDs last makes the result independent of the input order. */
export const longestReadyLast: Comparator = (a, b) => readyMostRecentlyFirst(a, b) || newestFirst(a, b) || byUid(a, b);

/** Packs the criteria into one number, with the first as the highest bit. A descending sort then goes by each in turn, matches first. */
export const toScore = (...criteria: boolean[]): number =>
  criteria.reduce((score, matches) => score * 2 + Number(matches), 0);
