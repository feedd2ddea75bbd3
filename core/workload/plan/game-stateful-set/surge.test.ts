import { describe, expect, it } from 'vitest';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { revision } from '../../../../test/support/fixtures/pods.ts';
import {
  aPartlyUpdatedPod,
  aStatefulPod,
  formatOrdinalMoves,
  PARALLEL,
  statefulPods,
  statefulSetPlan,
  terminating,
  updating,
} from '../../../../test/support/fixtures/stateful-sets.ts';

const at = (partition: number | string, paused = false) => ({ revision: 'r2', partition, paused });
const surging = (maxSurge: number | string, maxUnavailable: number | string = 0) => ({
  ...PARALLEL,
  ...updating({ maxSurge, maxUnavailable }),
});

describe('maxSurge', () => {
  it.each([
    { updated: 'none is updated', pods: 'ooooo', moves: '+5@r2 +6@r2' },
    { updated: 'four are updated', pods: 'ouuuu', moves: '+5@r2' },
    { updated: 'all are updated', pods: 'uuuuu', moves: '' },
  ])('creates at most one surge pod per old pod with maxSurge 2 of five: $updated', ({ pods, moves }) => {
    expect(formatOrdinalMoves(statefulSetPlan({ spec: surging(2), pods: statefulPods(pods) }))).toBe(moves);
  });

  it('limits the surge to the pods beyond the partition', () => {
    expect(
      formatOrdinalMoves(statefulSetPlan({ spec: surging('50%'), allowance: at(3), pods: statefulPods('ooooo') })),
    ).toBe('+5@r2 +6@r2');
  });

  it('updates a pod only after the surge pod is available if maxUnavailable is 0', () => {
    expect(formatOrdinalMoves(statefulSetPlan({ spec: surging(1), pods: statefulPods('ooooou') }))).toBe('-4');
    expect(formatOrdinalMoves(statefulSetPlan({ spec: surging(1), pods: statefulPods('oooooU') }))).toBe('');
  });

  it('keeps surge pods until the last slot is updated and in service', () => {
    expect(formatOrdinalMoves(statefulSetPlan({ spec: surging(1, 1), pods: statefulPods('Uuuuuu') }))).toBe('');
    expect(formatOrdinalMoves(statefulSetPlan({ spec: surging(1, 1), pods: statefulPods('uuuuuu') }))).toBe('-5');
  });

  it('surges for a partly updated pod, even below a raised partition', () => {
    const spec = { ...PARALLEL, ...updating({ maxSurge: 2, maxUnavailable: 0 }, 'InplaceUpdate') };
    const pods = [aPartlyUpdatedPod(0, false), ...statefulPods('-oo')];
    expect(formatOrdinalMoves(statefulSetPlan({ spec: { replicas: 3, ...spec }, allowance: at(3), pods }))).toBe(
      '+3@r2',
    );
    expect(
      formatOrdinalMoves(
        statefulSetPlan({ spec: { replicas: 3, ...spec }, allowance: at(3), pods: statefulPods('uoo') }),
      ),
    ).toBe('');
  });

  it('surges if a pod kept by fallback Fail already offsets an updated pod below the partition', () => {
    const spec = { replicas: 4, ...surging(1) };
    spec.updateStrategy = {
      ...spec.updateStrategy,
      type: 'InplaceUpdate',
      inPlaceUpdateStrategy: { fallback: 'Fail' },
    };
    const revisions = [revision('r0', 1), revision('r1', 2), revision('r2', 3)];
    revisions[0]!.template.spec.containers[0]!.env = [{ name: 'MODE', value: 'old' }];
    const pods = [...statefulPods('uo'), aStatefulPod(2, 'r0').build(), aStatefulPod(3, 'r1').build()];
    expect(formatOrdinalMoves(statefulSetPlan({ spec, allowance: at(2), revisions, pods }))).toBe('+4@r2');
  });

  it('does not surge for an updated pod that is not ready', () => {
    expect(formatOrdinalMoves(statefulSetPlan({ spec: surging(1, 1), pods: statefulPods('Uuuuu') }))).toBe('');
  });

  it('updates a surge pod of a superseded revision', () => {
    const pods = [...statefulPods('oooo'), aStatefulPod(4, 'r2').build(), aStatefulPod(5, 'r3').build()];
    expect(formatOrdinalMoves(statefulSetPlan({ spec: surging(1, 1), pods }))).toBe('-5 -3');
  });

  it('keeps updated surge pods while paused, but creates none', () => {
    expect(
      formatOrdinalMoves(statefulSetPlan({ spec: surging(2), allowance: at(3, true), pods: statefulPods('oooouu') })),
    ).toBe('');
    expect(
      formatOrdinalMoves(statefulSetPlan({ spec: surging(2), allowance: at(3, true), pods: statefulPods('ooooo') })),
    ).toBe('');
  });

  it.each([
    { when: 'paused', paused: true, moves: '-4 -3' },
    { when: 'not paused', paused: false, moves: '-4 -3 -2' },
  ])('does not count old pods left by a scale-in as surge: $when', ({ paused, moves }) => {
    const spec = { ...surging(2, 1), replicas: 3 };
    const result = statefulSetPlan({ spec, allowance: at(0, paused), pods: statefulPods('ooooo') });
    const scaledIn = result.moves.filter((move) => 'reason' in move && move.reason.includes('beyond replicas'));
    expect([formatOrdinalMoves(result), scaledIn.length]).toEqual([moves, 2]);
  });

  it('uses the next ordinal if a surge pod is terminating or unreachable', () => {
    const lost = (pod: ReturnType<typeof aStatefulPod>) => pod.node('node-2').notReady().build();
    const nodes = { 'node-1': { ready: true }, 'node-2': { ready: false } };
    const planFor = (extra: Pod) =>
      formatOrdinalMoves(statefulSetPlan({ spec: surging(2), nodes, pods: [...statefulPods('ouuuu'), extra] }));
    expect(planFor(terminating(lost(aStatefulPod(5, 'r2'))))).toBe('+6@r2');
    expect(planFor(lost(aStatefulPod(5, 'r2')))).toBe('+6@r2');
    expect(planFor(aStatefulPod(5, 'r2').build())).toBe('-0');
  });

  it('deletes surge pods on rollback', () => {
    const stable = { revision: 'r1', partition: 0, paused: false };
    const result = statefulSetPlan({
      spec: surging(1, 1),
      allowance: stable,
      updateRevision: 'r1',
      pods: statefulPods('ooooou'),
    });
    expect(formatOrdinalMoves(result)).toBe('-5');
  });
});

