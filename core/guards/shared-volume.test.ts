import { expect, test } from 'vitest';
import { CANARY_ANNOTATION, SHARED_VOLUME_LABEL, WAKE_ANNOTATION } from '../../crds/api.ts';
import type { Deployment, ReplicaSet } from '../../crds/deployment.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { REVISION_ANNOTATION } from '../deployment/replica-sets.ts';
import { readAttention } from '../outcome/attention.ts';
import { forceCommand } from '../pods/stop-commands.ts';
import type { GuardedPod } from './pods.ts';
import { needsWorldLock, planSet } from './shared-volume.ts';
import { buildGuardStatus } from './status.ts';

const ownedBy = (name: string) => ({ ownerReferences: [{ kind: 'ReplicaSet', name, uid: name, controller: true }] });
const TERMINATING = { deletionTimestamp: '2026-01-01T00:00:00Z' };

const aPod = (set: string, metadata = {}, source: object = { persistentVolumeClaim: { claimName: 'world' } }): Pod =>
  ({
    metadata: {
      name: `${set}-x`,
      namespace: 'games',
      labels: { [SHARED_VOLUME_LABEL]: 'true' },
      ...ownedBy(set),
      ...metadata,
    },
    spec: { containers: [{ name: 'main', volumeMounts: [{ name: 'data' }] }], volumes: [{ name: 'data', ...source }] },
    status: { phase: 'Running', containerStatuses: [{ name: 'main', state: { running: {} }, restartCount: 0 }] },
  }) as unknown as Pod;

const aDeployment = (spec = {}, annotations = {}): Deployment =>
  ({
    metadata: { name: 'world', uid: 'world', annotations: { [REVISION_ANNOTATION]: '2', ...annotations } },
    spec: { replicas: 1, ...spec },
  }) as unknown as Deployment;

const aSet = (deployment: string, revision: string, status = {}): ReplicaSet =>
  ({
    metadata: { ...ownedBy(deployment), annotations: { [REVISION_ANNOTATION]: revision } },
    spec: { replicas: 1, template: aPod('') },
    status,
  }) as unknown as ReplicaSet;

const aServer = (changes: Partial<GuardedPod> = {}): GuardedPod => ({
  pod: aPod('world-5d8f'),
  owner: aSet('world', '1'),
  deployment: aDeployment(),
  runs: [],
  ...changes,
});

const aNode = (status: string): Node => ({ status: { conditions: [{ type: 'Ready', status }] } }) as Node;

function readVerdict(...servers: GuardedPod[]) {
  const guard = { metadata: { name: 'world' }, spec: { players: { protocol: 'A2S' } } } as PlayerGuard;
  const state = { guard, servers, nowMs: 0, isEnforced: true };
  return readAttention(buildGuardStatus(state, { replicas: [1], hasHookTemplate: true }).conditions);
}

test.each([
  ['/var/lib/world', true],
  ['/var/run/docker.sock', false],
  ['/var/log/game', false],
])('whether the hostPath %s is a world: %s', (path, isWorld) => {
  expect(needsWorldLock(aServer({ pod: aPod('world-5d8f', {}, { hostPath: { path } }) }))).toBe(isWorld);
});

test.each([
  ['one of two replicas', { deployment: aDeployment({ replicas: 2 }) }, false],
  ['a pod that saves', { pod: aPod('world-5d8f', TERMINATING), node: aNode('True') }, true],
  ['a deleted pod on a lost node', { pod: aPod('world-5d8f', TERMINATING), node: aNode('Unknown') }, false],
  ['a pod on a node that may return', { node: aNode('Unknown') }, true],
  ['the pod of a deleted Deployment', { deployment: undefined }, true],
  ['the pod of another controller', { deployment: undefined, pod: aPod('world-5d8f', { labels: {} }) }, false],
])('whether %s has the lock', (_, changes, expected) => {
  expect(needsWorldLock(aServer(changes))).toBe(expected);
});

test('only an older ReplicaSet of the same Deployment is scaled to zero, and a pause keeps a running server', () => {
  const zero = { spec: { replicas: 0 } };
  const plan = (set: ReplicaSet, changes = {}) => planSet(set, [aServer(changes)], 0);
  expect([aSet('world', '1'), aSet('world', '2'), aSet('world-files', '1')].map((set) => plan(set))).toEqual([
    zero,
    undefined,
    undefined,
  ]);
  const deployment = aDeployment({ paused: true });
  expect(plan(aSet('world', '1'), { deployment })).toBeUndefined();
  expect(plan(aSet('world', '1'), { deployment, pod: aPod('world-5d8f', TERMINATING) })).toEqual(zero);
});

test('a refused ReplicaSet is woken only once the lock is gone', () => {
  const set = aSet('world', '2', { conditions: [{ type: 'ReplicaFailure', status: 'True' }] });
  expect(planSet(set, [aServer()], 0)).toBeUndefined();
  expect(planSet(set, [], 0)).toEqual({ metadata: { labels: { [WAKE_ANNOTATION]: expect.any(String) } } });
});

test('a Deployment with a canary is left to its rollout, and the guard says so', () => {
  const server = aServer({ deployment: aDeployment({}, { [CANARY_ANNOTATION]: '' }) });
  expect(needsWorldLock(server)).toBe(false);
  expect(readVerdict(server)?.reason).toBe('WorldRunsTwice');
});

test('a renamed Deployment on the same claim needs attention, and a file browser does not', () => {
  const other = aServer({ pod: aPod('world-files-7c9b') });
  expect(readVerdict(aServer(), other)).toBeUndefined();
  expect(readVerdict(aServer({ owner: undefined, deployment: undefined }), other)).toMatchObject({
    reason: 'WorldRunsTwice',
    message: expect.stringContaining(forceCommand('games', ['world-5d8f-x'])),
  });
});

test.each([
  ['Recreate', 3, 'RecreateKeepsServersDown'],
  ['Recreate', 1, undefined],
  ['RollingUpdate', 3, undefined],
])('the strategy %s with %i replicas needs attention: %s', (type, replicas, reason) => {
  expect(readVerdict(aServer({ deployment: aDeployment({ replicas, strategy: { type } }) }))?.reason).toBe(reason);
});
