import { describe, expect, it } from 'vitest';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { revision } from '../../../../test/support/fixtures/pods.ts';
import {
  aSetPod,
  halfWayPod,
  PARALLEL,
  setPlan,
  setPods,
  terminating,
  told,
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
    expect(told(setPlan({ spec: surging(2), pods: setPods(pods) }))).toBe(moves);
  });

  it('limits the surge to the pods beyond the partition', () => {
    expect(told(setPlan({ spec: surging('50%'), allowance: at(3), pods: setPods('ooooo') }))).toBe('+5@r2 +6@r2');
  });

  it('updates a pod only after the surge pod is available if maxUnavailable is 0', () => {
    expect(told(setPlan({ spec: surging(1), pods: setPods('ooooou') }))).toBe('-4');
    expect(told(setPlan({ spec: surging(1), pods: setPods('oooooU') }))).toBe('');
  });

  it('keeps surge pods until the last slot is updated and in service', () => {
    expect(told(setPlan({ spec: surging(1, 1), pods: setPods('Uuuuuu') }))).toBe('');
    expect(told(setPlan({ spec: surging(1, 1), pods: setPods('uuuuuu') }))).toBe('-5');
  });

  it('surges for a partly updated pod, even below a raised partition', () => {
    const spec = { ...PARALLEL, ...updating({ maxSurge: 2, maxUnavailable: 0 }, 'InplaceUpdate') };
    const pods = [halfWayPod(0, false), ...setPods('-oo')];
    expect(told(setPlan({ spec: { replicas: 3, ...spec }, allowance: at(3), pods }))).toBe('+3@r2');
    expect(told(setPlan({ spec: { replicas: 3, ...spec }, allowance: at(3), pods: setPods('uoo') }))).toBe('');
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
    const pods = [...setPods('uo'), aSetPod(2, 'r0').build(), aSetPod(3, 'r1').build()];
    expect(told(setPlan({ spec, allowance: at(2), revisions, pods }))).toBe('+4@r2');
  });

  it('does not surge for an updated pod that is not ready', () => {
    expect(told(setPlan({ spec: surging(1, 1), pods: setPods('Uuuuu') }))).toBe('');
  });

  it('updates a surge pod of a superseded revision', () => {
    const pods = [...setPods('oooo'), aSetPod(4, 'r2').build(), aSetPod(5, 'r3').build()];
    expect(told(setPlan({ spec: surging(1, 1), pods }))).toBe('-5 -3');
  });

  it('keeps updated surge pods while paused, but creates none', () => {
    expect(told(setPlan({ spec: surging(2), allowance: at(3, true), pods: setPods('oooouu') }))).toBe('');
    expect(told(setPlan({ spec: surging(2), allowance: at(3, true), pods: setPods('ooooo') }))).toBe('');
  });

  it.each([
    { when: 'paused', paused: true, moves: '-4 -3' },
    { when: 'not paused', paused: false, moves: '-4 -3 -2' },
  ])('does not count old pods left by a scale-in as surge: $when', ({ paused, moves }) => {
    const spec = { ...surging(2, 1), replicas: 3 };
    const result = setPlan({ spec, allowance: at(0, paused), pods: setPods('ooooo') });
    const scaledIn = result.moves.filter((move) => 'reason' in move && move.reason.includes('beyond replicas'));
    expect([told(result), scaledIn.length]).toEqual([moves, 2]);
  });

  it('uses the next ordinal if a surge pod is terminating or unreachable', () => {
    const lost = (pod: ReturnType<typeof aSetPod>) => pod.node('node-2').notReady().build();
    const nodes = { 'node-1': { ready: true }, 'node-2': { ready: false } };
    const planFor = (extra: Pod) => told(setPlan({ spec: surging(2), nodes, pods: [...setPods('ouuuu'), extra] }));
    expect(planFor(terminating(lost(aSetPod(5, 'r2'))))).toBe('+6@r2');
    expect(planFor(lost(aSetPod(5, 'r2')))).toBe('+6@r2');
    expect(planFor(aSetPod(5, 'r2').build())).toBe('-0');
  });

  it('deletes surge pods on rollback', () => {
    const stable = { revision: 'r1', partition: 0, paused: false };
    const result = setPlan({ spec: surging(1, 1), allowance: stable, updateRevision: 'r1', pods: setPods('ooooou') });
    expect(told(result)).toBe('-5');
  });
});

describe('reaching the allowance', () => {
  const reached = (pods: string, partition: number, spec = {}) =>
    setPlan({ spec, allowance: at(partition), pods: setPods(pods) }).reached;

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
    const result = setPlan({ spec: PARALLEL, allowance: at(3), pods: setPods('uoouo') });
    expect([told(result), result.reached]).toEqual(['', true]);
  });

  it('counts three old and two updated pods at partition 3 of five', () => {
    const { counts } = setPlan({ allowance: at(3), pods: setPods('ooouu') });
    expect(counts).toMatchObject({ perRevision: { r1: 3, r2: 2 }, updated: 2, updatedReady: 2, ready: 5, replicas: 5 });
  });
});
