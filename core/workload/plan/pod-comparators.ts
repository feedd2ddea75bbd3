/** Sort criteria shared by the scale-in order (scale-in-order.ts) and the update order (update-order.ts). */
import type { PodView } from './pod-view.ts';

type Comparator = (a: PodView, b: PodView) => number;

export const isUnscheduled = ({ isScheduled }: PodView): boolean => !isScheduled;
export const isPending = (view: PodView): boolean => view.isPending;
export const isNotReady = ({ isReady }: PodView): boolean => !isReady;

const readyMostRecentlyFirst: Comparator = (a, b) => b.readySinceMs - a.readySinceMs;
const newestFirst: Comparator = (a, b) => b.createdAtMs - a.createdAtMs;
const byUid: Comparator = (a, b) => (a.uid < b.uid ? -1 : a.uid > b.uid ? 1 : 0);

/** The final tie-breaker of both orders. Comparing UIDs last makes the result independent of the input order. */
export const longestReadyLast: Comparator = (a, b) => readyMostRecentlyFirst(a, b) || newestFirst(a, b) || byUid(a, b);

/**
 * Packs the results of the predicates into one number, with the first predicate as the highest bit. Sorting by this
 * number in descending order is the same as sorting by each predicate in turn, matches first.
 */
export const scoreByCriteria = (view: PodView, criteria: ((view: PodView) => boolean)[]): number =>
  criteria.reduce((score, matches) => score * 2 + Number(matches(view)), 0);
