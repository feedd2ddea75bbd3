import { describe, expect, it } from 'vitest';
import type { IntOrString } from '../../crds/kubernetes.ts';
import { recordProgress } from './progress.ts';
import { collectRolloutSignals, currentBasis, recordFirstReached } from './rollout-notifications.ts';
import { newWorkloadState } from './state.ts';

interface Pods {
  updated: number;
  updatedReady?: number;
  updatedAvailable?: number;
}

interface Told {
  replicas?: number;
  partition?: number;
  reached?: boolean;
  /** The partition as it stands in the spec. */
  written?: IntOrString;
}

/** Looks at an open rollout of deadline 600 s; each look answers for how many seconds the rollout need not hear more. */
function looks(spec: { progressDeadlineSeconds?: number } = { progressDeadlineSeconds: 600 }) {
  const allowance = { revision: 'r2', partition: 'spec' as const, paused: false };
  const revisions = { fromRevision: 'r1', toRevision: 'r2', rolledBack: false };
  const rollout = { number: 7, ...revisions, isOpen: true, sequence: 1, view: null, allowance };
  const state = { ...newWorkloadState(), rollout };
  const look = (
    atSeconds: number,
    pods: Pods,
    { replicas = 1_000, partition = 0, reached = false, written }: Told = {},
  ) => {
    const { updated, updatedReady = updated, updatedAvailable = updatedReady } = pods;
    const counts = { updated, updatedReady, updatedAvailable } as Parameters<typeof collectRolloutSignals>[2]['counts'];
    const inSpec = { replicas, partition: written };
    const seen = { counts, asOfMs: atSeconds * 1000, spec, reached, partition, asked: inSpec };
    const asked = currentBasis(state);
    const news = collectRolloutSignals(state, asked, { ...seen, blockers: [], moves: [] });
    if (news.reached !== undefined) recordFirstReached(state, asked, news.reached.heldBy ?? partition);
    const progress = news.reached === undefined ? recordProgress(state, asked, seen) : undefined;
    return progress?.isReopened ? 'reopened' : progress && progress.goodForMs / 1000;
  };
  return look;
}

describe('progress is told to a rollout with a deadline (decision 17)', () => {
  it('when more pods are updated, ready or available than ever before', () => {
    const look = looks();
    expect(look(0, { updated: 0 })).toBeUndefined();
    expect(look(10, { updated: 1, updatedReady: 0 })).toBe(60);
    expect(look(100, { updated: 1, updatedAvailable: 0 })).toBe(60);
    expect(look(200, { updated: 1 })).toBe(60);
  });

  it('not for a pod that comes and goes, however often replicas are edited meanwhile', () => {
    const look = looks();
    expect([look(0, { updated: 2, updatedReady: 1 }), look(100, { updated: 2 })]).toEqual([undefined, 60]);
    const flaps = Array.from({ length: 20 }, (_, at) =>
      look(200 + 100 * at, { updated: 2, updatedReady: 1 + (at % 2) }, { replicas: 10 + (at % 3) }),
    );
    expect(flaps.filter((told) => told !== undefined)).toEqual([]);
  });

  it('ten times in the time of a deadline at most', () => {
    const look = looks();
    const told = Array.from({ length: 600 }, (_, second) => look(second, { updated: second }));
    expect(told.filter((each) => each !== undefined)).toHaveLength(10);
  });

  it('anew where pods were taken away', () => {
    const look = looks();
    look(0, { updated: 20 });
    look(10, { updated: 3 }, { replicas: 4 });
    expect(look(70, { updated: 5 }, { replicas: 20 })).toBe(60);
  });

  it('not where all is reached: that is told for itself', () => {
    const look = looks();
    look(0, { updated: 1 });
    expect(look(100, { updated: 2 }, { reached: true })).toBeUndefined();
    expect(look(200, { updated: 3 }, { reached: true })).toBeUndefined();
  });

  it('not where there is no deadline', () => {
    const look = looks({});
    expect([look(0, { updated: 0 }), look(10, { updated: 5 })]).toEqual([undefined, undefined]);
  });
});

it('a partition that keeps no pod for now is not lowered by that, however often its pod is away', () => {
  const look = looks();
  look(0, { updated: 2 }, { partition: 2, written: '50%', reached: true });
  look(100, { updated: 1 }, { partition: 0, written: '50%', reached: true });
  expect(look(200, { updated: 1, updatedReady: 0 }, { partition: 0, written: '50%' })).toBeUndefined();
  expect(look(300, { updated: 1, updatedReady: 0 }, { partition: 0, written: '10%' })).toBe('reopened');
});

it('fewer replicas lower no partition', () => {
  const look = looks();
  look(0, { updated: 2 }, { partition: 2, written: '50%', reached: true });
  expect(look(100, { updated: 2 }, { partition: 0, written: '50%', replicas: 1 })).toBeUndefined();
});

it('a rollout that is held by the partition of the spec hears once that it was lowered, with a deadline or without', () => {
  for (const spec of [{}, { progressDeadlineSeconds: 600 }]) {
    const look = looks(spec);
    look(0, { updated: 2 }, { partition: 8, written: 8, reached: true });
    expect(look(100, { updated: 2 }, { partition: 8, written: 8 })).toBeUndefined();
    expect(look(200, { updated: 2 }, { partition: 5, written: 5 })).toBe('reopened');
    expect(look(300, { updated: 2 }, { partition: 5, written: 5 })).toBeUndefined();
  }
});
