import { describe, expect, it } from 'vitest';
import { anUnreadyPod, aReadyPod, createdRevisions, filterMoves, plan } from '../../../test/support/fixtures/plans.ts';
import { pods, revision } from '../../../test/support/fixtures/pods.ts';

const at = (partition: number, paused = false) => ({ revision: 'r2', partition, paused });
const SURGE_ONLY = { replicas: 3, updateStrategy: { maxUnavailable: 0, maxSurge: 1 } };
const revisions = [revision('r1', 1), revision('r2', 2), revision('r3', 3)];

describe('superseded pods that the partition keeps', () => {
  const withBrokenPods = () => [aReadyPod('r2'), anUnreadyPod('r3'), anUnreadyPod('r3')];
  const planFor = (changes = {}) =>
    plan({ spec: SURGE_ONLY, revisions, allowance: at(2), pods: withBrokenPods(), ...changes });

  it('recreates broken pods at the stable revision, without budget', () => {
    const moves = filterMoves(planFor(), 'delete');
    expect(moves).toMatchObject([{ spends: false }, { spends: false }]);
    expect(moves[0]?.reason).toBe('it is broken and is reverted from r3 to r1');
    expect(createdRevisions(planFor({ pods: [aReadyPod('r2')] }))).toEqual(['r1', 'r1']);
  });

  it('updates only as many as the partition allows', () => {
    const one = planFor({ allowance: at(1), pods: [aReadyPod('r2'), anUnreadyPod('r3'), aReadyPod('r1')] });
    expect(filterMoves(one, 'delete').map(({ reason }) => reason)).toEqual(['r3 becomes r2']);
    // Deleting both would leave fewer old pods than the partition requires.
    const two = filterMoves(planFor({ allowance: at(1) }), 'delete');
    expect(two.map(({ reason }) => reason)).toEqual(['it is broken and is reverted from r3 to r1']);
  });

  it.each([
    ['keeps healthy pods', { pods: [aReadyPod('r2'), aReadyPod('r3'), aReadyPod('r3')] }],
    ['reverts nothing while paused', { allowance: at(2, true) }],
    ['reverts nothing under OnDelete', { spec: { ...SURGE_ONLY, updateStrategy: { type: 'OnDelete' } } }],
    [
      'keeps a broken stable pod, because its replacement would be identical',
      { pods: [aReadyPod('r2'), anUnreadyPod('r1'), anUnreadyPod('r1')] },
    ],
  ])('%s', (_title, changes) => {
    expect(planFor(changes).moves).toEqual([]);
  });

  it('updates a healthy superseded pod first when the partition is lowered', () => {
    const healthy = [aReadyPod('r3'), ...pods(2, 'r1')];
    const spec = { replicas: 3, updateStrategy: { maxUnavailable: 1 } };
    expect(filterMoves(planFor({ spec, pods: healthy }), 'delete')).toMatchObject([{ pod: healthy[0]!.metadata.name }]);
  });
});
