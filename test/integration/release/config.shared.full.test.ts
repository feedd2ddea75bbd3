/** A version that changes only a ConfigMap, which the members of both stages share. */
import { expect, test } from 'vitest';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { aConfigMap } from '../argocd/manifests.ts';
import { untilModes, usingRules } from '../config-maps/delivery-tool.ts';
import { aMember, aRelease, listOf, ringStage, untilRelease } from './fixture.ts';

const cluster = useSharedOperator('releases,gamedeployments,pods,events');

/** It has the Release's label, as with a tool's common labels. */
const rules = (mode: string) => ({
  ...aConfigMap('rules', { mode }),
  metadata: { name: 'rules', labels: { 'holdfast.dev/release': 'r' } },
});
const members = (version: string) =>
  ['test', 'live'].map((ring) => aMember(ring, { release: 'r', ring, version, spec: usingRules(ring, '1') }));
const release = (version: string) => aRelease('r', version, [ringStage('test', { pause: {} }), ringStage('live')]);
const apply = (...objects: object[]) => cluster.apply(listOf(objects));

async function expectStages(from: string, to: string): Promise<void> {
  await untilRelease(cluster, 'r', 'PausedByStage', 'test');
  await untilModes(cluster, `live=${from} test=${to}`);
  await cluster.holdfast('resume', 'release/r');
  const { status } = await untilRelease(cluster, 'r', 'ReleaseCompleted');
  await untilModes(cluster, `live=${to} test=${to}`);
  expect(status?.leftOut ?? []).toEqual([]);
}

test('it goes stage by stage in any order, and an edit without a new version waits', async () => {
  await apply(rules('a'), ...members('1'), release('1'));
  await untilRelease(cluster, 'r', 'ReleaseCompleted');

  await apply(release('2'), ...members('2'), rules('b'));
  await expectStages('a', 'b');

  await apply(rules('c'));
  await untilRelease(cluster, 'r', 'NewVersionNeeded');
  await untilModes(cluster, 'live=b test=b');
  await apply(...members('3'), release('3'));
  await expectStages('b', 'c');

  await apply(...members('4'), release('4'));
  await untilRelease(cluster, 'r', 'ReleaseCompleted');
  await apply(rules('d'));
  await untilRelease(cluster, 'r', 'NewVersionNeeded');
  await cluster.holdfast('retry', 'release/r');
  await expectStages('c', 'd');
});
