import { describe, expect, it } from 'vitest';
import { plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, iso, NOW } from '../../../test/support/fixtures/pods.ts';

describe('progressDeadlineSeconds during the initial creation', () => {
  const planFor = (ageSeconds: number, changes: Parameters<typeof plan>[0] = {}) => {
    const pod = aPod('r2').phase('Pending').notReady().build();
    pod.metadata.creationTimestamp = iso(NOW - ageSeconds * 1000);
    const first = { updateRevision: 'r2', stableRevision: 'r2', hasNeverServed: true as const, allowance: null };
    const spec = { replicas: 1, progressDeadlineSeconds: 60 };
    const { blockers, lookAgainAtMs } = plan({ ...first, spec, pods: [pod], ...changes });
    const exceeded = blockers.find(({ reason }) => reason === 'ProgressDeadlineExceeded');
    return { exceeded, lookAgainAtMs };
  };

  it('plans again at the deadline', () => {
    expect(planFor(20)).toEqual({ exceeded: undefined, lookAgainAtMs: NOW + 40_000 });
  });

  it('reports why the pods are unavailable once the deadline passes', () => {
    expect(planFor(60).exceeded?.message).toMatch(
      /^No pod was ready within progressDeadlineSeconds 60; still retrying: change the template\. Pod lobby-\S+ is not/,
    );
  });

  it.each([
    ['once a pod has been ready', { hasNeverServed: undefined }],
    ['if a rollout tracks the deadline', { allowance: { revision: 'r2', partition: 0, paused: false } }],
    ['if it is not set', { spec: { replicas: 1 } }],
  ])('does not apply %s', (_title, changes) => {
    expect(planFor(600, changes).exceeded).toBeUndefined();
  });
});
