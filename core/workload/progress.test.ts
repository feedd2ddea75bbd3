import { describe, expect, it } from 'vitest';
import type { IntOrString } from '../../crds/kubernetes.ts';
import { recordProgress } from './progress.ts';
import { collectRolloutSignals, currentBasis, recordFirstReached } from './rollout-notifications.ts';
import { newWorkloadState } from './state.ts';

interface PodCounts {
  updated: number;
  updatedReady?: number;
  updatedAvailable?: number;
}

interface ObserveOptions {
  replicas?: number;
  partition?: number;
  reached?: boolean;
  /** The partition as written in the spec. */
  written?: IntOrString;
}

/**
 * Returns a function that records an observation of an open rollout. That function returns the throttling interval of
 * the `progressed` signal in seconds, `reopened`, or undefined if no such signal is due.
 */
function createObserver(spec: { progressDeadlineSeconds?: number } = { progressDeadlineSeconds: 600 }) {
  const allowance = { revision: 'r2', partition: 'spec' as const, paused: false };
  const revisions = { fromRevision: 'r1', toRevision: 'r2', rolledBack: false };
  const rollout = { number: 7, ...revisions, isOpen: true, sequence: 1, view: null, allowance };
  const state = { ...newWorkloadState(), rollout };
  const observe = (
    atSeconds: number,
    pods: PodCounts,
    { replicas = 1_000, partition = 0, reached = false, written }: ObserveOptions = {},
  ) => {
    const { updated, updatedReady = updated, updatedAvailable = updatedReady } = pods;
    const counts = { updated, updatedReady, updatedAvailable } as Parameters<typeof collectRolloutSignals>[2]['counts'];
    const inSpec = { replicas, partition: written };
    const observation = { counts, asOfMs: atSeconds * 1000, spec, reached, partition, asked: inSpec };
    const basis = currentBasis(state);
    const signals = collectRolloutSignals(state, basis, { ...observation, blockers: [], moves: [] });
    if (signals.reached !== undefined) recordFirstReached(state, basis, signals.reached.heldBy ?? partition);
    const progress = signals.reached === undefined ? recordProgress(state, basis, observation) : undefined;
    return progress?.isReopened ? 'reopened' : progress && progress.goodForMs / 1000;
  };
  return observe;
}

describe('the progressed signal', () => {
  it('is sent when more pods are updated, ready or available than ever before', () => {
    const observe = createObserver();
    expect(observe(0, { updated: 0 })).toBeUndefined();
    expect(observe(10, { updated: 1, updatedReady: 0 })).toBe(60);
    expect(observe(100, { updated: 1, updatedAvailable: 0 })).toBe(60);
    expect(observe(200, { updated: 1 })).toBe(60);
  });

  it('is not sent for a flapping pod, even if replicas keep changing', () => {
    const observe = createObserver();
    expect([observe(0, { updated: 2, updatedReady: 1 }), observe(100, { updated: 2 })]).toEqual([undefined, 60]);
    const flaps = Array.from({ length: 20 }, (_, at) =>
      observe(200 + 100 * at, { updated: 2, updatedReady: 1 + (at % 2) }, { replicas: 10 + (at % 3) }),
    );
    expect(flaps.filter((sent) => sent !== undefined)).toEqual([]);
  });

  it('is sent at most ten times per deadline', () => {
    const observe = createObserver();
    const sent = Array.from({ length: 600 }, (_, second) => observe(second, { updated: second }));
    expect(sent.filter((each) => each !== undefined)).toHaveLength(10);
  });

  it('uses a lower baseline after a scale-in', () => {
    const observe = createObserver();
    observe(0, { updated: 20 });
    observe(10, { updated: 3 }, { replicas: 4 });
    expect(observe(70, { updated: 5 }, { replicas: 20 })).toBe(60);
  });

  it('is not sent once the allowance is reached', () => {
    const observe = createObserver();
    observe(0, { updated: 1 });
    expect(observe(100, { updated: 2 }, { reached: true })).toBeUndefined();
    expect(observe(200, { updated: 3 }, { reached: true })).toBeUndefined();
  });

  it('is not sent without a deadline', () => {
    const observe = createObserver({});
    expect([observe(0, { updated: 0 }), observe(10, { updated: 5 })]).toEqual([undefined, undefined]);
  });
});

it('a partition that temporarily resolves to 0 does not count as lowered, even if a pod becomes unready', () => {
  const observe = createObserver();
  observe(0, { updated: 2 }, { partition: 2, written: '50%', reached: true });
  observe(100, { updated: 1 }, { partition: 0, written: '50%', reached: true });
  expect(observe(200, { updated: 1, updatedReady: 0 }, { partition: 0, written: '50%' })).toBeUndefined();
  expect(observe(300, { updated: 1, updatedReady: 0 }, { partition: 0, written: '10%' })).toBe('reopened');
});

it('a scale-in does not count as lowering the partition', () => {
  const observe = createObserver();
  observe(0, { updated: 2 }, { partition: 2, written: '50%', reached: true });
  expect(observe(100, { updated: 2 }, { partition: 0, written: '50%', replicas: 1 })).toBeUndefined();
});

it('lowering the spec partition is signaled once, with or without a deadline', () => {
  for (const spec of [{}, { progressDeadlineSeconds: 600 }]) {
    const observe = createObserver(spec);
    observe(0, { updated: 2 }, { partition: 8, written: 8, reached: true });
    expect(observe(100, { updated: 2 }, { partition: 8, written: 8 })).toBeUndefined();
    expect(observe(200, { updated: 2 }, { partition: 5, written: 5 })).toBe('reopened');
    expect(observe(300, { updated: 2 }, { partition: 5, written: 5 })).toBeUndefined();
  }
});
