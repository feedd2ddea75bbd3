import { describe, expect, it } from 'vitest';
import { filterMoves, plan } from '../../../test/support/fixtures/plans.ts';
import { NOW, pods } from '../../../test/support/fixtures/pods.ts';
import {
  aStatefulPod,
  formatOrdinalMoves,
  PARALLEL,
  statefulPods,
  statefulSetPlan,
  terminating,
  updating,
} from '../../../test/support/fixtures/stateful-sets.ts';
import type { PlanInput } from './types.ts';

const STABLE = { stableRevision: 'r2' };
const HUGE = 2_000_000_000;

const range = (from: number, count: number) => Array.from({ length: count }, (_, index) => `lobby-${from + index}`);

const rejected = (names: string[], untilMs = NOW): Pick<PlanInput, 'issued' | 'unresolved'> => ({
  issued: names.map((pod) => ({ pod, revision: 'r2' })),
  unresolved: names.map((pod) => ({ act: 'create', pod, outcome: 'refused', backOff: { count: 1, untilMs } })),
});

describe('an object stored with numbers above the limits', () => {
  it('GameDeployment: plans one wave of creates', () => {
    const spec = { replicas: HUGE, updateStrategy: { maxSurge: '99999999999%' } };
    const result = plan({ ...STABLE, spec, pods: pods(5, 'r2') });
    expect(result.moves).toHaveLength(1_000);
    expect(result.resolved).toMatchObject({ replicas: 150_000, maxSurge: 150_000 });
  });

  it('GameStatefulSet: plans the lowest ordinals', () => {
    const spec = { replicas: HUGE, ...updating({ maxSurge: HUGE }) };
    const given = { ...STABLE, pods: statefulPods('uuuuu') };
    const parallel = statefulSetPlan({ ...given, spec: { ...spec, ...PARALLEL } });
    expect(parallel.moves.map(({ pod }) => pod)).toEqual(range(5, 1_000));
    expect(parallel.resolved).toMatchObject({ replicas: 150_000, maxSurge: 150_000 });
    expect(formatOrdinalMoves(statefulSetPlan({ ...given, spec }))).toBe('+5@r2');
  });
});

describe('a GameStatefulSet with more empty slots than one plan fills', () => {
  const far = (...ordinals: number[]) => ordinals.map((ordinal) => aStatefulPod(ordinal, 'r1').build());
  const at = (partition: number) => ({ revision: 'r2', partition, paused: false });

  it('keeps a distant pod within replicas, and deletes those beyond or at a reserved ordinal', () => {
    const spec = { ...PARALLEL, replicas: 5_000, reserveOrders: [3, 4_000], ...updating({ maxUnavailable: 5_000 }) };
    const result = statefulSetPlan({ spec, allowance: null, pods: far(4_000, 5_001, 5_002) });
    expect(filterMoves(result, 'delete').map(({ pod }) => pod)).toEqual(['lobby-5002', 'lobby-4000']);
  });

  it('keeps the partition, and creates the lowest ordinals at the stable revision', () => {
    const result = statefulSetPlan({ spec: { ...PARALLEL, replicas: 5_000 }, allowance: at(3_000), pods: far(0) });
    expect(result.resolved.partition).toBe(3_000);
    expect(result.moves.at(-1)).toMatchObject({ pod: 'lobby-1000', revision: 'r1' });
  });
});

describe('after a wave of rejected creates', () => {
  const names = range(5, 1_000);

  it('a GameDeployment keeps 100 names, and adds at most 100', () => {
    const result = plan({ ...STABLE, spec: { replicas: 150_000 }, pods: pods(5, 'r2'), ...rejected(names) });
    expect(result.retired).toEqual(names.slice(100));
    expect(result.moves).toHaveLength(200);
  });

  const set = { ...STABLE, spec: { ...PARALLEL, replicas: 150_000 }, ...rejected(names, NOW + 1) };

  it('a GameStatefulSet keeps the lowest 100 ordinals, and tries no higher ones during their backoff', () => {
    const result = statefulSetPlan({ ...set, pods: statefulPods('uuuuu') });
    expect([result.moves, result.retired]).toEqual([[], names.slice(100)]);
  });

  it('a GameStatefulSet still replaces a lower pod', () => {
    expect(formatOrdinalMoves(statefulSetPlan({ ...set, pods: statefulPods('uu-uu') }))).toBe('+2@r2');
  });
});

describe('the backoff after a rejected create', () => {
  const backOff = { count: 3, untilMs: NOW + 40_000, podCount: 3 };
  const given = { ...STABLE, backOff, ...rejected(['lobby-3'], backOff.untilMs) };
  const twoPods = statefulPods('uu');
  const threePods = [...twoPods, terminating(aStatefulPod(2, 'r2').build())];

  it('ends for a GameDeployment when a pod is gone, but not while it is terminating', () => {
    expect(plan({ ...given, spec: { replicas: 4 }, pods: threePods }).moves).toEqual([]);
    expect(plan({ ...given, spec: { replicas: 4 }, pods: twoPods }).moves).toHaveLength(2);
  });

  it('ends for a GameStatefulSet when a pod is gone, but not while it is terminating', () => {
    const spec = { ...PARALLEL, replicas: 4 };
    expect(statefulSetPlan({ ...given, spec, pods: threePods }).moves).toEqual([]);
    expect(formatOrdinalMoves(statefulSetPlan({ ...given, spec, pods: twoPods }))).toBe('+3@r2 +2@r2');
  });

  it('continues for a surge pod while a replica is missing', () => {
    const spec = { ...PARALLEL, replicas: 3, ...updating({ maxSurge: 1, maxUnavailable: 1 }) };
    const result = statefulSetPlan({ ...given, stableRevision: 'r1', spec, pods: statefulPods('oo') });
    expect(formatOrdinalMoves(result)).toBe('+2@r2');
  });
});

it('the last surge pod of a GameStatefulSet gives up its quota for a rejected replica', () => {
  const given = {
    spec: { ...PARALLEL, replicas: 3, ...updating({ maxSurge: 1, maxUnavailable: 1 }) },
    pods: statefulPods('-uuu'),
  };
  expect(formatOrdinalMoves(statefulSetPlan(given))).toBe('+0@r2');
  expect(formatOrdinalMoves(statefulSetPlan({ ...given, ...rejected(['lobby-0'], NOW + 1) }))).toBe('-3');
});
