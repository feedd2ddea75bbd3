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

test('with canary steps, a stable pod gets the variables of its revision from a ConfigMap that is not listed', async () => {
  const world = aWorld(cluster, 'unlisted', { config: undefined, updateStrategy: CANARY }, cluster);
  const workload = (image: string) => {
    const object = world.workload(image);
    const containers = [{ name: 'game', image, envFrom: [{ configMapRef: { name: 'unlisted' } }] }];
    return { ...object, spec: { ...object.spec, template: { ...object.spec.template, spec: { containers } } } };
  };
  await world.applyTogether(world.configMap('old'), workload('game:1'));
  await world.until('AllPodsAvailable');
  await world.applyTogether(world.configMap('new'), workload('game:2'));
  await world.until('PausedByCanaryPauseStep');
  const stable = (await world.pods()).find(({ spec }) => spec.containers[0]?.image === 'game:1');
  await world.kubectl('delete', 'pod', stable!.metadata.name);
  await expect.poll(world.rules).toEqual(['new', 'old']);
  await world.holdfast('abort');
  await expect.poll(world.rules).toEqual(['old', 'old']);
});
