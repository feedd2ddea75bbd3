import { describe, expect, it } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { aPod, NOW, planInput, pods } from '../../../test/support/fixtures/pods.ts';
import { aStatefulPod, statefulSetPlanInput } from '../../../test/support/fixtures/stateful-sets.ts';
import { planGameDeployment } from './game-deployment/planner.ts';
import { planGameStatefulSet } from './game-stateful-set/planner.ts';

type Changes = Parameters<typeof planInput>[0];

const oneAtATime = (replicas: number, type: 'RollingUpdate' | 'InplaceUpdate' = 'RollingUpdate') => ({
  replicas,
  updateStrategy: { type, maxUnavailable: 1, maxSurge: 0 },
});

describe('a pod that an earlier plan found at rest', () => {
  const spec = oneAtATime(3);

  it.each<[string, (first: Pod) => Changes]>([
    ['its node is not Ready', () => ({ nodes: { 'node-1': { ready: false } } })],
    ['its node is gone', () => ({ nodes: {} })],
    ['minReadySeconds grows', () => ({ spec: { ...spec, minReadySeconds: 86_400 * 365 } })],
    ['the observation is older than its readiness', () => ({ nowMs: NOW - 86_400_000 * 365 })],
    [
      'a write to it has no outcome',
      ({ metadata: { name, uid, resourceVersion } }) => ({
        unresolved: [{ act: 'delete', pod: name, uid, resourceVersion, outcome: 'unknown' }],
      }),
    ],
  ])('is judged again when %s', (_, change) => {
    const known = pods(3, 'r1');
    const before = planGameDeployment(planInput({ spec, pods: known }));
    const changed = { spec, ...change(known.at(-1)!) };
    const after = planGameDeployment(planInput({ ...changed, pods: known }));
    expect(after).toEqual(planGameDeployment(planInput({ ...changed, pods: structuredClone(known) })));
    expect(after).not.toEqual(before);
  });

  it('keeps no place in the update order that a new pod deserves', () => {
    const known = ['b', 'c', 'd'].map((name) => aPod('r1', name).build());
    const [first] = planGameDeployment(planInput({ spec, pods: known })).moves;
    const cheap = aPod('r1', 'cheap').build();
    cheap.metadata.annotations = { 'controller.kubernetes.io/pod-deletion-cost': '-1' };
    const { moves } = planGameDeployment(planInput({ spec: oneAtATime(4), pods: [...known, cheap] }));
    expect([first?.pod, ...moves.map(({ pod }) => pod)]).toEqual(['b', 'cheap']);
  });
});

describe('a plan that moves one pod', () => {
  /** Counts the pods whose status the second of two plans reads. */
  function countStatusReads(all: Pod[], plan: (pods: Pod[]) => { moves: unknown[] }): number {
    const read = new Set<Pod>();
    const watched = all.map((pod) =>
      Object.defineProperty({ ...pod }, 'status', { get: () => read.add(pod) && pod.status }),
    );
    plan(watched);
    read.clear();
    expect(plan(watched).moves).toHaveLength(1);
    return read.size;
  }

  it.each(['RollingUpdate', 'InplaceUpdate'] as const)('reads the status of two of 300 pods under %s', (type) => {
    const spec = oneAtATime(300, type);
    expect(countStatusReads(pods(300, 'r1'), (all) => planGameDeployment(planInput({ spec, pods: all })))).toBe(2);
  });

  it('reads the status of one of 300 pods under OrderedReady', () => {
    const all = Array.from({ length: 300 }, (_, ordinal) => aStatefulPod(ordinal, 'r1').build());
    const spec = { replicas: 300, updateStrategy: { type: 'RollingUpdate' } } as const;
    expect(countStatusReads(all, (each) => planGameStatefulSet(statefulSetPlanInput({ spec, pods: each })))).toBe(1);
  });
});
