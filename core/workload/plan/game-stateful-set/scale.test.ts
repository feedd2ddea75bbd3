import { describe, expect, it } from 'vitest';
import { afterFailures } from '../../../../test/support/fixtures/plans.ts';
import { NOW, revision, templateOf } from '../../../../test/support/fixtures/pods.ts';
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

const STABLE = { updateRevision: 'r2', stableRevision: 'r2' };
const at = (partition: number | string, paused = false) => ({ revision: 'r2', partition, paused });
/** It has never been ready. */
const failed = (ordinal: number, revision: string) =>
  aStatefulPod(ordinal, revision).phase('Failed').notReady(3_600_000).build();

describe('creation', () => {
  const rows: { title: string; changes: StatefulSetOverrides; moves: string }[] = [
    { title: 'OrderedReady begins with the lowest ordinal', changes: {}, moves: '+0@r2' },
    { title: 'Parallel creates all pods at once', changes: { spec: PARALLEL }, moves: '+0@r2 +1@r2 +2@r2 +3@r2 +4@r2' },
    {
      title: 'OrderedReady creates the next pod when the previous one is in service',
      changes: { pods: statefulPods('uu') },
      moves: '+2@r2',
    },
    {
      title: 'OrderedReady stops at an unready pod',
      changes: { pods: statefulPods('uU') },
      moves: '',
    },
    {
      title: 'Parallel continues past an unready pod',
      changes: { spec: { ...PARALLEL, replicas: 3 }, pods: statefulPods('uU') },
      moves: '+2@r2',
    },
    { title: 'fills a gap in the ordinals first', changes: { pods: statefulPods('u-uu') }, moves: '+1@r2' },
    {
      title: 'reuses an ordinal only after its terminating pod is gone',
      changes: {
        spec: { replicas: 2, ...PARALLEL },
        pods: [statefulPods('u')[0]!, terminating(aStatefulPod(1, 'r1').build())],
      },
      moves: '',
    },
    {
      title: 'retries a create with an unknown outcome, but not a successful one',
      changes: {
        spec: { replicas: 3, ...PARALLEL },
        pods: statefulPods('u'),
        issued: [
          { pod: 'lobby-1', revision: 'r2' },
          { pod: 'lobby-2', revision: 'r2' },
        ],
        unresolved: [{ act: 'create', pod: 'lobby-1', outcome: 'unknown' }],
      },
      moves: '+1@r2',
    },
    {
      title: 'ignores pods whose name has no ordinal',
      changes: {
        spec: { replicas: 1 },
        pods: [aStatefulPod(0, 'r2').build(), { ...aStatefulPod(7, 'r2').build(), metadata: { name: 'lobby-x' } }],
      },
      moves: '',
    },
  ];
  it.each(rows)('$title', ({ changes, moves }) => {
    expect(formatOrdinalMoves(statefulSetPlan({ ...STABLE, ...changes }))).toBe(moves);
  });

  it('retires unresolved creates that exceed replicas', () => {
    const open = [1, 2, 3].map((ordinal) => ({ pod: `lobby-${ordinal}`, revision: 'r2' }));
    const unresolved = open.map(({ pod }) => ({ act: 'create' as const, pod, outcome: 'unknown' as const }));
    const spec = { replicas: 3, reserveOrders: [0], ...PARALLEL };
    const result = statefulSetPlan({ ...STABLE, spec, pods: statefulPods('U'), issued: open, unresolved });
    expect([formatOrdinalMoves(result), result.retired]).toEqual(['-0 +1@r2 +2@r2', ['lobby-3']]);
  });

  it('stays in transition while a pod is terminating', () => {
    const result = statefulSetPlan({
      ...STABLE,
      spec: { replicas: 1 },
      pods: [terminating(aStatefulPod(0, 'r2').build())],
    });
    expect([result.moves, result.inTransition, result.reached]).toEqual([[], true, false]);
  });

  it.each([
    { policy: PARALLEL, pods: statefulPods('u--u'), moves: '+2@r2 +4@r2' },
    { policy: {}, pods: statefulPods('u-uu'), moves: '' },
    { policy: {}, pods: statefulPods('--uu'), moves: '+0@r2' },
  ])('backs off per name after a rejected create: $moves', ({ policy, pods, moves }) => {
    const backOff = { count: 1, untilMs: NOW + 1 };
    const unresolved = [{ act: 'create' as const, pod: 'lobby-1', outcome: 'refused' as const, backOff }];
    const given = { ...STABLE, spec: policy, pods, unresolved, issued: [{ pod: 'lobby-1', revision: 'r2' }] };
    // A GameStatefulSet ignores the workload-wide backoff.
    const waiting = statefulSetPlan({ ...given, backOff: { count: 9, untilMs: NOW + 600_000 } });
    expect([formatOrdinalMoves(waiting), waiting.lookAgainAtMs]).toEqual([moves, NOW + 1]);
    expect(formatOrdinalMoves(statefulSetPlan({ ...given, nowMs: NOW + 1 }))).toContain(
      moves === '+0@r2' ? '+0@r2' : '+1@r2',
    );
  });

  it('forgets a rejected create while a lower ordinal is terminating', () => {
    const { trouble, retired } = statefulSetPlan({
      ...STABLE,
      pods: [terminating(aStatefulPod(0, 'r2').build(), NOW - 600_000)],
      unresolved: [{ act: 'create', pod: 'lobby-1', outcome: 'refused', message: 'exceeded quota' }],
      issued: [{ pod: 'lobby-1', revision: 'r2' }],
    });
    expect([retired, trouble?.reason]).toEqual([['lobby-1'], 'PodTerminating']);
  });

  it('creates nothing at a missing revision', () => {
    const gone = statefulSetPlan({ ...STABLE, revisions: [] });
    expect([gone.moves, gone.blockers[0]?.reason]).toEqual([[], 'RevisionMissing']);
  });

  it('applies createBatch under Parallel and ignores it under OrderedReady', () => {
    const spec = { ...PARALLEL, scaleStrategy: { createBatch: 2 } };
    expect(formatOrdinalMoves(statefulSetPlan({ ...STABLE, spec }))).toBe('+0@r2 +1@r2');
    expect(formatOrdinalMoves(statefulSetPlan({ ...STABLE, spec, pods: statefulPods('uU') }))).toBe('');
    expect(formatOrdinalMoves(statefulSetPlan({ ...STABLE, spec, pods: statefulPods('uu') }))).toBe('+2@r2 +3@r2');
    const later = { spec, pods: statefulPods('u'), status: { createdInFull: true } };
    expect(formatOrdinalMoves(statefulSetPlan({ ...STABLE, ...later }))).toBe('+1@r2 +2@r2 +3@r2 +4@r2');
    expect(
      formatOrdinalMoves(
        statefulSetPlan({ ...STABLE, spec: { scaleStrategy: { createBatch: 2 } }, pods: statefulPods('u') }),
      ),
    ).toBe('+1@r2');
  });
});

