import { describe, expect, it } from 'vitest';
import { anAttempt } from '../../test/support/fixtures/pod-activities.ts';
import { WriteFence } from './write-fence.ts';

interface Case {
  title: string;
  /** Times at which `isOpen` is called. The test checks the last result. */
  at: number[];
  isCanceled?: boolean;
  isWatchFresh?: boolean;
  isPlanFresh?: boolean;
  isDisruptive?: boolean;
  want: boolean;
}

const every = (stepMs: number, untilMs: number) =>
  Array.from({ length: Math.floor(untilMs / stepMs) + 1 }, (_, index) => index * stepMs);

const cases: Case[] = [
  { title: 'is open initially', at: [0], want: true },
  { title: 'stays open for 40 s', at: every(5_000, 40_000), want: true },
  { title: 'closes after 40 s', at: [...every(5_000, 40_000), 40_001], want: false },
  { title: 'closes on cancellation', at: [0], isCanceled: true, want: false },
  { title: 'closes permanently after a process freeze', at: [0, 15_000, 15_010], want: false },
  {
    title: 'blocks disruptive writes if the watch is stale',
    at: [0],
    isWatchFresh: false,
    isDisruptive: true,
    want: false,
  },
  {
    title: 'blocks disruptive writes if the plan is stale',
    at: [0],
    isPlanFresh: false,
    isDisruptive: true,
    want: false,
  },
  { title: 'allows other writes if the plan is stale', at: [0], isPlanFresh: false, want: true },
  { title: 'allows other writes if the watch is stale', at: [0], isWatchFresh: false, want: true },
  { title: 'allows disruptive writes if the watch is fresh', at: [0], isDisruptive: true, want: true },
];

describe('WriteFence', () => {
  it.each(cases)('$title', ({ at, isCanceled, isWatchFresh = true, isPlanFresh = true, isDisruptive, want }) => {
    const attempt = anAttempt();
    let now = 0;
    const age = { isPodWatchHealthy: () => isWatchFresh, planAgeMs: () => (isPlanFresh ? 4_500 : 4_501) };
    const options = { attempt, monotonicMs: () => now, ...age };
    const fence = new WriteFence(options);
    if (isCanceled) attempt.cancel();
    let isOpen: boolean | undefined;
    for (now of at) isOpen = fence.isOpen(isDisruptive ?? false);
    fence.close();
    expect(isOpen).toBe(want);
  });

  it.each<[string, boolean, number, number]>([
    ['expires a queued disruptive write when its plan goes stale', true, 1_000, 3_500],
    ['expires a disruptive write immediately if its plan is stale', true, 5_000, -500],
    ['expires other writes after 40 s', false, 5_000, 40_000],
  ])('%s', (_title, isDisruptive, ageMs, want) => {
    const options = {
      attempt: anAttempt(),
      monotonicMs: () => 0,
      isPodWatchHealthy: () => true,
      planAgeMs: () => ageMs,
    };
    const fence = new WriteFence(options);
    fence.close();
    expect(fence.notAfter(isDisruptive)).toBe(want);
  });
});
