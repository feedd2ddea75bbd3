import { expect, test } from 'vitest';
import { COMPONENT_LABEL } from '../../crds/api.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { iso, NOW } from '../../test/support/fixtures/pods.ts';
import { decideLastReplica, isDraining, RECOVERY_MS } from './drains.ts';

const tainted = (key: string, effect = 'NoSchedule') => ({ taints: [{ key, effect }] });

test.each([
  [{ unschedulable: true }, true],
  [tainted('ToBeDeletedByClusterAutoscaler'), true],
  [tainted('karpenter.sh/disrupted'), true],
  [tainted('karpenter.sh/rebooting'), true],
  [tainted('DeletionCandidateOfClusterAutoscaler', 'PreferNoSchedule'), false],
  [tainted('dedicated'), false],
  [{}, false],
])('a node with %j is being drained: %s', (spec, expected) => {
  expect(isDraining({ metadata: { name: 'node' }, spec } as Node)).toBe(expected);
});

type State =
  | 'ready'
  | 'new and ready'
  | 'new and unready'
  | 'restarted and unready'
  | 'unready'
  | 'just unready'
  | 'terminating'
  | 'pending'
  | 'long pending';

function aReplica(component: string, state: State, uid: string): Pod {
  const creationTimestamp = iso(state === 'pending' || state.startsWith('new') ? NOW : NOW - RECOVERY_MS);
  const startedAt = state.startsWith('restarted') ? iso(NOW) : creationTimestamp;
  const deletionTimestamp = state === 'terminating' ? iso(NOW) : undefined;
  const lastTransitionTime = state === 'just unready' ? iso(NOW) : creationTimestamp;
  const conditions = [{ type: 'Ready', status: state.includes('unready') ? 'False' : 'True', lastTransitionTime }];
  return {
    metadata: { name: uid, uid, labels: { [COMPONENT_LABEL]: component }, creationTimestamp, deletionTimestamp },
    spec: { containers: [] },
    status: state.includes('pending')
      ? {}
      : { conditions, containerStatuses: [{ name: component, state: { running: { startedAt } } }] },
  } as Pod;
}

test.each<[string, State[], boolean, string]>([
  ['admission', ['ready', 'ready'], true, 'budget'],
  ['admission', ['unready', 'pending'], true, 'budget'],
  ['admission', ['ready', 'terminating'], false, 'block'],
  ['admission', ['ready', 'pending'], false, 'block'],
  ['admission', ['ready', 'long pending'], true, 'block'],
  ['admission', ['ready', 'long pending'], false, 'allow'],
  ['admission', ['ready', 'unready'], false, 'allow'],
  ['admission', ['ready', 'just unready'], false, 'block'],
  ['admission', ['ready'], true, 'block'],
  ['admission', ['ready'], false, 'allow'],
  ['controller', ['ready'], true, 'block'],
  ['controller', ['ready'], false, 'allow'],
  ['controller', ['unready', 'unready'], true, 'budget'],
  ['controller', ['unready', 'new and unready'], false, 'block'],
  ['controller', ['unready', 'new and ready'], true, 'budget'],
  ['controller', ['new and unready', 'pending'], false, 'block'],
  ['controller', ['unready', 'restarted and unready'], true, 'block'],
  ['controller', ['unready', 'restarted and unready'], false, 'allow'],
  ['controller', ['unready', 'long pending'], true, 'block'],
  ['controller', ['unready', 'long pending'], false, 'allow'],
])('the first %s pod of %j, while a drain waits: %s, gets %s', (component, states, isDrainWaiting, expected) => {
  const replicas = states.map((state, index) => aReplica(component, state, String(index)));
  const input = { pod: replicas[0]!, replicas, isDrainWaiting, nowMs: NOW };
  expect(decideLastReplica(input)).toBe(expected);
});

test.each([
  [29, 'block'],
  [30, 'budget'],
])('the last controller, whose unready replacement has run for %i s beside sidecars, gets %s', (seconds, expected) => {
  const [pod, other] = [aReplica('controller', 'unready', 'a'), aReplica('controller', 'new and unready', 'b')];
  const sidecars = [
    { name: 'proxy', state: { running: { startedAt: iso(NOW - 10_000) } } },
    { name: 'logs', state: { waiting: { reason: 'CrashLoopBackOff' } } },
  ];
  other.status = {
    ...other.status,
    containerStatuses: [...other.status!.containerStatuses!, ...sidecars],
  } as Pod['status'];
  const nowMs = NOW + seconds * 1_000;
  expect(decideLastReplica({ pod, replicas: [pod, other], isDrainWaiting: false, nowMs })).toBe(expected);
});

test.each([
  ['only its proxy runs', 'unready', 'proxy', NOW - RECOVERY_MS],
  ["its kubelet's clock is behind", 'new and unready', 'controller', NOW - RECOVERY_MS],
] as const)('a controller cannot take over if %s', (_, state, name, startedMs) => {
  const [pod, other] = [aReplica('controller', 'unready', 'a'), aReplica('controller', state, 'b')];
  other.status = { containerStatuses: [{ name, state: { running: { startedAt: iso(startedMs) } } }] } as Pod['status'];
  const input = { replicas: [pod, other], isDrainWaiting: true, nowMs: NOW };
  expect(decideLastReplica({ ...input, pod })).toBe('block');
});

test('a pod in which only a proxy runs is not held as the last controller', () => {
  const [pod, other] = [aReplica('controller', 'unready', 'a'), aReplica('controller', 'pending', 'b')];
  pod.status!.containerStatuses![0]!.name = 'proxy';
  const input = { pod, replicas: [pod, other], isDrainWaiting: true, nowMs: NOW };
  expect(decideLastReplica(input)).toBe('budget');
});
