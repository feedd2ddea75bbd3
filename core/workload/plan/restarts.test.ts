import { describe, expect, it } from 'vitest';
import { plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, pods, revision } from '../../../test/support/fixtures/pods.ts';

describe('the restartedAt template annotation', () => {
  const inPlace = (overrides = {}) => ({
    type: 'InplaceUpdate' as const,
    maxUnavailable: 1,
    inPlaceUpdateStrategy: { gracePeriodSeconds: 0 },
    ...overrides,
  });

  it.each([
    ['alone', 'game:r1'],
    ['with a new image', 'game:r2'],
  ])('restartedAt %s recreates pods after their hook, regardless of fallback and without a blocker', (_, image) => {
    const target = revision('r2', 2, image);
    target.template.metadata!.annotations = { 'kubectl.kubernetes.io/restartedAt': '2026-11-30T12:00:00Z' };
    const revisions = [revision('r1', 1), target];
    const updateStrategy = inPlace({ inPlaceUpdateStrategy: { fallback: 'Fail' } });
    const result = plan({ spec: { replicas: 2, updateStrategy }, revisions, pods: pods(2, 'r1') });
    expect(result.moves.map(({ act }) => act)).toEqual(['delete']);
    expect(result.blockers).toEqual([]);
    const preDeleteUpdateStrategy = { hook: { templateName: 'drain' } };
    const hookTemplates = { drain: { metadata: { name: 'drain' }, spec: { metrics: [] } } as never };
    const withHook = { replicas: 2, updateStrategy, preDeleteUpdateStrategy };
    expect(plan({ spec: withHook, hookTemplates, revisions, pods: pods(2, 'r1') }).moves).toMatchObject([
      { act: 'mark', mark: { kind: 'update' } },
    ]);
  });

  it('rolls back in place to a revision that has an old restartedAt', () => {
    const stable = revision('r1', 1);
    stable.template.metadata!.annotations = { 'kubectl.kubernetes.io/restartedAt': '2026-11-30T12:00:00Z' };
    const result = plan({
      spec: { replicas: 2, updateStrategy: inPlace() },
      revisions: [stable, revision('r2', 2)],
      allowance: { revision: 'r1', partition: 0, paused: false },
      pods: [...pods(1, 'r1'), ...pods(1, 'r2')],
    });
    expect(result.moves).toMatchObject([{ act: 'close-gate', revision: 'r1' }]);
  });

  it('recreates pods that never served, although the new template is already stable', () => {
    const target = revision('r2', 2, 'game:r1');
    target.template.metadata!.annotations = { 'kubectl.kubernetes.io/restartedAt': '2026-11-30T12:00:00Z' };
    const result = plan({
      spec: { replicas: 1, updateStrategy: inPlace() },
      ...{ revisions: [revision('r1', 1), target], stableRevision: 'r2', hasNeverServed: true },
      pods: [aPod('r1').notReady().build()],
    });
    expect(result.moves.map(({ act }) => act)).toEqual(['delete']);
  });
});
