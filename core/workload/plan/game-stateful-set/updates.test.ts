import { describe, expect, it } from 'vitest';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { iso, NOW } from '../../../../test/support/fixtures/pods.ts';
import {
  aStatefulPod,
  formatOrdinalMoves,
  PARALLEL,
  type StatefulSetOverrides,
  statefulPods,
  statefulSetPlan,
  terminating,
  updating,
} from '../../../../test/support/fixtures/stateful-sets.ts';
import { READINESS_GATE } from '../../../well-known-keys.ts';

const CLOSED = { type: READINESS_GATE, status: 'False', reason: 'StartInPlaceUpdate', message: 'r2' } as const;
const at = (partition: number | string) => ({ revision: 'r2', partition, paused: false });
const PERMISSIVE = updating({ maxUnavailable: 5 });

describe('choosing GameStatefulSet pods to update', () => {
  const rows: { title: string; changes: StatefulSetOverrides; moves: string }[] = [
    {
      title: 'Parallel updates both pods beyond partition 3',
      changes: { spec: PARALLEL, allowance: at(3), pods: statefulPods('ooooo') },
      moves: '-4 -3',
    },
    {
      title: 'OrderedReady updates pod 4 first',
      changes: { allowance: at(3), pods: statefulPods('ooooo') },
      moves: '-4',
    },
    {
      title: 'OrderedReady updates pod 3 next',
      changes: { allowance: at(3), pods: statefulPods('oooou') },
      moves: '-3',
    },
    {
      title: 'OrderedReady stops at the partition',
      changes: { allowance: at(3), pods: statefulPods('ooouu') },
      moves: '',
    },
    {
      title: 'stops when unready updated pods use up maxUnavailable',
      changes: { spec: { ...PARALLEL, ...updating({ maxUnavailable: 2 }) }, pods: statefulPods('oooUU') },
      moves: '',
    },
    {
      title: 'updates a broken old pod first, without budget',
      changes: { spec: { ...PARALLEL, ...updating({ maxUnavailable: 1 }) }, pods: statefulPods('Ooooo') },
      moves: '-0',
    },
    {
      title: 'counts an unready pod below the partition against the budget',
      changes: {
        spec: { ...PARALLEL, ...updating({ maxUnavailable: 1 }) },
        allowance: at(3),
        pods: statefulPods('Ooooo'),
      },
      moves: '',
    },
    {
      title: 'uses the budget left by an unready pod below the partition',
      changes: {
        spec: { ...PARALLEL, ...updating({ maxUnavailable: 2 }) },
        allowance: at(3),
        pods: statefulPods('Ooooo'),
      },
      moves: '-4',
    },
    {
      title: 'rounds a percentage partition down',
      changes: { spec: { ...PARALLEL, ...PERMISSIVE }, allowance: at('50%'), pods: statefulPods('ooooo') },
      moves: '-4 -3 -2',
    },
  ];
  it.each(rows)('$title', ({ changes, moves }) => {
    expect(formatOrdinalMoves(statefulSetPlan(changes))).toBe(moves);
  });

  it('follows the partition in the spec if the rollout has no steps, clamped to replicas', () => {
    const spec = { ...PARALLEL, ...updating({ partition: 4, maxUnavailable: 5 }) };
    const allowance = { revision: 'r2', partition: 'spec', paused: false } as const;
    expect(formatOrdinalMoves(statefulSetPlan({ spec, allowance, pods: statefulPods('ooooo') }))).toBe('-4');
    const staged = statefulSetPlan({
      spec: { ...spec, ...updating({ partition: 9 }) },
      allowance,
      pods: statefulPods('ooooo'),
    });
    expect([staged.moves, staged.reached, staged.resolved.partition]).toEqual([[], true, 5]);
  });

  it('updates nothing while paused in the spec', () => {
    const updateStrategy = { ...updating().updateStrategy, paused: true };
    expect(formatOrdinalMoves(statefulSetPlan({ spec: { updateStrategy }, pods: statefulPods('ooooo') }))).toBe('');
  });

  it('updates superseded canary pods beyond the partition too, highest ordinal first', () => {
    const pods = [...statefulPods('ooo'), aStatefulPod(3, 'r3').build(), aStatefulPod(4, 'r3').build()];
    expect(formatOrdinalMoves(statefulSetPlan({ spec: { ...PARALLEL, ...PERMISSIVE }, allowance: at(2), pods }))).toBe(
      '-4 -3 -2',
    );
  });

  it('skips pods on unreachable nodes, and waits for them under OrderedReady', () => {
    const lost = aStatefulPod(4, 'r1').node('node-2').notReady().build();
    const nodes = { 'node-1': { ready: true }, 'node-2': { ready: false } };
    const pods = [...statefulPods('oooo'), lost];
    const spec = updating({ maxUnavailable: 3 });
    expect(formatOrdinalMoves(statefulSetPlan({ spec: { ...spec, ...PARALLEL }, nodes, pods }))).toBe('-3 -2');
    const ordered = statefulSetPlan({ spec, nodes, pods });
    expect([formatOrdinalMoves(ordered), ordered.blockers[0]?.message]).toEqual([
      '',
      'Pod lobby-4 is not available: its node node-2 is not Ready.',
    ]);
  });
});

