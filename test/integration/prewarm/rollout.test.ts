/** The main path of prewarming. prewarm.full.test.ts has the failures, whose retries take longer. */
import { expect, onTestFinished, test } from 'vitest';
import { commandsFor } from '../../support/commands.ts';
import { gameDeployment, Installation } from '../workers/installation.ts';
import { imageLoader, OPT_IN, untilEvents, untilPullPods, untilReason } from './observe.ts';

test('a rollout and an ImageLoader pull their images and clean up', async () => {
  const installation = await Installation.open();
  onTestFinished(() => installation.close());
  const cluster = commandsFor(installation.stack.env);
  await cluster.holdfast('install');
  const controller = await installation.controller();
  onTestFinished(async () => void (await controller.kill()));

  await cluster.apply(imageLoader('next', { images: ['game:3'] }));
  await cluster.apply({
    ...gameDeployment('lobby', 'game:1', { partition: 2 }),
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
