import { describe, expect, it } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { aReadyPod, filterMoves, plan } from '../../../test/support/fixtures/plans.ts';
import { iso, NOW, planInput } from '../../../test/support/fixtures/pods.ts';
import { planGameDeployment } from './game-deployment/planner.ts';
import type { UnresolvedWrite } from './types.ts';

const unresolvedDelete = ({ metadata: { name, uid } }: Pod): UnresolvedWrite => {
  return { act: 'delete', pod: name, uid, resourceVersion: '100', outcome: 'unknown' };
};

describe('unresolved writes', () => {
  it('counts the pod as disrupted and retries its write first', () => {
    const pending = aReadyPod('r1');
    const unresolved = [unresolvedDelete(pending)];
    const result = plan({
      spec: { replicas: 3, updateStrategy: { type: 'RollingUpdate', maxUnavailable: 1 } },
      unresolved,
      pods: [aReadyPod('r1'), pending, aReadyPod('r1')],
    });
    expect(filterMoves(result, 'delete').map(({ pod }) => pod)).toEqual([pending.metadata.name]);
  });
  it('fences the write if the pod is no longer chosen', () => {
    const pending = aReadyPod('r2');
    const unresolved = [unresolvedDelete(pending)];
    expect(plan({ spec: { replicas: 1 }, unresolved, pods: [pending] }).moves).toMatchObject([
      { act: 'fence', pod: pending.metadata.name },
    ]);
  });
  it('counts an issued name as a pod and retries its unresolved create', () => {
    const issued = [{ pod: 'lobby-aaaaa', revision: 'r2' }];
    const unresolved = [{ act: 'create' as const, pod: 'lobby-aaaaa', outcome: 'unknown' as const }];
    const result = plan({ spec: { replicas: 2 }, stableRevision: 'r2', issued, unresolved, pods: [aReadyPod('r2')] });
    expect(result.moves).toMatchObject([{ act: 'create', pod: 'lobby-aaaaa' }]);
    expect(plan({ spec: { replicas: 2 }, stableRevision: 'r2', issued, pods: [aReadyPod('r2')] }).moves).toEqual([]);
  });
  it.each([
    ['at the target revision is retired and replaced while paused', 'r2', ['lobby-aaaaa'], ['r1']],
    ['at the stable revision is retried while paused', 'r1', [], ['r1']],
  ])('an issued name %s', (_title, revision, retired, created) => {
    const issued = [{ pod: 'lobby-aaaaa', revision }];
    const unresolved = [{ act: 'create' as const, pod: 'lobby-aaaaa', outcome: 'unknown' as const }];
    const allowance = { revision: 'r2', partition: 1, paused: true };
    const result = plan({ spec: { replicas: 2 }, allowance, issued, unresolved, pods: [aReadyPod('r1')] });
    expect(result.retired).toEqual(retired);
    expect(filterMoves(result, 'create')).toMatchObject(created.map((each) => ({ revision: each })));
  });
  it('replaces the creates that an abort retires in the same plan, because no event would cause another', () => {
    const names = ['lobby-aaaaa', 'lobby-bbbbb'];
    const result = plan({
      spec: { replicas: 3 },
      allowance: { revision: 'r1', partition: 0, paused: false },
      issued: names.map((pod) => ({ pod, revision: 'r2' })),
      unresolved: names.map((pod) => ({ act: 'create' as const, pod, outcome: 'unknown' as const })),
      pods: [aReadyPod('r1')],
    });
    expect(result.retired).toEqual(names);
    expect(result.moves).toMatchObject(names.map(() => ({ act: 'create', revision: 'r1' })));
  });
  it('plans nothing for a workload that is suspended or being deleted', () => {
    const input = planInput({ spec: { replicas: 3 } });
    input.workload.metadata.annotations = { 'holdfast.dev/suspend': 'true' };
    expect(planGameDeployment(input).moves).toEqual([]);
    const deleted = planInput({ spec: { replicas: 3 } });
    deleted.workload.metadata.deletionTimestamp = iso(NOW);
    expect(planGameDeployment(deleted).moves).toEqual([]);
  });
});
