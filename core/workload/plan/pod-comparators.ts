import type { PodView } from './pod-view.ts';

type Compare = (a: PodView, b: PodView) => number;

export const isUnscheduled = ({ isScheduled }: PodView): boolean => !isScheduled;
export const isPending = (view: PodView): boolean => view.isPending;
export const isNotReady = ({ isReady }: PodView): boolean => !isReady;

const readyMostRecentlyFirst: Compare = (a, b) => b.readySinceMs - a.readySinceMs;
const newestFirst: Compare = (a, b) => b.createdAtMs - a.createdAtMs;
const byUid: Compare = (a, b) => (a.uid < b.uid ? -1 : a.uid > b.uid ? 1 : 0);
export const healthiestLast: Compare = (a, b) => readyMostRecentlyFirst(a, b) || newestFirst(a, b) || byUid(a, b);

/** The number whose bits say which of the questions are answered by yes, the first one the highest: large goes first. */
export const placeOf = (view: PodView, questions: ((view: PodView) => boolean)[]): number =>
  questions.reduce((place, isFirst) => place * 2 + Number(isFirst(view)), 0);
