import { describe, expect, it } from 'vitest';
import type { HookTemplate } from '../../../../crds/hook-template.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import {
  anUnreadyPod,
  aReadyPod,
  createdRevisions,
  filterMoves,
  plan,
} from '../../../../test/support/fixtures/plans.ts';
import { aPod, pods } from '../../../../test/support/fixtures/pods.ts';
import { MOVE_ANNOTATION } from '../../../well-known-keys.ts';
import type { Plan } from '../types.ts';

const named = (given: Pod[]) => ({ scaleStrategy: { podsToDelete: given.map(({ metadata }) => metadata.name) } });
const deleted = (result: Plan) => filterMoves(result, 'delete').map(({ pod }) => pod);
const namesOf = (given: Pod[]) => given.map(({ metadata }) => metadata.name);

describe('podsToDelete', () => {
  const drain = { metadata: { name: 'drain' }, spec: { metrics: [] } } as unknown as HookTemplate;
  const withHook = { preDeleteUpdateStrategy: { hook: { templateName: 'drain' } } };

  it('deletes both listed pods even if the surplus is only one', () => {
    const given = pods(3, 'r2');
    const result = plan({ spec: { replicas: 2, ...named(given.slice(1)) }, pods: given });
    expect(deleted(result).sort()).toEqual(namesOf(given.slice(1)).sort());
    expect(result.moves[0]?.reason).toBe('it is listed in spec.scaleStrategy.podsToDelete');
    expect(
      createdRevisions(plan({ spec: { replicas: 2, ...named(given.slice(1)) }, pods: given.slice(0, 1) })),
    ).toEqual(['r2']);
  });

  it('runs the pre-delete hook of a running pod first', () => {
    const given = pods(3, 'r2');
    const hookTemplates = { drain };
    const result = plan({ spec: { replicas: 3, ...withHook, ...named([given[1]!]) }, hookTemplates, pods: given });
    expect(result.moves).toMatchObject([{ act: 'mark', pod: given[1]!.metadata.name, mark: { kind: 'scale-in' } }]);
  });

  it('deletes nothing and reports a blocker if the HookTemplate is missing', () => {
    const given = pods(3, 'r2');
    const result = plan({ spec: { replicas: 3, ...withHook, ...named([given[1]!]) }, pods: given });
    expect(result.moves).toEqual([]);
    expect(result.blockers.map(({ reason }) => reason)).toEqual(['HookTemplateMissing']);
  });

  it('unmarks a pod that is removed from the list', () => {
    const mark = JSON.stringify({ kind: 'scale-in', attempt: '90', hookRun: 'run-1' });
    const marked = aPod('r2')
      .annotated({ [MOVE_ANNOTATION]: mark })
      .build();
    const result = plan({
      spec: { replicas: 2, ...withHook },
      hookTemplates: { drain },
      pods: [marked, aReadyPod('r2')],
    });
    expect(result.moves).toMatchObject([{ act: 'unmark', pod: marked.metadata.name }]);
  });

  it('ignores names that match no pod and never gives them to new pods', () => {
    const first = createdRevisions(plan({ spec: { replicas: 1 }, pods: [] }));
    const [move] = plan({ spec: { replicas: 1 }, pods: [] }).moves;
    const scaleStrategy = { podsToDelete: ['elsewhere', move!.pod] };
    const result = plan({ spec: { replicas: 1, scaleStrategy }, pods: [] });
    expect(createdRevisions(result)).toEqual(first);
    expect(result.moves[0]?.pod).not.toBe(move?.pod);
  });

  it('scales in the listed pods if replicas is lowered in the same edit', () => {
    const given = pods(5, 'r2');
    const updateStrategy = { maxUnavailable: '100%' };
    const result = plan({ spec: { replicas: 3, updateStrategy, ...named(given.slice(3)) }, pods: given });
    expect(deleted(result).sort()).toEqual(namesOf(given.slice(3)).sort());
    const further = plan({ spec: { replicas: 2, updateStrategy, ...named(given.slice(3)) }, pods: given });
    expect(deleted(further)).toHaveLength(3);
    expect(deleted(further)).toEqual(expect.arrayContaining(namesOf(given.slice(3))));
  });

  it('respects the budget, except for pods that are not serving', () => {
    const given = [...pods(3, 'r2'), anUnreadyPod('r2')];
    const spec = { replicas: 4, updateStrategy: { maxUnavailable: 2 }, ...named(given) };
    const result = plan({ spec, pods: given });
    expect(deleted(result)).toHaveLength(2);
    expect(deleted(result)).toContain(given[3]!.metadata.name);
  });

  it.each([false, true])('creates a surge pod first if maxUnavailable is 0 (paused: %s)', (paused) => {
    const given = pods(2, 'r1');
    const updateStrategy = { maxUnavailable: 0, maxSurge: 1, paused };
    const at = { allowance: { revision: 'r2', partition: 2, paused: false } };
    const spec = { replicas: 2, updateStrategy, ...named([given[0]!]) };
    const before = plan({ spec, ...at, pods: given });
    expect([createdRevisions(before).length, deleted(before)]).toEqual([1, []]);
    expect(deleted(plan({ spec, ...at, pods: [...given, aReadyPod('r1')] }))).toEqual([given[0]!.metadata.name]);
    expect(plan({ spec, ...at, pods: [given[1]!, aReadyPod('r1')] }).moves).toEqual([]);
  });

  it('deletes a listed old pod instead of updating it, and replaces it according to the partition', () => {
    const given = [aReadyPod('r1'), aReadyPod('r1'), aReadyPod('r2')];
    const spec = { replicas: 3, updateStrategy: { type: 'InplaceUpdate' as const }, ...named([given[0]!]) };
    const allowance = { revision: 'r2', partition: 2, paused: false };
    const result = plan({ spec, allowance, pods: given });
    expect(result.moves.map(({ act, pod }) => [act, pod])).toEqual([['delete', given[0]!.metadata.name]]);
    expect(createdRevisions(plan({ spec, allowance, pods: given.slice(1) }))).toEqual(['r1']);
  });
});
