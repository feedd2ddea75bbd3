import { expect, test } from 'vitest';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { aWorld, CANARY, IN_PLACE, uidsOf } from './world.ts';

const cluster = useSharedOperator('gamedeployments,pods,configmaps');

test('an edit of a ConfigMap restarts the game of the canary in place, and an abort takes it back', async () => {
  const world = aWorld(cluster, 'world', { updateStrategy: { ...IN_PLACE, ...CANARY } }, cluster);
  const before = await world.create();
  await world.setRules('new');
  await world.until('PausedByCanaryPauseStep');
  expect(await world.rules()).toEqual(['new', 'old']);
  expect(await world.restarts()).toEqual(['0,0', '1,0']);
  await world.holdfast('abort');
  await expect.poll(world.restarts).toEqual(['0,0', '2,0']);
  await expect.poll(world.rules).toEqual(['old', 'old']);
  expect(uidsOf(await world.pods())).toEqual(uidsOf(before));
  expect((await world.get(world.target)).status.images).toEqual(['game:1', 'helper:1']);
  expect((await world.get('configmap/world')).data).toEqual({ RULES: 'new' });
});
