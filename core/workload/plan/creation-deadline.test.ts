import { describe, expect, it } from 'vitest';
import { plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, iso, NOW } from '../../../test/support/fixtures/pods.ts';

describe('progressDeadlineSeconds of a first creation, which has no rollout (decision 17)', () => {
  const ask = (ageSeconds: number, changes: Parameters<typeof plan>[0] = {}) => {
    const pod = aPod('r2').phase('Pending').notReady().build();
    pod.metadata.creationTimestamp = iso(NOW - ageSeconds * 1000);
    const first = { updateRevision: 'r2', stableRevision: 'r2', hasNeverServed: true as const, allowance: null };
    const spec = { replicas: 1, progressDeadlineSeconds: 60 };
    const { blockers, lookAgainAtMs } = plan({ ...first, spec, pods: [pod], ...changes });
    const exceeded = blockers.find(({ reason }) => reason === 'ProgressDeadlineExceeded');
    return { exceeded, lookAgainAtMs };
  };

  it('is looked at when it ends', () => {
    expect(ask(20)).toEqual({ exceeded: undefined, lookAgainAtMs: NOW + 40_000 });
  });

  it('then says what the first pods wait for', () => {
    expect(ask(60).exceeded?.message).toMatch(
      /^No pod was ready within progressDeadlineSeconds 60; it goes on trying: change the template\. Pod lobby-\S+ is not/,
    );
  });

  it.each([
    ['once a pod was ready: lost ones are healed', { hasNeverServed: undefined }],
    ['where a rollout keeps its own', { allowance: { revision: 'r2', partition: 0, paused: false } }],
    ['where none is given', { spec: { replicas: 1 } }],
  ])('does not count %s', (_sentence, changes) => {
    expect(ask(600, changes).exceeded).toBeUndefined();
  });
});
