import { describe, expect, it } from 'vitest';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { filterMoves, plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, aWorkload, planInput, revision } from '../../../test/support/fixtures/pods.ts';
import {
  aStatefulPod,
  formatOrdinalMoves,
  PARALLEL,
  statefulSetPlan,
  updating,
} from '../../../test/support/fixtures/stateful-sets.ts';
import { COST_SORT_METHOD_ANNOTATION, POD_DELETION_COST_ANNOTATION } from '../../well-known-keys.ts';
import { planGameDeployment } from './game-deployment/planner.ts';

describe('scale-in order', () => {
  const onNode = (node: string, cost?: string) =>
    aPod('r2')
      .node(node)
      .annotated(cost === undefined ? {} : { [POD_DELETION_COST_ANNOTATION]: cost })
      .build();
  const nodes = {
    cheap: { ready: true, deletionCost: '10' },
    costly: { ready: true, deletionCost: '20' },
    odd: { ready: true, deletionCost: 'ff' },
  };
  const first = (given: Pod[], method = 'ascend'): string | undefined => {
    const workload = aWorkload({ replicas: given.length - 1 });
    workload.metadata.annotations = { [COST_SORT_METHOD_ANNOTATION]: method };
    const result = planGameDeployment({ ...planInput({ stableRevision: 'r2', pods: given, nodes }), workload });
    return filterMoves(result, 'delete')[0]?.pod;
  };
  it('deletes the pod on the node with the lower cost first', () => {
    const given = [onNode('costly', '1'), onNode('cheap', '1')];
    expect(first(given)).toBe(given[1]!.metadata.name);
  });
  it('deletes the pod with the higher cost first when descending', () => {
    const given = [onNode('cheap', '1'), onNode('cheap', '7')];
    expect(first(given, 'descend')).toBe(given[1]!.metadata.name);
  });
  it('sorts a node with an invalid cost last', () => {
    const given = [onNode('odd', '-8'), onNode('costly')];
    expect(first(given)).toBe(given[1]!.metadata.name);
  });
  it.each([
    ['ascend', '100', '-1'],
    ['descend', '-100', '1'],
  ])('counts a missing or invalid pod cost as 0 (%s)', (method, later, earlier) => {
    for (const missing of [undefined, '', 'ff']) {
      const [busy, plain, idle] = [later, missing, earlier].map((cost) => onNode('cheap', cost)) as [Pod, Pod, Pod];
      expect(first([busy, plain], method)).toBe(plain.metadata.name);
      expect(first([plain, busy], method)).toBe(plain.metadata.name);
      expect(first([plain, idle], method)).toBe(idle.metadata.name);
    }
  });
  it('prefers a pod whose hook a BCS operator started, but not one that only has the annotation', () => {
    const annotation = { 'io.tencent.bcs.dev/game-pod-deleting': 'true' };
    const given = [
      aPod('r2').annotated(annotation).build(),
      aPod('r2').annotated(annotation).build(),
      onNode('cheap', '-1'),
    ];
    const instanceId = given[1]!.metadata.labels!['tkex.bkbcs.tencent.com/gamedeployment-instance-id'];
    const labels = { 'hookrun-type': 'pre-delete-step', 'workload-revision': 'r2', 'instance-id': instanceId! };
    const kind = { apiVersion: 'tkex.tencent.com/v1alpha1', kind: 'HookRun' } as const;
    const hookRun: HookRun = { ...kind, metadata: { name: 'theirs', labels }, spec: { metrics: [] } };
    const firstOf = (hookRuns: HookRun[]) =>
      filterMoves(
        planGameDeployment({
          ...planInput({ stableRevision: 'r2', pods: given, nodes, hookRuns }),
          workload: aWorkload({ replicas: 2 }),
        }),
        'delete',
      )[0]?.pod;
    expect(firstOf([hookRun])).toBe(given[1]!.metadata.name);
    expect(firstOf([])).toBe(given[2]!.metadata.name);
  });
  it('deletes unscheduled and Pending pods, then unready pods, regardless of cost', () => {
    const given = [
      onNode('cheap', '-100'),
      aPod('r2').node('cheap').notReady().build(),
      aPod('r2').node(undefined).phase('Pending').notReady().build(),
    ];
    expect(first(given)).toBe(given[2]!.metadata.name);
    expect(first(given.slice(0, 2))).toBe(given[1]!.metadata.name);
  });
});

const costing = (cost: number | undefined): Record<string, string> =>
  cost === undefined ? {} : { [POD_DELETION_COST_ANNOTATION]: String(cost) };

