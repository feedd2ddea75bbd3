import { expect, test, vi } from 'vitest';
import { buildRemovalRun } from '../../core/admission/removal-run.ts';
import { STATE_LABEL } from '../../crds/api.ts';
import type { GameDeploymentStatus } from '../../crds/game-deployment.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { aPod, iso } from '../../test/support/fixtures/pods.ts';
import { watchStaleWorkloadStatuses } from './stale-statuses.ts';

function setUp(status: GameDeploymentStatus) {
  const fixture = new PodActivityFixture();
  fixture.cluster.put('gamedeployments', { ...fixture.workload, status });
  const find = watchStaleWorkloadStatuses(fixture.ports);
  return { fixture, reasons: () => find().map(({ reason }) => reason) };
}

const ready = () => aPod('r1', 'lobby-a').node('node-1').readyFor(60_000);
const inState = (state: string): Pod =>
  ready()
    .with(({ metadata }) => Object.assign(metadata.labels!, { [STATE_LABEL]: state }))
    .build();
const ONE = { readyReplicas: 1 };
const ONE_FREE = { ...ONE, fleet: { free: 1, claimed: 0 } };

test.each<[string, GameDeploymentStatus, Pod | undefined, boolean]>([
  ['a ready pod', ONE, ready().build(), false],
  ['no pod', ONE, undefined, true],
  ['an unready pod', ONE, ready().notReady().build(), true],
  ['a pod whose node is gone', ONE, ready().node('node-9').build(), true],
  ['no pod, in a wave that the status reports', { ...ONE, moving: true }, undefined, false],
  ['a free pod', ONE_FREE, inState('free'), false],
  ['a claimed pod that counts as free', ONE_FREE, inState('claimed'), true],
])('%s', (_, status, pod, isContradicted) => {
  const { fixture, reasons } = setUp(status);
  if (pod !== undefined) fixture.adopt(pod);
  expect(reasons()).toEqual(isContradicted ? ['Contradicted'] : []);
});

test.each<[string, (fixture: PodActivityFixture) => unknown]>([
  ['its pod is deleted', ({ cluster }) => cluster.remove('pods', 'lobby-a')],
  ['its pod is orphaned', ({ cluster }) => cluster.touch('lobby-a', (pod) => delete pod.metadata.ownerReferences)],
  [
    'its node fails',
    ({ cluster, ports }) => cluster.put('nodes', { ...ports.stores.nodes.get({ name: 'node-1' })!, status: {} }),
  ],
  [
    'its status changes',
    ({ cluster, workload }) => cluster.put('gamedeployments', { ...workload, status: { readyReplicas: 2 } }),
  ],
])('the pods of a workload are not read again until %s', (_, change) => {
  const { fixture, reasons } = setUp(ONE);
  fixture.adopt(ready().build());
  expect(reasons()).toEqual([]);
  fixture.cluster.put('pods', aPod('r1', 'other').build());
  const byIndex = vi.spyOn(fixture.ports.stores.pods, 'in');
  expect([reasons(), byIndex.mock.calls]).toEqual([[], []]);
  change(fixture);
  expect(reasons()).toEqual(['Contradicted']);
});

test("a workload drains from the start of an eviction's hook until a minute after its end", () => {
  const { fixture, reasons } = setUp(ONE);
  const pod = fixture.adopt(ready().build());
  expect(reasons()).toEqual([]);
  const template = { metadata: { name: 'drain' }, spec: { metrics: [] } } as unknown as HookTemplate;
  const built = buildRemovalRun(pod, { templateName: 'drain' }, template);
  const run = fixture.cluster.put('hookruns', 'hookRun' in built ? built.hookRun : expect.unreachable());
  expect(reasons()).toEqual(['Draining']);
  fixture.cluster.put('hookruns', { ...run, status: { phase: 'Successful', finishedAt: iso(fixture.nowMs) } });
  expect(reasons()).toEqual(['Draining']);
  fixture.nowMs += 60_000;
  expect(reasons()).toEqual([]);
});
