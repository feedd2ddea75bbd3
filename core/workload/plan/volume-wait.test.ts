import { expect, test } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { revision } from '../../../test/support/fixtures/pods.ts';
import { PARALLEL, statefulSetPlan } from '../../../test/support/fixtures/stateful-sets.ts';

test("a plan of many creates does not read another owner's pod again for each of them", () => {
  let reads = 0;
  const spec = {
    containers: [{ name: 'game', volumeMounts: [{ name: 'data', mountPath: '/data' }] }],
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'old-world' } }],
  };
  const other = {
    metadata: { name: 'old' },
    get spec() {
      reads += 1;
      return spec;
    },
  } as Pod;
  const volumeClaimTemplates = [{ metadata: { name: 'data' }, spec: {} }];
  const { moves } = statefulSetPlan({
    spec: { replicas: 100, ...PARALLEL, volumeClaimTemplates },
    revisions: [{ ...revision('r2', 2), template: { metadata: {}, spec } }],
    ...{ updateRevision: 'r2', stableRevision: 'r2', pods: [], otherPods: [other] },
  });
  expect([moves.length, reads]).toEqual([100, 1]);
});

test.each([
  ['node-1', 0],
  ['node-2', 1],
])('a pod for %s, beside a server in the same directory of node-1, is created %i times', (nodeName, creates) => {
  const spec = {
    containers: [{ name: 'game', volumeMounts: [{ name: 'data', mountPath: '/data' }] }],
    volumes: [{ name: 'data', hostPath: { path: '/srv/world' } }],
  };
  const { moves } = statefulSetPlan({
    spec: { replicas: 1 },
    revisions: [{ ...revision('r2', 2), template: { metadata: {}, spec: { ...spec, nodeName } } }],
    ...{ updateRevision: 'r2', stableRevision: 'r2', pods: [] },
    otherPods: [{ metadata: { name: 'old' }, spec: { ...spec, nodeName: 'node-1' } }],
  });
  expect(moves).toHaveLength(creates);
});
