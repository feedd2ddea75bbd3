import { describe, expect, it } from 'vitest';
import { revision } from '../../../../test/support/fixtures/pods.ts';
import {
  aStatefulPod,
  formatOrdinalMoves,
  PARALLEL,
  statefulPods,
  statefulSetPlan,
  updating,
} from '../../../../test/support/fixtures/stateful-sets.ts';

const at = (partition: number | string) => ({ revision: 'r2', partition, paused: false });

describe('broken and superseded pods under a partition', () => {
  const spec = updating({ maxUnavailable: 1 });

  it.each(['Parallel', 'OrderedReady'] as const)('updates the broken pod first (%s)', (policy) => {
    const changes = { spec: { ...spec, podManagementPolicy: policy }, allowance: at(3) };
    expect(formatOrdinalMoves(statefulSetPlan({ ...changes, pods: statefulPods('uooOo') }))).toBe('-3');
    expect(statefulSetPlan({ ...changes, pods: statefulPods('uoouo') }).reached).toBe(true);
  });

  it('ordered creation waits for a broken pod, whether it is kept or replaced', () => {
    const status = { createdInFull: true };
    const replicas = { ...spec, replicas: 6 };
    expect(
      formatOrdinalMoves(statefulSetPlan({ spec: replicas, status, allowance: at(3), pods: statefulPods('uooOo') })),
    ).toBe('-3');
    expect(
      formatOrdinalMoves(statefulSetPlan({ spec: replicas, status, allowance: at(4), pods: statefulPods('uooOo') })),
    ).toBe('');
  });

  const superseded = (three: 'ready' | 'broken') => {
    const pod = aStatefulPod(3, 'r3');
    return [...statefulPods('ooo'), (three === 'broken' ? pod.notReady() : pod).build(), aStatefulPod(4, 'r3').build()];
  };

  it.each(['Parallel', 'OrderedReady'] as const)(
    'reverts a broken superseded pod below the partition to the stable revision (%s)',
    (policy) => {
      const status = { createdInFull: true };
      const changes = { spec: { ...spec, podManagementPolicy: policy }, status, allowance: at(4) };
      const first = statefulSetPlan({ ...changes, pods: superseded('broken') });
      expect([formatOrdinalMoves(first), first.moves[0]]).toMatchObject([
        '-3',
        { spends: false, reason: expect.stringContaining('r1') },
      ]);
      const gone = superseded('broken').filter(({ metadata }) => metadata.name !== 'lobby-3');
      expect(formatOrdinalMoves(statefulSetPlan({ ...changes, pods: gone }))).toBe('+3@r1');
      const back = [...statefulPods('oooo'), aStatefulPod(4, 'r3').build()];
      expect(formatOrdinalMoves(statefulSetPlan({ ...changes, pods: back }))).toBe('-4');
    },
  );

  it('reverts a broken superseded pod beyond the partition that offsets an updated pod below it (Parallel)', () => {
    const pods = [...statefulPods('oouo'), aStatefulPod(4, 'r3').notReady().build()];
    const result = statefulSetPlan({ spec: { ...spec, ...PARALLEL }, allowance: at(4), pods });
    expect([formatOrdinalMoves(result), result.moves[0]?.reason]).toEqual([
      '-4',
      'it is broken and is reverted from r3 to r1',
    ]);
    expect(
      formatOrdinalMoves(statefulSetPlan({ spec: { ...spec, ...PARALLEL }, allowance: at(4), pods: pods.slice(0, 4) })),
    ).toBe('+4@r1');
  });

  it('updates fewer pods while others are reverted, to preserve the partition', () => {
    const old = (ordinal: number) => aStatefulPod(ordinal, 'r3').notReady().build();
    const pods = [...statefulPods('uu'), old(2), old(3), old(4), aStatefulPod(5, 'r1').build()];
    const six = { ...spec, ...PARALLEL, replicas: 6 };
    expect(formatOrdinalMoves(statefulSetPlan({ spec: six, allowance: at(2), pods }))).toBe('-2 -4');
  });

  it('updates healthy superseded pods first under Parallel, and by ordinal under OrderedReady', () => {
    const pods = [
      ...statefulPods('oo'),
      aStatefulPod(2, 'r3').build(),
      aStatefulPod(3, 'r1').build(),
      aStatefulPod(4, 'r1').build(),
    ];
    const planFor = (partition: number, overrides = {}) =>
      formatOrdinalMoves(statefulSetPlan({ spec: { ...spec, ...overrides }, allowance: at(partition), pods }));
    expect([planFor(2, PARALLEL), planFor(3, PARALLEL), planFor(2)]).toEqual(['-2', '-4', '-4']);
  });

  it('keeps a healthy superseded pod, and reverts none while paused or under OnDelete', () => {
    const changes = { spec: { ...spec, ...PARALLEL }, allowance: at(4) };
    expect(formatOrdinalMoves(statefulSetPlan({ ...changes, pods: superseded('ready') }))).toBe('-4');
    const pods = superseded('broken');
    expect(statefulSetPlan({ ...changes, allowance: { ...at(4), paused: true }, pods }).moves).toEqual([]);
    const onDelete = { ...PARALLEL, ...updating({}, 'OnDelete') };
    expect(statefulSetPlan({ ...changes, spec: onDelete, pods }).moves).toEqual([]);
  });

  it('OrderedReady skips a pod that fallback Fail keeps', () => {
    const revisions = [revision('r1', 1), revision('r2', 2), revision('r3', 3)];
    Object.assign(revisions[0]!.template.spec, { hostNetwork: true });
    const updateStrategy = { type: 'InplaceUpdate', inPlaceUpdateStrategy: { fallback: 'Fail' } } as const;
    const pods = [aStatefulPod(0, 'r3').build(), aStatefulPod(1, 'r1').build()];
    expect(formatOrdinalMoves(statefulSetPlan({ spec: { replicas: 2, updateStrategy }, revisions, pods }))).toBe(
      'close-gate 0',
    );
  });
});
