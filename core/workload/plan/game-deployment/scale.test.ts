import { describe, expect, it } from 'vitest';
import type { Pod } from '../../../../crds/kubernetes.ts';
import {
  afterFailures,
  anUnreadyPod,
  aReadyPod,
  createdRevisions,
  deletedRevisions,
  filterMoves,
  plan,
} from '../../../../test/support/fixtures/plans.ts';
import { aPod, aWorkload, NOW, pods } from '../../../../test/support/fixtures/pods.ts';

describe('GameDeployment scaling', () => {
  const at = (partition: number | string, paused = false) => ({ revision: 'r2', partition, paused });
  it('does nothing if the pod count matches replicas', () => {
    expect(plan({ spec: { replicas: 1 }, pods: pods(1, 'r2') }).moves).toEqual([]);
  });

  it('updates no pod while paused with three old pods and partition 1', () => {
    const given = [...pods(3, 'r1'), ...pods(2, 'r2')];
    const result = plan({ spec: { replicas: 5 }, allowance: at(1, true), pods: given });
    expect([result.reached, result.moves]).toEqual([false, []]);
  });

  it('removes the abandoned surge, and no stable pod, while the return of a member waits', () => {
    const given = [...pods(3, 'r1'), ...pods(1, 'r2')];
    const workload = aWorkload({ replicas: 3, updateStrategy: { maxSurge: 1 } });
    workload.metadata.labels = { 'holdfast.dev/release': 'shards' };
    const result = plan({ workload, updateRevision: 'r1', allowance: { ...at(0, true), revision: 'r1' }, pods: given });
    expect(deletedRevisions(result, given)).toEqual(['r2']);
  });

  it('has not reached a partition while it deletes the last pod that the surge replaces', () => {
    const given = [...pods(4, 'r1'), ...pods(2, 'r2')];
    const result = plan({ spec: { replicas: 5, updateStrategy: { maxSurge: 2 } }, allowance: at(3), pods: given });
    expect([deletedRevisions(result, given), result.reached]).toEqual([['r1'], false]);
  });

  it('scales in one old pod with seven pods, five replicas and maxSurge 1', () => {
    const given = [...pods(3, 'r1'), ...pods(4, 'r2')];
    const result = plan({
      spec: { replicas: 5, updateStrategy: { maxSurge: 1, maxUnavailable: 0 } },
      allowance: at(1),
      pods: given,
    });
    expect(deletedRevisions(result, given)).toEqual(['r1', 'r1']);
    expect(filterMoves(result, 'delete').map(({ reason }) => reason)).toEqual([
      'more pods than replicas (5)',
      'r1 becomes r2',
    ]);
  });

  it.each([
    { when: 'both updated pods are ready', last: aReadyPod('r2'), isReached: true },
    { when: 'one updated pod is not ready', last: anUnreadyPod('r2'), isReached: false },
  ])('partition 1 of three is reached if $when: $isReached', ({ last, isReached }) => {
    const given = [...pods(1, 'r1'), aReadyPod('r2'), last];
    expect(plan({ spec: { replicas: 3 }, allowance: at(1), pods: given }).reached).toBe(isReached);
  });

  it.each([
    { title: 'no maxSurge', updateStrategy: {} },
    { title: 'maxSurge 0', updateStrategy: { maxSurge: 0 } },
    { title: 'maxSurge 1', updateStrategy: { maxSurge: 1 } },
  ])('replaces a lost old pod at the stable revision with $title', ({ updateStrategy }) => {
    const result = plan({
      spec: { replicas: 4, updateStrategy },
      allowance: at(3),
      pods: [...pods(2, 'r1'), aReadyPod('r2')],
    });
    expect(createdRevisions(result)).toEqual(['r1']);
  });

  it.each([
    { partition: 2, old: 2, fresh: 3, replicas: 3, expected: ['r2', 'r2'] },
    { partition: 2, old: 4, fresh: 1, replicas: 3, expected: ['r1', 'r1'] },
    { partition: 0, old: 1, fresh: 4, replicas: 2, expected: ['r1', 'r2', 'r2'] },
  ])(
    'scales in old pods beyond the partition first: $old old, $fresh updated, partition $partition',
    ({ partition, old, fresh, replicas, expected }) => {
      const given = [...pods(old, 'r1'), ...pods(fresh, 'r2')];
      const result = plan({
        spec: { replicas, updateStrategy: { maxUnavailable: '100%' } },
        allowance: at(partition),
        pods: given,
      });
      expect(deletedRevisions(result, given)).toEqual(expected);
    },
  );

  it('deletes the old pod beyond the partition and takes the rest of the surplus from updated pods', () => {
    const given = [...pods(2, 'r1'), ...pods(3, 'r2')];
    const result = plan({
      spec: { replicas: 2, updateStrategy: { maxUnavailable: '100%' } },
      allowance: at(1),
      pods: given,
    });
    expect(deletedRevisions(result, given)).toEqual(['r1', 'r2', 'r2']);
  });

  it('deletes an updated pod if no old pod is beyond the partition', () => {
    const given = [...pods(2, 'r1'), ...pods(2, 'r2')];
    expect(deletedRevisions(plan({ spec: { replicas: 3 }, allowance: at(2), pods: given }), given)).toEqual(['r2']);
  });

  it('replaces a pod that no longer matches the selector only after releasing it', () => {
    const leaving = aReadyPod('r2');
    const failed = aPod('r2').phase('Failed').build();
    const given = { spec: { replicas: 2 }, pods: [aReadyPod('r2')] };
    const first = plan({ ...given, unselected: [leaving] });
    expect(first.moves.map(({ act, pod }) => [act, pod])).toEqual([['release', leaving.metadata.name]]);
    expect(createdRevisions(plan(given))).toEqual(['r2']);
    expect(createdRevisions(plan({ ...given, unselected: [failed] }))).toEqual(['r2']);
  });

  it('refills the partition before it creates updated pods', () => {
    const result = plan({ spec: { replicas: 5 }, allowance: at(3), pods: [aReadyPod('r1'), aReadyPod('r2')] });
    expect(createdRevisions(result)).toEqual(['r1', 'r1', 'r2']);
  });

  it('updates nothing if the partition covers all replicas', () => {
    expect(plan({ spec: { replicas: 2 }, allowance: at('100%'), pods: pods(2, 'r1') }).moves).toEqual([]);
  });

  it('reaches a partition above replicas without updating a pod', () => {
    const result = plan({ spec: { replicas: 3 }, allowance: at(5), pods: pods(3, 'r1') });
    expect(result.moves).toEqual([]);
    expect(result.reached).toBe(true);
  });

  it('reaches a partition only after the surge pods are gone', () => {
    const spec = { replicas: 4, updateStrategy: { type: 'InplaceUpdate', maxSurge: 2, maxUnavailable: 1 } as const };
    const tooMany = plan({ spec, allowance: at(2), pods: [...pods(2, 'r1'), ...pods(4, 'r2')] });
    expect([tooMany.reached, filterMoves(tooMany, 'delete').length]).toEqual([false, 2]);
    expect(plan({ spec, allowance: at(2), pods: [...pods(2, 'r1'), ...pods(2, 'r2')] }).reached).toBe(true);
  });

  it('creates pods at the stable revision while paused', () => {
    const result = plan({ spec: { replicas: 6 }, allowance: at(3, true), pods: [...pods(3, 'r1'), aReadyPod('r2')] });
    expect(createdRevisions(result)).toEqual(['r1', 'r1']);
  });

  it('splits new pods by a percentage partition while paused', () => {
    const result = plan({
      spec: { replicas: 10 },
      allowance: at('60%', true),
      pods: [...pods(3, 'r1'), ...pods(2, 'r2')],
    });
    expect(createdRevisions(result)).toEqual(['r1', 'r1', 'r1', 'r2', 'r2']);
  });

  it('keeps one canary on scale-in while paused', () => {
    const given = [...pods(3, 'r1'), ...pods(2, 'r2')];
    const result = plan({
      spec: { replicas: 3, updateStrategy: { maxUnavailable: '100%' } },
      allowance: at(3, true),
      pods: given,
    });
    expect(deletedRevisions(result, given)).toEqual(['r1', 'r2']);
  });

  it.each([0, 1])(
    'deletes a broken old pod before a serving updated pod while paused (maxUnavailable %i)',
    (maxUnavailable) => {
      const given = [...pods(2, 'r1'), anUnreadyPod('r1'), ...pods(2, 'r2')];
      const spec = { replicas: 4, updateStrategy: { maxSurge: 1, maxUnavailable } };
      const result = plan({ spec, allowance: at(0, true), pods: given });
      expect(result.moves).toMatchObject([{ act: 'delete', pod: given[2]!.metadata.name }]);
    },
  );

  it('scales in to replicas while paused, regardless of maxSurge', () => {
    const updateStrategy = { maxSurge: 2, maxUnavailable: '100%' };
    const planFor = (given: Pod[], partition = 0) => {
      const result = plan({ spec: { replicas: 3, updateStrategy }, allowance: at(partition, true), pods: given });
      return filterMoves(result, 'delete').map(({ pod }) => given.findIndex(({ metadata }) => metadata.name === pod));
    };
    expect(planFor(pods(5, 'r1'))).toHaveLength(2);
    expect(planFor([...pods(3, 'r1'), anUnreadyPod('r2')])).toEqual([3]);
    expect(planFor([...pods(3, 'r1'), aReadyPod('r2'), anUnreadyPod('r2')])).toEqual([4, 3]);
    expect(planFor([...pods(3, 'r1'), aReadyPod('r2'), anUnreadyPod('r2')], 2)).toEqual([
      expect.toSatisfy((index: number) => index < 3),
      4,
    ]);
  });

  it('scales in unavailable pods without budget', () => {
    const given = [aReadyPod('r2'), anUnreadyPod('r2'), anUnreadyPod('r2'), aReadyPod('r2')];
    const result = plan({
      spec: { replicas: 2, updateStrategy: { maxUnavailable: 0, maxSurge: 1 } },
      stableRevision: 'r2',
      pods: given,
    });
    expect(
      filterMoves(result, 'delete')
        .map(({ pod }) => pod)
        .sort(),
    ).toEqual([given[1]!.metadata.name, given[2]!.metadata.name].sort());
  });

  it('deletes failed pods without hooks and replaces them only afterward', () => {
    const failed = aPod('r2').phase('Failed').build();
    const result = plan({ spec: { replicas: 2 }, stableRevision: 'r2', pods: [failed, aReadyPod('r2')] });
    expect(filterMoves(result, 'delete').map(({ pod }) => pod)).toEqual([failed.metadata.name]);
    expect(filterMoves(result, 'create')).toEqual([]);
    const later = plan({
      spec: { replicas: 2 },
      stableRevision: 'r2',
      pods: [failed, aReadyPod('r2')],
      ...afterFailures('r2'),
    });
    expect(later.moves).toEqual([]);
    expect(later.lookAgainAtMs).toBe(NOW + 2_000);
  });

  it('creates other pods while a failed pod is in backoff', () => {
    const failed = aPod('r2').phase('Failed').build();
    const result = plan({
      spec: { replicas: 5 },
      stableRevision: 'r2',
      pods: [failed, aReadyPod('r2')],
      ...afterFailures('r2'),
    });
    expect([filterMoves(result, 'delete').length, createdRevisions(result)]).toEqual([0, ['r2', 'r2', 'r2']]);
  });

  it('reports a rejected create during its backoff', () => {
    const message = 'Creating pod lobby-x was rejected: exceeded quota.';
    const result = plan({
      spec: { replicas: 2 },
      stableRevision: 'r2',
      pods: [aReadyPod('r2')],
      unresolved: [{ act: 'create', pod: 'lobby-x', outcome: 'refused', message }],
      issued: [{ pod: 'lobby-x', revision: 'r2' }],
      backOff: { count: 1, untilMs: NOW + 10_000 },
    });
    expect(result.moves).toEqual([]);
    expect(result.blockers).toEqual([{ reason: 'PodCreateFailed', message, pod: 'lobby-x' }]);
  });
});
