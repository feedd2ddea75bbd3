import { expect, test } from 'vitest';
import type { Pod } from '../../crds/kubernetes.ts';
import { PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { aPod } from '../../test/support/fixtures/pods.ts';
import { aStatefulPod } from '../../test/support/fixtures/stateful-sets.ts';
import { findOwnersOfOrphansToCleanUp } from './orphaned-pods.ts';

const MARKED = { 'holdfast.dev/move': '{}' };
const asStatefulSetPod = (pod: Pod): Pod => {
  const labels = { ...pod.metadata.labels, 'gamestatefulset.kubernetes.io/pod-ordinal': '3' };
  for (const key of Object.keys(labels))
    if (key.endsWith('instance-id')) delete (labels as Record<string, string>)[key];
  return { ...pod, metadata: { ...pod.metadata, labels } };
};

test.each<[string, (fixture: PodActivityFixture) => unknown, string[]]>([
  [
    'finds a deleted workload whose pod still has a move annotation',
    ({ cluster }) => cluster.remove('gamedeployments', 'lobby'),
    ['gamedeployment/default/lobby'],
  ],
  ['ignores an existing workload, which will adopt the pod', () => undefined, []],
])('%s', async (_title, change, want) => {
  const fixture = new PodActivityFixture();
  fixture.cluster.put('pods', aPod('r1', 'lobby-a').annotated(MARKED).build());
  change(fixture);
  expect(findOwnersOfOrphansToCleanUp(fixture.cluster.stores)).toEqual(want);
});

test('returns each workload of either kind once, and ignores pods that need no cleanup', () => {
  const fixture = new PodActivityFixture();
  fixture.cluster.remove('gamedeployments', 'lobby');
  fixture.cluster.put('pods', aPod('r1', 'lobby-a').annotated(MARKED).build());
  fixture.cluster.put('pods', aPod('r1', 'lobby-b').annotated(MARKED).build());
  fixture.cluster.put('pods', asStatefulSetPod(aStatefulPod(3, 'r1').annotated(MARKED).build()));
  fixture.cluster.put('pods', aPod('r1', 'arena-c').build());
  expect(findOwnersOfOrphansToCleanUp(fixture.cluster.stores)).toEqual([
    'gamedeployment/default/lobby',
    'gamestatefulset/default/lobby',
  ]);
});