describe('maxUnavailable with broken and terminating pods', () => {
  const withTerminating = (letters: string, ordinal: number): Pod[] =>
    statefulPods(letters).map((pod, index) => (index === ordinal ? terminating(pod) : pod));
  const rows: {
    title: string;
    replicas: number;
    max: number;
    pods: Pod[];
    partition?: number;
    moves: string;
    ordered?: string;
  }[] = [
    { title: 'the only pod is broken', replicas: 1, max: 1, pods: statefulPods('O'), moves: '-0' },
    { title: 'one of three is broken', replicas: 3, max: 1, pods: statefulPods('ooO'), moves: '-2' },
    { title: 'two of five are broken', replicas: 5, max: 2, pods: statefulPods('oooOO'), moves: '-4 -3' },
    {
      title: '4 terminating and 3 crashing',
      replicas: 5,
      max: 3,
      pods: withTerminating('oooOo', 4),
      moves: '-3 -2',
      ordered: '-3',
    },
    {
      title: '3 terminating and 4 crashing',
      replicas: 5,
      max: 3,
      pods: withTerminating('ooooO', 3),
      moves: '-4 -2',
      ordered: '-4',
    },
    { title: 'partition 2, 4 is broken', replicas: 5, max: 1, partition: 2, pods: statefulPods('ooooO'), moves: '-4' },
    { title: 'partition 2, 2 is broken', replicas: 5, max: 1, partition: 2, pods: statefulPods('ooOoo'), moves: '-2' },
    { title: 'partition 2, 1 is broken', replicas: 5, max: 1, partition: 2, pods: statefulPods('oOooo'), moves: '' },
    {
      title: 'partition 3, 3 and 4 are broken',
      replicas: 5,
      max: 2,
      partition: 3,
      pods: statefulPods('oooOO'),
      moves: '-4 -3',
    },
    {
      title: 'partition 3, 1 and 4 are broken',
      replicas: 5,
      max: 2,
      partition: 3,
      pods: statefulPods('oOooO'),
      moves: '-4',
    },
  ];
  it.each(rows)('$title', ({ replicas, max, pods, partition = 0, moves, ordered = moves }) => {
    const spec = { replicas, ...updating({ maxUnavailable: max }) };
    const allowance = at(partition);
    expect(formatOrdinalMoves(statefulSetPlan({ spec: { ...spec, ...PARALLEL }, allowance, pods }))).toBe(moves);
    expect(formatOrdinalMoves(statefulSetPlan({ spec, allowance, pods }))).toBe(ordered);
  });
});

describe('GameStatefulSet budgets', () => {
  it.each([
    { given: {}, replicas: 10, budgets: [3, 0] },
    { given: { maxUnavailable: '25%', maxSurge: '10%' }, replicas: 10, budgets: [3, 1] },
    { given: { maxUnavailable: 0, maxSurge: 2 }, replicas: 5, budgets: [0, 2] },
    { given: { maxUnavailable: '0%' }, replicas: 5, budgets: [1, 0] },
    { given: { maxUnavailable: 5, maxSurge: '50%' }, replicas: 5, budgets: [5, 3] },
  ])('Parallel, $replicas replicas, $given', ({ given, replicas, budgets }) => {
    const { maxUnavailable, maxSurge } = statefulSetPlan({
      spec: { replicas, ...PARALLEL, ...updating(given) },
    }).resolved;
    expect([maxUnavailable, maxSurge]).toEqual(budgets);
  });

  it('OrderedReady and OnDelete have no surge, so maxUnavailable 0 becomes 1', () => {
    const budget = { maxUnavailable: 0, maxSurge: 2 };
    for (const spec of [updating(budget), { ...PARALLEL, ...updating(budget, 'OnDelete') }]) {
      expect(statefulSetPlan({ spec }).resolved).toMatchObject({ maxUnavailable: 1, maxSurge: 0 });
    }
  });
});