describe('the revision of a new pod (kubernetes/kubernetes#70442)', () => {
  const spec = { ...PARALLEL, ...updating({ maxUnavailable: 1 }) };

  it('is stable below the partition and the target beyond it', () => {
    expect(formatOrdinalMoves(statefulSetPlan({ spec, allowance: at(3), pods: statefulPods('-oou-') }))).toBe(
      '+0@r1 +4@r2',
    );
    expect(formatOrdinalMoves(statefulSetPlan({ spec, allowance: at(0), pods: statefulPods('-oouu') }))).toBe('+0@r2');
  });

  it('is stable beyond the partition if a reserved ordinal shifts updated pods below it', () => {
    const reserving = (ordinals: number[], replicas = 5) => ({ ...spec, replicas, reserveOrders: ordinals });
    const planFor = (given: StatefulSetOverrides) =>
      formatOrdinalMoves(statefulSetPlan({ allowance: at(3), ...given }));
    expect(planFor({ spec: reserving([1]), pods: statefulPods('o-ouu') })).toBe('+5@r1');
    expect(planFor({ spec: reserving([1], 6), pods: statefulPods('o-ouu') })).toBe('+5@r1 +6@r2');
    expect(planFor({ spec: reserving([1]), pods: [...statefulPods('o-ouu'), aStatefulPod(5, 'r1').build()] })).toBe('');
    expect(
      planFor({ spec: reserving([1], 6), pods: statefulPods('o-ouu'), issued: [{ pod: 'lobby-5', revision: 'r1' }] }),
    ).toBe('+6@r2');
  });

  it('is the target for pods that a scale-out adds beyond the partition', () => {
    const three = { ...spec, replicas: 3 };
    expect(formatOrdinalMoves(statefulSetPlan({ spec: three, allowance: at(2), pods: statefulPods('ooo') }))).toBe(
      '-2',
    );
    expect(formatOrdinalMoves(statefulSetPlan({ spec, allowance: at(2), pods: statefulPods('oou') }))).toBe(
      '+3@r2 +4@r2',
    );
  });

  it('is stable while paused, unless the partition is a percentage', () => {
    expect(formatOrdinalMoves(statefulSetPlan({ spec, allowance: at(3, true), pods: statefulPods('ooo') }))).toBe(
      '+3@r1 +4@r1',
    );
    expect(formatOrdinalMoves(statefulSetPlan({ spec, allowance: at('60%', true), pods: statefulPods('oo') }))).toBe(
      '+2@r1 +3@r2 +4@r2',
    );
  });

  it('follows the partition under OnDelete', () => {
    const onDelete = { ...PARALLEL, ...updating({}, 'OnDelete') };
    expect(formatOrdinalMoves(statefulSetPlan({ spec: onDelete, allowance: at(3), pods: statefulPods('o-oo-') }))).toBe(
      '+1@r1 +4@r2',
    );
  });

  it('ordered creation waits for a starting pod that only gets a metadata patch', () => {
    const relabeled = [
      revision('r1', 1),
      { ...revision('r2', 2, 'game:r1'), template: { ...templateOf('game:r1'), metadata: {} } },
    ];
    const starting = aStatefulPod(0, 'r1').phase('Pending').notReady().build();
    const result = statefulSetPlan({ spec: updating({}, 'InplaceUpdate'), revisions: relabeled, pods: [starting] });
    expect(formatOrdinalMoves(result)).toBe('patch-metadata 0');
  });

  it('ordered creation waits for a broken lower pod, whether it is replaced or kept', () => {
    expect(formatOrdinalMoves(statefulSetPlan({ pods: statefulPods('ooO') }))).toBe('-2');
    const status = { createdInFull: true };
    expect(formatOrdinalMoves(statefulSetPlan({ status, allowance: at(3), pods: statefulPods('ooO') }))).toBe('');
  });

  it.each<[pods: string, moves: string]>([
    ['O', '-0'],
    ['-', '+0@r2'],
    ['U', ''],
    ['u', '+1@r2'],
    ['oO', '-1'],
    ['Oo', '-0'],
    ['uo', '+2@r2'],
    ['-o', '+0@r2'],
    ['oOo', '-1'],
    ['o-', '+1@r2'],
    ['ooo', '+3@r2'],
    ['oouuu', ''],
  ])(
    'partition 3 keeps no broken pod during an ordered initial creation (kubernetes/kubernetes#67250): %s',
    (pods, moves) => {
      expect(
        formatOrdinalMoves(
          statefulSetPlan({ allowance: at(3), pods: statefulPods(pods), status: { createdInFull: false } }),
        ),
      ).toBe(moves);
    },
  );

  it('the partition applies after the initial creation, under Parallel and while paused', () => {
    const { reached, resolved } = statefulSetPlan({ allowance: at(3), pods: statefulPods('uuuuu') });
    expect([reached, resolved.partition]).toEqual([true, 3]);
    expect(formatOrdinalMoves(statefulSetPlan({ spec, allowance: at(3), pods: statefulPods('O') }))).toBe(
      '+1@r1 +2@r1 +3@r2 +4@r2',
    );
    expect(formatOrdinalMoves(statefulSetPlan({ allowance: at(3, true), pods: statefulPods('O') }))).toBe('');
  });
});

