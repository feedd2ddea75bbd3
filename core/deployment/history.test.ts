import { expect, it } from 'vitest';
import { SimulatedDeployment } from '../../test/support/fixtures/deployments.ts';
import { findNewReplicaSet } from './find-new-replica-set.ts';
import { findExpiredReplicaSets, planAnnotatedRollback } from './history.ts';
import { REVISION_ANNOTATION, REVISION_HISTORY_ANNOTATION, ROLLBACK_ANNOTATION, revisionOf } from './replica-sets.ts';

const setsOf = (count: number) => new SimulatedDeployment({}, Array(count).fill(0)).sets;

it.each([
  [['0,0', '0,0', '0,0'], 1, 2],
  [['0,0', '0,1', '1,0', '1,1'], 0, 1],
  [['0,0', '0,0'], 0, 2],
  [['1,1', '1,1'], 0, 0],
  [['0,0', '0,0'], 2 ** 31 - 1, 0],
])('of old ReplicaSets with the sizes and pods %j, a limit of %i deletes %i', (states, limit, deleted) => {
  const sets = setsOf(states.length).map((set, index) => {
    const [size, replicas] = states[index]!.split(',').map(Number);
    return { ...set, spec: { ...set.spec, replicas: size! }, status: { replicas } };
  });
  expect(findExpiredReplicaSets(sets, limit)).toHaveLength(deleted);
});

it('does not delete a ReplicaSet twice', () => {
  const sets = setsOf(1);
  sets[0]!.metadata.deletionTimestamp = '2030-01-01T00:00:00Z';
  expect(findExpiredReplicaSets(sets, 0)).toEqual([]);
});

it.each([
  [['1', '2'], 1, [1n]],
  [['2', '1'], 1, [1n]],
  [['1', ''], 1, [0n]],
  [['3', '1', '4', '2'], 2, [1n, 2n]],
])('of the revisions %j, a limit of %i deletes the lowest', (revisions, limit, deleted) => {
  const sets = setsOf(revisions.length);
  for (const [index, set] of sets.entries()) set.metadata.annotations![REVISION_ANNOTATION] = revisions[index]!;
  expect(findExpiredReplicaSets(sets, limit).map(revisionOf)).toEqual(deleted);
});

it('takes the oldest of equal ReplicaSets as the new one', () => {
  const { deployment, sets } = new SimulatedDeployment({}, [0, 0, 0]);
  sets[1]!.spec.template.spec = sets[2]!.spec.template.spec;
  expect(findNewReplicaSet(deployment, sets.toReversed())).toBe(sets[1]);
});

it('counts a value that pods get by default as a change of the template', () => {
  const cluster = new SimulatedDeployment({}, [10]).setImage(1);
  cluster.deployment.spec.template.spec.enableServiceLinks = true;
  expect(cluster.settle().sizes).toBe('0/10');
});

it('numbers revisions beyond 2^53', () => {
  const cluster = new SimulatedDeployment({}, [10]);
  cluster.sets[0]!.metadata.annotations![REVISION_ANNOTATION] = '9007199254740992';
  expect(cluster.setImage(2).run().deployment.metadata.annotations![REVISION_ANNOTATION]).toBe('9007199254740993');
});

it('renumbers a revision that is rolled back to, and bounds its history', () => {
  const cluster = new SimulatedDeployment({}, [0, 0, 10]);
  cluster.sets[0]!.metadata.annotations![REVISION_HISTORY_ANNOTATION] = `77,${Array(999).fill(5).join()}`;
  expect(cluster.setImage(1).settle().sets.map(revisionOf)).toEqual([4n, 2n, 3n]);
  expect(cluster.sets[0]!.metadata.annotations![REVISION_HISTORY_ANNOTATION]).toBe(`${Array(999).fill(5).join()},1`);
});

it.each([
  ['0', 'DeploymentRollback', 'web:2'],
  ['1', 'DeploymentRollback', 'web:1'],
  ['3', 'DeploymentRollbackTemplateUnchanged', undefined],
  ['9', 'DeploymentRollbackRevisionNotFound', undefined],
])('the rollback annotation %s leads to %s', (revision, reason, image) => {
  const { deployment, sets } = new SimulatedDeployment({}, [0, 0, 10]);
  deployment.metadata.annotations![ROLLBACK_ANNOTATION] = revision;
  const template = image && { metadata: { labels: { app: 'web' } }, spec: { containers: [{ name: 'web', image }] } };
  expect(planAnnotatedRollback(deployment, sets)).toEqual({
    type: 'roll-back',
    annotations: {},
    template,
    event: expect.objectContaining({ reason }),
  });
});