describe('reaching the allowance', () => {
  const reached = (pods: string, partition: number, spec = {}) =>
    statefulSetPlan({ spec, allowance: at(partition), pods: statefulPods(pods) }).reached;

  it.each<[pods: string, partition: number, isReached: boolean]>([
    ['ooouu', 3, true],
    ['oooou', 3, false],
    ['oooUu', 3, false],
    ['OOOuu', 3, true],
    ['uuouu', 3, true],
    ['ouuuu', 3, true],
    ['ooooo', 5, true],
    ['uuuuu', 0, true],
    ['uuuu-', 0, false],
  ])('%s under partition %i: %s', (pods, partition, isReached) => {
    expect(reached(pods, partition)).toBe(isReached);
  });

  it('is not reached while surge pods remain', () => {
    expect(reached('uuuuuu', 0, surging(1))).toBe(false);
    expect(reached('oooouu', 3, surging(1))).toBe(false);
  });

  it('counts an updated pod below the partition toward the allowance', () => {
    const result = statefulSetPlan({ spec: PARALLEL, allowance: at(3), pods: statefulPods('uoouo') });
    expect([formatOrdinalMoves(result), result.reached]).toEqual(['', true]);
  });

  it('counts three old and two updated pods at partition 3 of five', () => {
    const { counts } = statefulSetPlan({ allowance: at(3), pods: statefulPods('ooouu') });
    expect(counts).toMatchObject({ perRevision: { r1: 3, r2: 2 }, updated: 2, updatedReady: 2, ready: 5, replicas: 5 });
  });
});
