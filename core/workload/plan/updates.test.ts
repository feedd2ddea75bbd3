import { describe, expect, it } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import {
  anUnreadyPod,
  aReadyPod,
  createdRevisions,
  deletedRevisions,
  filterMoves,
  plan,
} from '../../../test/support/fixtures/plans.ts';
import { aPod, NOW, pods } from '../../../test/support/fixtures/pods.ts';
import type { PlanInput } from './types.ts';

describe('update budget', () => {
  const budget = { type: 'RollingUpdate' } as const;
  const rows: { title: string; spec: PlanInput['workload']['spec'] | object; pods: Pod[]; updated: number }[] = [
    {
      title: 'updates one of three ready pods by default',
      spec: { replicas: 3, updateStrategy: budget },
      pods: [aReadyPod('r1'), aReadyPod('r1'), aReadyPod('r1')],
      updated: 1,
    },
    {
      title: 'updates only the unready pod, which uses up the budget',
      spec: { replicas: 3, updateStrategy: budget },
      pods: [aReadyPod('r1'), anUnreadyPod('r1'), aReadyPod('r1')],
      updated: 1,
    },
    {
      title: 'updates only the two unready pods with maxUnavailable 2',
      spec: { replicas: 10, updateStrategy: { ...budget, maxUnavailable: 2 } },
      pods: [anUnreadyPod('r1'), ...pods(7, 'r1'), anUnreadyPod('r1'), aReadyPod('r1')],
      updated: 2,
    },
    {
      title: 'counts three unready pods against maxUnavailable 50% of 8',
      spec: { replicas: 8, updateStrategy: { ...budget, maxUnavailable: '50%' } },
      pods: [anUnreadyPod('r1'), aReadyPod('r1'), anUnreadyPod('r1'), ...pods(4, 'r1'), anUnreadyPod('r2')],
      updated: 3,
    },
    {
      title: 'updates one pod with maxUnavailable 0 and one ready surge pod',
      spec: { replicas: 4, updateStrategy: { ...budget, maxUnavailable: 0, maxSurge: 2 } },
      pods: [...pods(2, 'r1'), ...pods(3, 'r2')],
      updated: 1,
    },
    {
      title: 'updates three pods with maxUnavailable 1 and two ready surge pods',
      spec: { replicas: 4, updateStrategy: { ...budget, maxUnavailable: 1, maxSurge: 2 } },
      pods: [...pods(3, 'r1'), ...pods(3, 'r2')],
      updated: 3,
    },
    {
      title: 'updates nothing without old pods',
      spec: { replicas: 3, updateStrategy: budget },
      pods: pods(3, 'r2'),
      updated: 0,
    },
    {
      title: 'rounds 25% of 10 up without a surge',
      spec: { replicas: 10, updateStrategy: { ...budget, maxUnavailable: '25%' } },
      pods: pods(10, 'r1'),
      updated: 3,
    },
    {
      title: 'rounds 25% of 10 down with a surge, and adds the surge pod',
      spec: { replicas: 10, updateStrategy: { ...budget, maxUnavailable: '25%', maxSurge: '10%' } },
      pods: [...pods(10, 'r1'), aReadyPod('r2')],
      updated: 3,
    },
    {
      title: 'updates one of three pods with both limits at 25% and a ready surge pod',
      spec: { replicas: 3, updateStrategy: { ...budget, maxUnavailable: '25%', maxSurge: '25%' } },
      pods: [...pods(3, 'r1'), aReadyPod('r2')],
      updated: 1,
    },
    {
      title: 'updates one pod if both limits are zero',
      spec: { replicas: 3, updateStrategy: { ...budget, maxUnavailable: '0%' } },
      pods: pods(3, 'r1'),
      updated: 1,
    },
    {
      title: 'updates nothing while paused in the spec',
      spec: { replicas: 3, updateStrategy: { ...budget, paused: true } },
      pods: pods(3, 'r1'),
      updated: 0,
    },
  ];
  it.each(rows)('$title', ({ spec, pods: given, updated }) => {
    const old = new Set(
      given
        .filter((pod) => pod.metadata.labels!['controller-revision-hash'] === 'r1')
        .map((result) => result.metadata.name),
    );
    expect(filterMoves(plan({ spec, pods: given }), 'delete').filter(({ pod }) => old.has(pod))).toHaveLength(updated);
  });

  it('creates the surge pod before updating if maxUnavailable rounds to zero', () => {
    const result = plan({
      spec: { replicas: 3, updateStrategy: { type: 'RollingUpdate', maxUnavailable: '25%', maxSurge: '25%' } },
      pods: pods(3, 'r1'),
    });
    expect(createdRevisions(result)).toEqual(['r2']);
    expect(filterMoves(result, 'delete')).toEqual([]);
  });

  it('creates two surge pods, deletes four old pods and stops at partition 3 of eight', () => {
    const spec = { replicas: 8, updateStrategy: { type: 'RollingUpdate', maxUnavailable: 2, maxSurge: 2 } } as const;
    const allowance = { revision: 'r2', partition: 3, paused: false };
    const first = plan({ spec, allowance, pods: pods(8, 'r1') });
    expect(createdRevisions(first)).toEqual(['r2', 'r2']);
    const given = [...pods(8, 'r1'), ...pods(2, 'r2')];
    const then = plan({ spec, allowance, pods: given });
    expect(deletedRevisions(then, given)).toEqual(['r1', 'r1', 'r1', 'r1']);
    const end = plan({ spec, allowance, pods: [...pods(3, 'r1'), ...pods(5, 'r2')] });
    expect(end.moves).toEqual([]);
    expect(end.reached).toBe(true);
  });

  it('counts unready updated pods against the budget, which stops a bad image', () => {
    const result = plan({
      spec: { replicas: 4, updateStrategy: { type: 'RollingUpdate', maxUnavailable: 1 } },
      pods: [...pods(3, 'r1'), anUnreadyPod('r2')],
    });
    expect(result.moves).toEqual([]);
    expect(result.blockers[0]?.reason).toBe('PodsNotReady');
  });

  it('updates broken old pods first, without budget', () => {
    const given = [...pods(2, 'r1'), anUnreadyPod('r1'), anUnreadyPod('r1'), anUnreadyPod('r1')];
    const result = plan({
      spec: { replicas: 5, updateStrategy: { type: 'RollingUpdate', maxUnavailable: 1 } },
      pods: given,
    });
    expect(
      filterMoves(result, 'delete')
        .map(({ pod }) => pod)
        .sort(),
    ).toEqual(
      given
        .slice(2)
        .map((pod) => pod.metadata.name)
        .sort(),
    );
  });

  it('counts pods on unreachable nodes as unavailable and does not update them', () => {
    const lost = aPod('r1').node('node-2').notReady().build();
    const result = plan({
      spec: { replicas: 3, updateStrategy: { type: 'RollingUpdate', maxUnavailable: 1 } },
      pods: [lost, aReadyPod('r1'), aReadyPod('r1')],
      nodes: { 'node-1': { ready: true }, 'node-2': { ready: false } },
    });
    expect(result.moves).toEqual([]);
  });

  it('makes no room with a new pod before minReadySeconds', () => {
    const result = plan({
      spec: { replicas: 2, minReadySeconds: 30, updateStrategy: { type: 'RollingUpdate', maxUnavailable: 1 } },
      pods: [aPod('r2').readyFor(5_000).build(), aReadyPod('r1')],
    });
    expect(filterMoves(result, 'delete')).toEqual([]);
    expect(result.lookAgainAtMs).toBe(NOW + 25_000);
  });

  it('updates an old pod within minReadySeconds in place of an available one', () => {
    const young = aPod('r1').readyFor(5_000).build();
    const result = plan({
      spec: { replicas: 2, minReadySeconds: 30, updateStrategy: { type: 'RollingUpdate', maxUnavailable: 1 } },
      pods: [aReadyPod('r1'), young],
    });
    expect(filterMoves(result, 'delete').map(({ pod }) => pod)).toEqual([young.metadata.name]);
  });
});
