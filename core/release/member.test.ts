import { expect, test } from 'vitest';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import { aWorkload } from '../../test/support/fixtures/pods.ts';
import { toMember } from './member.ts';

test.each([
  ['r2', { isServing: true, isDown: false }],
  ['r1', { isServing: false, isDown: true }],
])('a fleet at r2 whose only pod is a claimed one of %s', (name, expected) => {
  const status: GameDeployment['status'] = {
    ...{ currentRevision: 'r1', updateRevision: 'r2', availableReplicas: 0 },
    conditions: [{ type: 'Ready', status: 'False', reason: 'PausedByRelease', observedGeneration: 1 }],
    fleet: { free: 0, claimed: 1, revisions: [{ name, free: 0, claimed: 1 }] },
  };
  const object = { ...aWorkload({ fleet: { maxPods: 9 } }), status };
  expect(toMember('local', { object, replicaSets: [] })).toMatchObject(expected);
});

test.each([
  ['PausedByRelease', { state: 'Waiting', gate: 'Admitted', waitsForPlayers: true, hasUpdatedPods: true, sequence: 7 }],
  ['PausedByUser', { state: 'Paused', waitsForPlayers: false }],
])('a withdrawn member that is %s', (reason, expected) => {
  const status: GameDeployment['status'] = {
    ...{ observedGeneration: 1, currentRevision: 'r1', updateRevision: 'r2', updatedReplicas: 1 },
    conditions: [
      { type: 'Ready', status: 'False', reason, observedGeneration: 1 },
      { type: 'Paused', status: 'True', reason, observedGeneration: 1 },
    ],
    release: { name: 'shards', gate: 'Waiting', withdrawn: true, waitsForPlayers: true },
    sequences: { rollout: 7 },
  };
  expect(toMember('local', { object: { ...aWorkload({}), status }, replicaSets: [] })).toMatchObject(expected);
});

const at = (name: string, free: number, claimed: number) => ({ name, free, claimed });

test.each([
  ['RolloutAborted', [at('r1', 2, 0), at('r2', 1, 1)], { remains: 'pods' }],
  ['RolloutAborted', [at('r1', 2, 0), at('r2', 0, 1)], { remains: 'matches' }],
  ['PausedByRelease', [at('r1', 1, 1), at('r2', 2, 0)], { oldServers: 'free' }],
  ['PausedByRelease', [at('r1', 0, 1), at('r2', 2, 0)], { oldServers: 'claimed' }],
  ['PausedByRelease', [at('r2', 2, 1)], { oldServers: undefined }],
  ['PausedByRelease', undefined, { oldServers: 'free' }],
])('a fleet at r2 that is %s with the servers %j', (reason, revisions, expected) => {
  const status: GameDeployment['status'] = {
    ...{ currentRevision: 'r1', updateRevision: 'r2', updatedReplicas: 0 },
    conditions: [{ type: 'Ready', status: 'False', reason, observedGeneration: 1 }],
    fleet: revisions && { free: 2, claimed: 1, revisions },
  };
  const object = { ...aWorkload({ fleet: { maxPods: 9 } }), status };
  expect(toMember('local', { object, replicaSets: [] })).toMatchObject(expected);
});

test('a member whose only outdated pod is being scaled in says that it waits for that pod', () => {
  const status: GameDeployment['status'] = {
    ...{ observedGeneration: 1, currentRevision: 'r2', updateRevision: 'r2', replicas: 3, updatedReplicas: 2 },
    conditions: [{ type: 'Ready', status: 'False', reason: 'WaitingForPlayers', observedGeneration: 1 }],
  };
  expect(toMember('local', { object: { ...aWorkload({ replicas: 2 }), status }, replicaSets: [] })).toMatchObject({
    state: 'Pending',
    cause: 'it still has pods of another revision',
  });
});
