/** The main path of prewarming. prewarm.full.test.ts has the failures, whose retries take longer. */
import { expect, test } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { gameDeployment } from '../workers/installation.ts';
import { imageLoader, OPT_IN, untilEvents, untilPullPods, untilReason } from './observe.ts';

const cluster = useSharedOperator('gamedeployments,imageloaders,pods');

test('a rollout and an ImageLoader pull their images and clean up', async () => {
  const lobby = gameDeployment('lobby', 'game:1', { partition: 2 });
  Object.assign(lobby.spec.template.spec, { nodeName: 'node-1' });
  await cluster.apply(imageLoader('next', { images: ['game:3'], nodeSelector: { names: ['node-2'] } }));
  await cluster.apply({
    ...lobby,
    metadata: { name: 'lobby', annotations: OPT_IN },
  });
  await cluster.waitFor('gamedeployment/lobby', 'Ready');
  await cluster.setImage('gamedeployment/lobby', 'game:2');
  await untilReason(cluster, 'gamedeployment/lobby', 'PartitionReached');
  expect(await cluster.holdfast('get', 'gd/lobby')).toContain('Prewarm: Succeeded, 1 of 1 nodes');
  expect(await untilReason(cluster, 'imageloader/next', 'ImageLoaded')).toContain('1 of 1 nodes');
  for (const name of ['lobby', 'next']) {
    await untilEvents(cluster, name, ['ImageLoading', 'ImageLoaded']);
    await untilPullPods(cluster, name, []);
  }
});

test('by default, a mistyped tag restarts no container, and the corrected one is pulled first', async () => {
  const readRestarts = async (): Promise<unknown[]> =>
    (await cluster.get('pods', '--selector=app=typo')).items.map(
      ({ status }: Pod) => status?.containerStatuses?.[0]?.restartCount,
    );
  await cluster.apply(gameDeployment('typo', 'game:1'));
  await cluster.waitFor('gamedeployment/typo', 'Ready');
  await cluster.setImage('gamedeployment/typo', 'game:404');
  await untilReason(cluster, 'gamedeployment/typo', 'Prewarming');
  await untilEvents(cluster, 'typo', ['ImageLoading']);
  expect(await readRestarts()).toEqual([0, 0, 0]);
  await cluster.setImage('gamedeployment/typo', 'game:2');
  await cluster.holdfast('status', 'gamedeployment/typo');
  expect(await readRestarts()).toEqual([1, 1, 1]);
  await untilEvents(cluster, 'typo', ['ImageLoaded']);
  await untilPullPods(cluster, 'typo', []);
});
