import { describe, expect, it } from 'vitest';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { anIndexedPod, planWithIndexes, rangeOf } from '../../../../test/support/fixtures/indexes.ts';
import { aReadyPod, filterMoves, plan } from '../../../../test/support/fixtures/plans.ts';
import { aPod, NOW, revision } from '../../../../test/support/fixtures/pods.ts';
import { getPodIndex, withIndex } from '../../../pods/pod-index.ts';
import { UNNUMBERED_ANNOTATION } from '../../../well-known-keys.ts';

const DRAIN = { hook: { templateName: 'drain' } };

const terminating = (index: number) =>
  anIndexedPod(index).with((pod) => {
    pod.metadata.deletionTimestamp = new Date(NOW).toISOString();
  });
const createdIndexes = (result: ReturnType<typeof plan>) =>
  filterMoves(result, 'create').map((move) => (move.act === 'create' ? move.index : undefined));

describe('pod indexes', () => {
  it('assigns 4 if 1, 2 and 3 of the range [1,5) are taken', () => {
    const pods = [1, 2, 3].map((index) => anIndexedPod(index).build());
    expect(createdIndexes(planWithIndexes(rangeOf(1, 5), { spec: { replicas: 4 }, pods }))).toEqual([4]);
  });

  it('assigns indexes at either revision, and none once the range is exhausted', () => {
    const pods = [anIndexedPod(0, 'r1').build(), anIndexedPod(1).build()];
    const result = planWithIndexes(rangeOf(0, 4), {
      spec: { replicas: 4, updateStrategy: { maxSurge: 1 } },
      ...{ stableRevision: 'r1', allowance: { revision: 'r2', partition: 3, paused: false } },
      pods: [...pods, aPod('r2').build()],
      issued: [],
    });
    expect(
      filterMoves(result, 'create').map((move) => [
        move.act === 'create' && move.revision,
        'index' in move && move.index,
      ]),
    ).toEqual([['r1', 2]]);
    const short = planWithIndexes(rangeOf(0, 4), {
      spec: { replicas: 4, updateStrategy: { maxSurge: 2, maxUnavailable: 0 } },
      ...{ stableRevision: 'r1', allowance: { revision: 'r2', partition: 0, paused: false } },
      pods: [anIndexedPod(0, 'r1').build(), anIndexedPod(1, 'r1').build(), aPod('r1').build()],
    });
    expect(createdIndexes(short)).toEqual([2, 3, undefined]);
    expect(filterMoves(short, 'create').map((move) => 'isUnnumbered' in move)).toEqual([false, false, true]);
  });

  describe('a surge pod created beyond the index range', () => {
    const surgeOf = (revisionName: string) =>
      aPod(revisionName, 'lobby-surge')
        .annotated({ [UNNUMBERED_ANNOTATION]: 'true' })
        .build();
    const surge = surgeOf('r2');
    const [zero, one] = [anIndexedPod(0).build(), anIndexedPod(1).build()];
    const updateStrategy = { maxSurge: 1, maxUnavailable: 0 };
    const planFor = (pods: Pod[], spec: object = {}, overrides = {}) =>
      planWithIndexes(rangeOf(0, 3), { spec: { replicas: 3, updateStrategy, ...spec }, pods, ...overrides });

    it('is deleted after a pod with the free index replaces it', () => {
      const first = planFor([zero, one, surge]);
      expect([createdIndexes(first), filterMoves(first, 'delete'), first.reached]).toEqual([[2], [], false]);
      const then = planFor([zero, one, surge, anIndexedPod(2).build()]);
      expect([then.moves.map(({ act, pod }) => [act, pod]), then.reached]).toEqual([
        [['delete', 'lobby-surge']],
        false,
      ]);
      expect(planFor([zero, one, anIndexedPod(2).build()])).toMatchObject({ moves: [], reached: true });
    });

    it('is deleted immediately if the budget allows', () => {
      const result = planFor([zero, one, surge], { updateStrategy: { maxUnavailable: 1 } });
      expect(result.moves).toMatchObject([
        { act: 'delete', reason: 'it has no index and is replaced by a pod with one' },
      ]);
    });

    it('is replaced at the stable revision if it is old and the partition keeps it', () => {
      const four = [anIndexedPod(0, 'r1').build(), anIndexedPod(1, 'r1').build(), surge];
      const given = {
        stableRevision: 'r1',
        updateRevision: 'r3',
        allowance: { revision: 'r3', partition: 3, paused: false },
      };
      const revisions = ['r1', 'r2', 'r3'].map((name, number) => revision(name, number));
      const first = planFor(four, {}, { ...given, revisions });
      expect(first.moves).toMatchObject([{ act: 'create', revision: 'r1', index: 2 }]);
      const then = planFor([...four, anIndexedPod(2, 'r1').build()], {}, { ...given, revisions });
      expect(then.moves).toMatchObject([{ act: 'delete', pod: 'lobby-surge' }]);
    });

    it('adds no update surge under a partition, which would recreate pods forever', () => {
      const four = [anIndexedPod(0, 'r1').build(), surgeOf('r1'), anIndexedPod(1).build(), anIndexedPod(2).build()];
      const held = { stableRevision: 'r1', allowance: { revision: 'r2', partition: 2, paused: false } };
      const spec = { replicas: 4, updateStrategy: { maxSurge: 2, maxUnavailable: 0 } };
      const planFor = (pods: Pod[]) => planWithIndexes(rangeOf(0, 5), { spec, pods, ...held });
      expect(planFor(four).moves).toMatchObject([{ act: 'create', revision: 'r1', index: 3 }]);
      expect(planFor([...four, anIndexedPod(3, 'r1').notReady().build()]).moves).toEqual([]);
      expect(planFor([...four, anIndexedPod(3, 'r1').build()]).moves).toMatchObject([
        { act: 'delete', pod: 'lobby-surge' },
      ]);
    });

    it('waits for the index of a terminating pod', () => {
      const result = planFor([zero, one, terminating(2).build(), surge]);
      expect([result.moves, result.reached, result.blockers[0]?.reason]).toEqual([[], false, 'WaitsForIndex']);
    });

    it.each([
      ['while the update needs it', [zero, anIndexedPod(1, 'r1').build(), surge], { stableRevision: 'r1' }, ['create']],
      [
        'while the update is paused',
        [zero, one, surge],
        { allowance: { revision: 'r2', partition: 0, paused: true } },
        [],
      ],
      ['if it predates indexes being enabled', [zero, one, aReadyPod('r2')], {}, []],
    ])('stays %s', (_title, pods, overrides, want) => {
      const result = planFor(pods, {}, { updateRevision: 'r2', ...overrides });
      expect(result.moves.map(({ act }) => act)).toEqual(want);
    });

    it('stays while a pod that is waiting for its hook holds the last index', () => {
      const scaleStrategy = { podsToDelete: [zero.metadata.name] };
      const result = planFor([zero, one, anIndexedPod(2).build(), surge], {
        scaleStrategy,
        preDeleteUpdateStrategy: DRAIN,
      });
      expect(result.moves.filter(({ pod }) => pod === 'lobby-surge')).toEqual([]);
    });
  });

  it('assigns the smallest indexes first and skips those of issued names', () => {
    const pods = [anIndexedPod(1).build()];
    const issued = [{ pod: 'lobby-x', revision: 'r2', index: 0 }];
    expect(createdIndexes(planWithIndexes(rangeOf(0, 9), { spec: { replicas: 4 }, pods, issued }))).toEqual([2, 3]);
  });

  it('reuses the index when it retries a create', () => {
    const issued = [{ pod: 'lobby-x', revision: 'r2', index: 7 }];
    const unresolved = [{ act: 'create' as const, pod: 'lobby-x', outcome: 'unknown' as const }];
    const result = planWithIndexes(rangeOf(0, 9), { spec: { replicas: 1 }, issued, unresolved });
    expect(result.moves).toMatchObject([{ act: 'create', pod: 'lobby-x', index: 7 }]);
  });

  it('waits for the index of a terminating pod and reports a blocker', () => {
    const pods = [anIndexedPod(0).build(), terminating(1).build()];
    const result = planWithIndexes(rangeOf(0, 2), { spec: { replicas: 2 }, pods });
    expect(result.moves).toEqual([]);
    expect(result.blockers).toMatchObject([{ reason: 'WaitsForIndex', pod: pods[1]!.metadata.name }]);
    expect(result.inTransition).toBe(true);
    expect(createdIndexes(planWithIndexes(rangeOf(0, 3), { spec: { replicas: 2 }, pods }))).toEqual([2]);
  });

  it.each<[range: string | undefined, replicas: number, why: string]>([
    [undefined, 2, 'must be JSON'],
    ['0-10', 2, 'must be JSON'],
    [rangeOf(5, 5), 2, 'must be JSON'],
    [rangeOf(-1, 5), 2, 'must be JSON'],
    [JSON.stringify({ podStartIndex: '0', podEndIndex: 5 }), 2, 'must be JSON'],
    [rangeOf(0, 2), 3, 'has 2 indexes, which is less than replicas (3)'],
  ])('range %s for %i replicas blocks creation and recreation, but not scale-in', (range, replicas, why) => {
    const result = planWithIndexes(range, { spec: { replicas }, pods: [aReadyPod('r2')] });
    expect(result.moves).toEqual([]);
    expect(result.blockers[0]).toMatchObject({ reason: 'FailedScale', message: expect.stringContaining(why) });
    const allowance = { revision: 'r2', partition: 0, paused: false };
    const update = { stableRevision: 'r1', allowance, pods: [aReadyPod('r1'), aReadyPod('r1'), aReadyPod('r1')] };
    expect(planWithIndexes(range, { spec: { replicas: 3 }, ...update }).moves).toEqual([]);
    const updateStrategy = { type: 'InplaceUpdate' as const };
    expect(
      filterMoves(planWithIndexes(range, { spec: { replicas: 3, updateStrategy }, ...update }), 'close-gate'),
    ).toHaveLength(1);
    const fewer = planWithIndexes(range === rangeOf(0, 2) ? undefined : range, {
      spec: { replicas: 1 },
      pods: [aReadyPod('r2'), aReadyPod('r2')],
    });
    expect(filterMoves(fewer, 'delete')).toHaveLength(1);
  });

  it('deletes pods without a unique index first', () => {
    const duplicate = anIndexedPod(1)
      .with((pod) => {
        pod.metadata.creationTimestamp = new Date(NOW - 1_000).toISOString();
      })
      .build();
    const pods = [anIndexedPod(0).build(), anIndexedPod(1).build(), duplicate, aReadyPod('r2')];
    const result = planWithIndexes(rangeOf(0, 9), {
      spec: { replicas: 2, updateStrategy: { maxUnavailable: '100%' } },
      pods,
    });
    expect(
      filterMoves(result, 'delete')
        .map(({ pod }) => pod)
        .sort(),
    ).toEqual([duplicate, pods[3]!].map(({ metadata }) => metadata.name).sort());
  });

  it('assigns no index if indexes are disabled', () => {
    expect(createdIndexes(plan({ spec: { replicas: 1 }, stableRevision: 'r2' }))).toEqual([undefined]);
  });
});

describe('applying an index to a pod', () => {
  const container = {
    name: 'game',
    env: [
      { name: 'POD_INDEX', value: 'x' },
      { name: 'URL', value: '/$(POD_INDEX)' },
    ],
  };
  const pod = aPod('r2')
    .with(({ spec }) => Object.assign(spec, { containers: [container, { name: 'side' }] }))
    .build();

  it('sets the annotation and puts POD_INDEX first in the env of every container', () => {
    const result = withIndex(pod, { index: 4 });
    expect(getPodIndex(result)).toBe(4);
    const variable = { name: 'POD_INDEX', value: '4' };
    expect(result.spec.containers).toEqual([
      { name: 'game', env: [variable, { name: 'URL', value: '/$(POD_INDEX)' }] },
      { name: 'side', env: [variable] },
    ]);
  });

  it('annotates a pod created beyond the range', () => {
    expect(withIndex(pod, { isUnnumbered: true }).metadata.annotations).toMatchObject({
      [UNNUMBERED_ANNOTATION]: 'true',
    });
  });

  it('leaves the pod unchanged if indexes are disabled', () => {
    expect(withIndex(pod, {})).toBe(pod);
    expect(getPodIndex(pod)).toBeUndefined();
  });
});