describe('failed pods', () => {
  const pods = [failed(0, 'r1'), aStatefulPod(1, 'r1').build(), failed(2, 'r3')];
  const spec = { replicas: 3 };

  it('OrderedReady replaces them one at a time, lowest ordinal first', () => {
    const result = statefulSetPlan({ spec, pods });
    expect(formatOrdinalMoves(result)).toBe('-0');
    expect(formatOrdinalMoves(statefulSetPlan({ spec, pods: pods.slice(1) }))).toBe('+0@r2');
    expect(formatOrdinalMoves(statefulSetPlan({ spec, pods: [aStatefulPod(0, 'r2').build(), ...pods.slice(1)] }))).toBe(
      '-2',
    );
  });

  it('Parallel replaces them together, then updates the remaining pod within the budget', () => {
    const inPlace = { ...spec, ...PARALLEL, ...updating({ maxUnavailable: 1 }, 'InplaceUpdate') };
    expect(formatOrdinalMoves(statefulSetPlan({ spec: inPlace, pods }))).toBe('-0 -2');
    expect(formatOrdinalMoves(statefulSetPlan({ spec: inPlace, pods: pods.slice(1, 2) }))).toBe('+0@r2 +2@r2');
    expect(formatOrdinalMoves(statefulSetPlan({ spec: inPlace, pods: statefulPods('uou') }))).toBe('close-gate 1');
  });

  it('a failed pod does not block the creation of a lower ordinal', () => {
    const pods = [aStatefulPod(0, 'r2').build(), failed(2, 'r2'), aStatefulPod(3, 'r2').build()];
    expect(formatOrdinalMoves(statefulSetPlan({ ...STABLE, spec: { ...spec, reserveOrders: [3] }, pods }))).toBe(
      '+1@r2',
    );
  });

  it('a failed pod counts toward the initial creation batch', () => {
    const batched = { ...PARALLEL, scaleStrategy: { createBatch: 2 } };
    const given = { ...STABLE, spec: batched, pods: [failed(0, 'r2'), ...statefulPods('-U')] };
    expect(formatOrdinalMoves(statefulSetPlan({ ...given, ...afterFailures('r2') }))).toBe('');
  });

  it('an evicted pod keeps its ordinal until its backoff ends', () => {
    const evicted = [failed(0, 'r2'), ...statefulPods('-u')];
    const waiting = statefulSetPlan({
      ...STABLE,
      spec: { ...spec, ...PARALLEL },
      pods: evicted,
      ...afterFailures('r2'),
    });
    expect([formatOrdinalMoves(waiting), waiting.lookAgainAtMs]).toEqual(['+2@r2', NOW + 2_000]);
  });

  it('the failures of one revision do not delay the pods of another', () => {
    const given = { spec: { ...spec, ...PARALLEL }, pods: [failed(0, 'r1'), failed(1, 'r1'), failed(2, 'r1')] };
    const allowance = { revision: 'r2', partition: 2, paused: false };
    expect(formatOrdinalMoves(statefulSetPlan({ ...given, ...afterFailures('r1', 5), allowance }))).toBe('-2');
  });
});

