import { describe, expect, it } from 'vitest';
import { plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, pods, revision } from '../../../test/support/fixtures/pods.ts';

describe('a restart that a template asks for (decision 28)', () => {
  const inPlace = (more = {}) => ({
    type: 'InplaceUpdate' as const,
    maxUnavailable: 1,
    inPlaceUpdateStrategy: { gracePeriodSeconds: 0 },
    ...more,
  });

  it.each([
    ['alone', 'game:r1'],
    ['beside a new image', 'game:r2'],
  ])('restartedAt %s recreates, with gates, whatever the fallback; nothing is degraded (decision 28)', (_, image) => {
    const target = revision('r2', 2, image);
    target.template.metadata!.annotations = { 'kubectl.kubernetes.io/restartedAt': '2026-11-30T12:00:00Z' };
    const revisions = [revision('r1', 1), target];
    const updateStrategy = inPlace({ inPlaceUpdateStrategy: { fallback: 'Fail' } });
    const p = plan({ spec: { replicas: 2, updateStrategy }, revisions, pods: pods(2, 'r1') });
    expect(p.moves.map(({ act }) => act)).toEqual(['delete']);
    expect(p.blockers).toEqual([]);
    const preDeleteUpdateStrategy = { hook: { templateName: 'drain' } };
    const hookTemplates = { drain: { metadata: { name: 'drain' }, spec: { metrics: [] } } as never };
    const gated = { replicas: 2, updateStrategy, preDeleteUpdateStrategy };
    expect(plan({ spec: gated, hookTemplates, revisions, pods: pods(2, 'r1') }).moves).toMatchObject([
      { act: 'mark', mark: { kind: 'update' } },
    ]);
  });

  it('the way back to a revision that had its restart long ago restarts nobody: images go back in place', () => {
    const stable = revision('r1', 1);
    stable.template.metadata!.annotations = { 'kubectl.kubernetes.io/restartedAt': '2026-11-30T12:00:00Z' };
    const p = plan({
      spec: { replicas: 2, updateStrategy: inPlace() },
      revisions: [stable, revision('r2', 2)],
      allowance: { revision: 'r1', partition: 0, paused: false },
      pods: [...pods(1, 'r1'), ...pods(1, 'r2')],
    });
    expect(p.moves).toMatchObject([{ act: 'close-gate', revision: 'r1' }]);
  });

  it('a restart of pods that never served is one, though its template is stable at once', () => {
    const target = revision('r2', 2, 'game:r1');
    target.template.metadata!.annotations = { 'kubectl.kubernetes.io/restartedAt': '2026-11-30T12:00:00Z' };
    const p = plan({
      spec: { replicas: 1, updateStrategy: inPlace() },
      ...{ revisions: [revision('r1', 1), target], stableRevision: 'r2', hasNeverServed: true },
      pods: [aPod('r1').notReady().build()],
    });
    expect(p.moves.map(({ act }) => act)).toEqual(['delete']);
  });
});