describe('spread on scale-in', () => {
  const nodes = Object.fromEntries(['a1', 'a2', 'a3', 'b1'].map((name) => [name, { ready: true, zone: name[0] }]));
  /** Later pods became ready more recently, so they would go first without the spread. */
  const remainingNodes = (placement: string[], replicas: number, costs: number[] = []) => {
    const given = placement.map((node, index) =>
      aPod('r2')
        .node(node)
        .readyFor(600_000 - index * 1_000)
        .annotated(costing(costs[index]))
        .build(),
    );
    const { moves } = plan({ stableRevision: 'r2', spec: { replicas }, pods: given, nodes });
    const staying = given.filter(({ metadata }) => !moves.some(({ pod }) => pod === metadata.name));
    return staying.map(({ spec }) => spec.nodeName);
  };

  it('takes pods from the fullest node', () => {
    expect(remainingNodes(['a1', 'a1', 'a1', 'a2', 'a2', 'a3'], 3)).toEqual(['a1', 'a2', 'a3']);
  });
  it('takes pods from the fullest zone before the fullest node', () => {
    expect(remainingNodes(['a1', 'a2', 'a3', 'b1', 'b1'], 4)).toEqual(['a1', 'a2', 'b1', 'b1']);
    expect(remainingNodes(['a1', 'a2', 'a3', 'b1', 'b1'], 2)).toEqual(['a1', 'b1']);
  });
  it('applies only to pods of equal cost, and counts the cheaper ones as gone', () => {
    expect(remainingNodes(['a1', 'a1', 'a2'], 2, [5, 5, 1])).toEqual(['a1', 'a1']);
    expect(remainingNodes(['a2', 'a2', 'a1', 'a1', 'a1'], 2, [5, 5, 1, 1, 5])).toEqual(['a2', 'a1']);
  });
});

describe('update order', () => {
  const costs = [7, 99, undefined, 100];
  const given = costs.map((cost, ordinal) => aStatefulPod(ordinal, 'r1').annotated(costing(cost)).build());
  const updated = (pods: Pod[], method: string) => {
    const workload = aWorkload({ replicas: 4, updateStrategy: { maxUnavailable: 4 } });
    workload.metadata.annotations = { [COST_SORT_METHOD_ANNOTATION]: method };
    const allowance = { revision: 'r2', partition: 2, paused: false };
    return formatOrdinalMoves(planGameDeployment({ ...planInput({ pods, allowance }), workload }));
  };

  it('a GameDeployment updates the cheapest pods, in the direction of the sort method', () => {
    expect([updated(given, 'ascend'), updated(given, 'descend')]).toEqual(['-2 -0', '-3 -1']);
  });
  it('a GameDeployment updates a broken pod before a cheaper one', () => {
    expect(updated(given.with(1, aStatefulPod(1, 'r1').notReady().build()), 'ascend')).toBe('-1 -2');
  });
  it('a GameStatefulSet follows the costs under Parallel, and the ordinals under OrderedReady', () => {
    const spec = { replicas: 4, ...updating({ maxUnavailable: 2 }) };
    expect(formatOrdinalMoves(statefulSetPlan({ spec: { ...spec, ...PARALLEL }, pods: given }))).toBe('-2 -0');
    expect(formatOrdinalMoves(statefulSetPlan({ spec, pods: given }))).toBe('-3');
  });
});

describe('the canary beside an unschedulable pod', () => {
  const pending = aPod('r1', 'pending')
    .node(undefined)
    .phase('Pending')
    .notReady()
    .condition({ type: 'PodScheduled', status: 'False', reason: 'Unschedulable' })
    .build();
  const running = ['a', 'b', 'c'].map((name) => aPod('r1', name).build());
  const withCpu = (name: string, number: number, cpu: string) => {
    const result = revision(name, number);
    result.template.spec.containers[0]!.resources = { requests: { cpu } };
    return result;
  };
  const moved = (strategy: object, changes: Parameters<typeof plan>[0] = {}) => {
    const { moves } = plan({
      spec: { replicas: 4, updateStrategy: { type: 'InplaceUpdate', maxUnavailable: 2, ...strategy } },
      allowance: { revision: 'r2', partition: 3, paused: false },
      pods: [pending, ...running],
      ...changes,
    });
    return moves.map(({ pod }) => pod);
  };

  it('is a running pod, whose step ends without the other', () => {
    expect(moved({})).toEqual(['a']);
    const pods = [pending, ...running.slice(1), aPod('r2').build()];
    const allowance = { revision: 'r2', partition: 3, paused: false };
    expect(plan({ spec: { replicas: 4 }, allowance, pods })).toMatchObject({ moves: [], reached: true });
  });
  it('is that pod if the update may make it fit', () => {
    expect(moved({}, { revisions: [withCpu('r1', 1, '64'), withCpu('r2', 2, '1')] })).toEqual(['pending']);
    expect(moved({ type: 'RollingUpdate' })).toEqual(['pending']);
  });
  it('is that pod if it takes the whole budget', () => {
    expect(moved({ maxUnavailable: 1 })).toEqual(['pending']);
  });
  it('does not keep that pod from the last step', () => {
    expect(moved({}, { allowance: { revision: 'r2', partition: 0, paused: false } })).toEqual(['pending', 'a']);
  });
});