describe('reserveOrders', () => {
  const reserve = (reserveOrders: number[], replicas = 3, overrides = {}) => ({
    ...STABLE,
    spec: { replicas, reserveOrders, ...overrides },
  });

  it('skips reserved ordinals on scale-out and scale-in', () => {
    expect(formatOrdinalMoves(statefulSetPlan({ ...reserve([1], 3, PARALLEL) }))).toBe('+0@r2 +2@r2 +3@r2');
    expect(formatOrdinalMoves(statefulSetPlan({ ...reserve([1], 2, PARALLEL), pods: statefulPods('u-uu') }))).toBe(
      '-3',
    );
  });

  it('deletes the pod at a reserved ordinal before it creates the replacement', () => {
    const first = statefulSetPlan({ ...reserve([1]), pods: statefulPods('uuu') });
    expect([formatOrdinalMoves(first), first.moves[0]?.reason]).toEqual(['-1', 'spec.reserveOrders has ordinal 1']);
    expect(formatOrdinalMoves(statefulSetPlan({ ...reserve([1]), pods: statefulPods('u-u') }))).toBe('+3@r2');
  });

  it('creates the replacement first if maxUnavailable is 0', () => {
    const spec = { ...PARALLEL, ...updating({ maxUnavailable: 0, maxSurge: 1 }) };
    expect(formatOrdinalMoves(statefulSetPlan({ ...reserve([1], 3, spec), pods: statefulPods('uuu') }))).toBe('+3@r2');
    expect(formatOrdinalMoves(statefulSetPlan({ ...reserve([1], 3, spec), pods: statefulPods('uuuu') }))).toBe('-1');
  });

  it('deletes a higher surplus ordinal before the reserved one', () => {
    const pods = [...statefulPods('uuu'), aStatefulPod(7, 'r2').build()];
    expect(formatOrdinalMoves(statefulSetPlan({ ...reserve([1]), pods }))).toBe('-7');
  });

  it('applies the partition to positions, not ordinals', () => {
    const spec = { replicas: 4, reserveOrders: [0, 2], ...PARALLEL, ...updating({ maxUnavailable: 4 }) };
    expect(formatOrdinalMoves(statefulSetPlan({ spec, allowance: at(2), pods: statefulPods('-o-ooo') }))).toBe('-5 -4');
    expect(formatOrdinalMoves(statefulSetPlan({ spec, allowance: at(2) }))).toBe('+1@r1 +3@r1 +4@r2 +5@r2');
  });
});
