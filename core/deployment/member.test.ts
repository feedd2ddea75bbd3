import { describe, expect, it } from 'vitest';
import { NOW, type SetSize, SimulatedDeployment } from '../../test/support/fixtures/deployments.ts';
import { previewDeployment } from '../preview/deployment.ts';
import { toMember } from '../release/member.ts';
import { RELEASE_LABEL } from '../well-known-keys.ts';

const ADMITTED = { release: { name: 'shards', gate: 'Admitted' } } as const;
const WAITING = {
  release: { name: 'shards', gate: 'Waiting' },
  pause: { reason: 'PausedByRelease', startedAtMs: NOW },
} as const;

describe.each([
  ['replace', 'replace'],
  ['annotation', 'opt-in'],
] as const)('a member of a Release in the %s form', (_, mode) => {
  function member(size: SetSize = 10) {
    const cluster = new SimulatedDeployment({}, [size], {});
    cluster.deployment.metadata.labels = { [RELEASE_LABEL]: 'shards' };
    cluster.input.mode = mode;
    return cluster.run();
  }
  const halfUpdated = () => member().setImage(2).allow(5, ADMITTED).settle();

  it('only scales until its return is admitted', () => {
    const cluster = halfUpdated().setImage(1);
    expect(cluster.trace()).toEqual([]);
    expect(cluster.allow(0, WAITING).trace()).toEqual([]);
    expect(cluster.edit({ replicas: 12 }).trace()).toEqual(['7/5']);
    expect(cluster.settle().edit({ replicas: 11 }).trace()).toEqual(['7/4']);
    expect(cluster.allow(0, ADMITTED).settle().sizes).toBe('11/0');
  });

  it('replaces no pod in a scale-in while a second edit waits', () => {
    expect(halfUpdated().setImage(3).run().edit({ replicas: 9 }).trace()).toEqual(['5/4']);
  });

  it('finishes an abort without an admission', () => {
    const cluster = halfUpdated().allow(0, { ...ADMITTED, phase: 'Aborted' });
    expect(cluster.setImage(1).settle().sizes).toBe('10/0');
  });

  it('waits although its first revision has not served yet', () => {
    expect(member([10, 0]).setImage(2).run().sizes).toBe('10');
  });

  it('stops counting as failed once its broken template is reverted', () => {
    const cluster = member().setImage(2).allow(0, ADMITTED).run();
    cluster.deployment.status!.observedGeneration = 1;
    cluster.input.nowMs = NOW + 3_600_000;
    const judge = () => toMember('local', { object: cluster.run().deployment, replicaSets: cluster.sets }).state;
    expect(judge()).toBe('Failed');
    cluster.setImage(1);
    expect(judge()).toBe('Pending');
    cluster.allow(0, WAITING);
    expect([judge(), cluster.sizes]).toEqual(['Waiting', '8/5']);
  });

  it('shows the wait of a return in its preview', () => {
    const cluster = halfUpdated();
    const live = structuredClone(cluster.deployment);
    const { deployment: applied, settings } = cluster.setImage(1).edit({ replicas: 11 }).planInput();
    const state = { live, applied, settings: { live: settings, applied: settings }, replicaSets: cluster.sets };
    expect(previewDeployment({ ...state, hookTemplates: {}, nowMs: NOW }).steps).toMatchObject([
      { pods: [{ action: 'create', count: 1 }], waitsFor: ['Release'] },
      { pods: [{ action: 'recreate', count: 5 }] },
    ]);
  });
});