describe('OrderedReady updates', () => {
  const spec = updating({ maxUnavailable: 5 });

  it.each([
    { title: 'waits for the previously updated pod', pods: 'ooooU', moves: '' },
    { title: 'waits for any updated pod that is not in service', pods: 'uUoou', moves: '' },
    { title: 'waits for a missing pod', pods: 'o-ooo', moves: '+1@r2' },
    { title: 'replaces broken old pods out of order (kubernetes/kubernetes#67250)', pods: 'OoOou', moves: '-2 -0' },
    {
      title: 'replaces all pods at once if all are broken',
      pods: 'OOOOO',
      moves: '-4 -3 -2 -1 -0',
    },
  ])('$title', ({ pods, moves }) => {
    expect(formatOrdinalMoves(statefulSetPlan({ spec, pods: statefulPods(pods) }))).toBe(moves);
  });

  const inPlace = { ...updating({ maxUnavailable: 5 }, 'InplaceUpdate') };
  const inGrace = aStatefulPod(2, 'r1')
    .condition({ ...CLOSED, lastTransitionTime: iso(NOW - 4_000) })
    .notReady(3_000)
    .build();

  it('updates one pod in place at a time', () => {
    expect(formatOrdinalMoves(statefulSetPlan({ spec: { replicas: 3, ...inPlace }, pods: statefulPods('ooo') }))).toBe(
      'close-gate 2',
    );
    const grace = { ...inPlace.updateStrategy, inPlaceUpdateStrategy: { gracePeriodSeconds: 10 } };
    const during = statefulSetPlan({
      spec: { replicas: 3, updateStrategy: grace },
      pods: [...statefulPods('oo'), inGrace],
    });
    expect([during.moves, during.lookAgainAtMs]).toEqual([[], NOW + 8_000]);
    const after = statefulSetPlan({ spec: { replicas: 3, ...inPlace }, pods: [...statefulPods('oo'), inGrace] });
    expect(formatOrdinalMoves(after)).toBe('patch-images 2');
  });

  it('Parallel instead updates as many pods in place as the budget allows, highest ordinal first', () => {
    const spec = { replicas: 3, ...PARALLEL, ...updating({ maxUnavailable: 2 }, 'InplaceUpdate') };
    expect(formatOrdinalMoves(statefulSetPlan({ spec, pods: statefulPods('ooo') }))).toBe('close-gate 2 close-gate 1');
  });

  it('keeps the mark of a pod that is waiting for its turn', () => {
    const mark = JSON.stringify({ kind: 'update', attempt: '99', hookRun: 'run', revision: 'r2' });
    const marked = aStatefulPod(2, 'r1').annotated({ 'holdfast.dev/move': mark }).build();
    const result = statefulSetPlan({
      spec: { replicas: 3, ...spec },
      pods: [aStatefulPod(0, 'r2').notReady().build(), aStatefulPod(1, 'r1').build(), marked],
    });
    expect(result.moves).toEqual([]);
  });
});

describe('other update strategies', () => {
  it('OnDelete updates nothing and reports the pods to delete', () => {
    const result = statefulSetPlan({
      spec: { ...PARALLEL, ...updating({}, 'OnDelete') },
      allowance: at(3),
      pods: statefulPods('ooooo'),
    });
    expect(result.moves).toEqual([]);
    expect(result.blockers).toMatchObject([
      {
        reason: 'WaitsForDeletion',
        message: expect.stringContaining('2 pods do not run r2 yet, such as lobby-3;'),
        pod: 'lobby-3',
      },
    ]);
  });

  it('HotPatchUpdate patches images within the budget, without closing the readiness gate', () => {
    const spec = { replicas: 3, ...PARALLEL, ...updating({ maxUnavailable: 2 }, 'HotPatchUpdate') };
    expect(statefulSetPlan({ spec, pods: statefulPods('ooo') }).moves).toMatchObject([
      { act: 'patch-images', pod: 'lobby-2', isHot: true },
      { act: 'patch-images', pod: 'lobby-1', isHot: true },
    ]);
  });
});
