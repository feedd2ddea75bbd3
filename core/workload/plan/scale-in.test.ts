import { describe, expect, it } from 'vitest';
import type { HookTemplate } from '../../../crds/hook-template.ts';
import { filterMoves, plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, pods } from '../../../test/support/fixtures/pods.ts';
import { POD_DELETION_COST_ANNOTATION } from '../../well-known-keys.ts';

describe('scale-in during minReadySeconds', () => {
  const young = (count: number) => Array.from({ length: count }, () => aPod('r2').readyFor(1_000).build());
  const spec = { replicas: 2, minReadySeconds: 60, updateStrategy: { maxUnavailable: 1 } };
  const STABLE = { stableRevision: 'r2' };

  it('deletes the surplus at once', () => {
    expect(filterMoves(plan({ ...STABLE, spec, pods: young(4) }), 'delete')).toHaveLength(2);
  });

  it('starts the pre-delete hooks of the surplus at once', () => {
    const hookTemplates = { drain: { metadata: { name: 'drain' }, spec: { metrics: [] } } as unknown as HookTemplate };
    const withHook = { ...spec, preDeleteUpdateStrategy: { hook: { templateName: 'drain' } } };
    expect(plan({ ...STABLE, spec: withHook, pods: young(4), hookTemplates }).moves).toMatchObject([
      { act: 'mark' },
      { act: 'mark' },
    ]);
  });

  it('deletes the pods that are not available yet, even from an emptier node', () => {
    const newcomer = aPod('r2').node('node-2').readyFor(1_000).build();
    const result = plan({ ...STABLE, spec, pods: [...pods(2, 'r2'), newcomer] });
    expect(result.moves).toMatchObject([{ act: 'delete', pod: newcomer.metadata.name }]);
  });

  it('does not delete the last available pod, even if it is the cheapest', () => {
    const cheap = aPod('r2').annotated({ [POD_DELETION_COST_ANNOTATION]: '-1' });
    expect(plan({ ...STABLE, spec, pods: [cheap.build(), ...young(2)] }).moves).toEqual([]);
  });

  it('keeps replicas - maxUnavailable pods serving if podsToDelete lists all of them', () => {
    const given = young(2);
    const scaleStrategy = { podsToDelete: given.map(({ metadata }) => metadata.name) };
    expect(filterMoves(plan({ ...STABLE, spec: { ...spec, scaleStrategy }, pods: given }), 'delete')).toHaveLength(1);
  });
});
