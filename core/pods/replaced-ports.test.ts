import { describe, expect, test } from 'vitest';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { filterMoves, plan } from '../../test/support/fixtures/plans.ts';
import { aPod, aWorkload, iso, NOW, templateOf } from '../../test/support/fixtures/pods.ts';
import { PARALLEL, statefulSetPlan } from '../../test/support/fixtures/stateful-sets.ts';
import { merge } from '../../test/support/strategic-merge.ts';
import { isOffered } from '../claims/claim.ts';
import { planOffer } from '../claims/offer.ts';
import { conflictsWithRevision } from '../revisions/match-pod-template.ts';
import { ADDRESS_ANNOTATION, addressOf, getHostPorts, withHostPorts } from './host-ports.ts';
import { newPod } from './new-pod.ts';
import { describeStaleVariable } from './replaced-ports.ts';

const ports = [
  { name: 'game', containerPort: 6000, protocol: 'UDP' },
  { containerPort: 6000, protocol: 'TCP' },
  { name: 'query', containerPort: 6001 },
];
const template = { ...templateOf('game:r2'), spec: { containers: [{ name: 'game', image: 'game:r2', ports }] } };
const r2 = { name: 'r2', number: 2, template };
const RANGE = { name: 'game', from: 7000, to: 7002 };
const node = { metadata: { name: 'node-1' }, status: { conditions: [{ type: 'Ready', status: 'True' }] } } as Node;
const specOf = (range = {}) => ({ replicas: 1, template, hostPorts: [{ ...RANGE, ...range }] });

/** `numbers` are in the order of `ports`. */
function replace(numbers: number[], range = {}, base = aPod('r2').build()): Pod {
  const spec = { ...base.spec, ...template.spec };
  const sent = withHostPorts({ ...base, spec }, { game: 7000 }, specOf(range).hostPorts);
  const [game] = sent.spec.containers;
  const replaced = (game!.ports as object[]).map((port, index) => ({ ...port, hostPort: numbers[index] }));
  return { ...sent, spec: { ...sent.spec, containers: [{ ...game!, ports: replaced }] } };
}

function offer(pod: Pod, range = {}): Pod {
  const workload = aWorkload({ ...specOf(range), fleet: { maxPods: 2 } });
  return merge(pod, planOffer({ pod, workload, node, nowMs: NOW }) ?? {}) as Pod;
}

test.each([
  [{}, [7787, 7787], { game: 7787 }],
  [{ with: ['query'] }, [7787, 7787, 7788], { game: 7787, query: 7788 }],
])('with %j and the numbers %j, the pod is offered at its real address', (range, numbers, expected) => {
  const pod = offer(replace(numbers, range), range);
  expect([isOffered(pod), addressOf(pod).ports]).toEqual([true, expected]);
  expect(plan({ spec: specOf(range), revisions: [r2], stableRevision: 'r2', pods: [pod] })).toMatchObject({
    moves: [],
    blockers: [],
  });
});

test.each([
  [{ passthrough: true }, [7787, 7787], 'remove spec.hostPorts[0].passthrough'],
  [{ with: ['query'] }, [7787, 7787, 7123], 'replace spec.hostPorts[0].with'],
  [{}, [7787, 7123], 'the two protocols of port "game"'],
])('with %j and the numbers %j, the pod is reported, and neither offered nor replaced', (range, numbers, text) => {
  const pod = offer(replace(numbers, range), range);
  expect(isOffered(pod)).toBe(false);
  const spec = { ...specOf(range), fleet: { maxPods: 2 } };
  const { moves, blockers } = plan({ spec, revisions: [r2], stableRevision: 'r2', pods: [pod] });
  expect(moves).toEqual([]);
  expect(blockers[0]).toMatchObject({ reason: 'FailedScale', message: expect.stringContaining(text) });
});

test('the pod is offered once passthrough is removed', () => {
  expect(isOffered(offer(replace([7787, 7787], { passthrough: true })))).toBe(true);
});

test('the variable is reported, unless the pod reads its address', () => {
  const pod = replace([7787, 7787]);
  expect(describeStaleVariable([pod])).toContain('HOST_PORT_GAME has a wrong number');
  const items = [{ fieldRef: { fieldPath: `metadata.annotations['${ADDRESS_ANNOTATION}']` } }];
  const reader = { ...pod, spec: { ...pod.spec, volumes: [{ name: 'pod', downwardAPI: { items } }] } };
  expect(describeStaleVariable([reader, replace([7000, 7000])])).toBeUndefined();
});

test('the pod still matches its template', () => {
  const workload = aWorkload(specOf());
  expect(conflictsWithRevision(workload, r2, replace([7787, 7787], {}, newPod(workload, r2, 'lobby-a')))).toBe(false);
});

test('new pods avoid the real numbers', () => {
  const pods = [replace([7001, 7001]), replace([7002, 7002])];
  for (const seed of 'abcd') {
    const result = plan({ spec: { ...specOf(), replicas: 3 }, revisions: [r2], stableRevision: 'r2', pods, seed });
    expect(filterMoves(result, 'create')).toMatchObject([{ hostPorts: { game: 7000 } }]);
  }
});

describe.each([
  ['GameDeployment', plan, {}],
  ['GameStatefulSet', statefulSetPlan, PARALLEL],
])('an unschedulable pod of a %s', (_, planKind, policy) => {
  const waiting = aPod('r2', 'lobby-0')
    .node(undefined)
    .phase('Pending')
    .notReady()
    .condition({ type: 'PodScheduled', status: 'False', reason: 'Unschedulable' })
    .with(({ metadata }) => Object.assign(metadata, { creationTimestamp: iso(NOW - 60_000) }))
    .build();
  const movesBeside = (other: Pod) =>
    planKind({
      spec: { ...specOf(), ...policy },
      revisions: [r2],
      stableRevision: 'r2',
      pods: [replace([7787, 7787], {}, waiting)],
      findOtherPortUsers: (port: number) => (getHostPorts(other).game === port ? [other] : []),
    }).moves.map(({ act }) => act);

  test('is replaced only if its real number is taken', () => {
    expect(movesBeside(replace([7000, 7000]))).toEqual([]);
    expect(movesBeside(replace([7787, 7787]))).toContain('delete');
  });
});
