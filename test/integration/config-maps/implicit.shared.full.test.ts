import { expect, test } from 'vitest';
import { LIVE_CONFIG_MAPS_ANNOTATION } from '../../../core/well-known-keys.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { aWorld, CANARY, uidsOf } from './world.ts';

const cluster = useSharedOperator('gamedeployments,pods,configmaps');

test('mounted files reload through the canary under RollingUpdate, and roll back', async () => {
  const world = aWorld(cluster, 'reload', { config: undefined, updateStrategy: CANARY }, cluster);
  const before = await world.create();
  const stable = (await world.get(world.target)).status.currentRevision;
  await world.setRules('new');
  await world.until('PausedByCanaryPauseStep');
  expect(await world.rules()).toEqual(['new', 'old']);
  await world.holdfast('resume');
  await world.until('AllPodsAvailable');
  expect(await world.rules()).toEqual(['new', 'new']);
  await world.holdfast('rollback');
  await expect.poll(world.rules).toEqual(['old', 'old']);
  expect((await world.get(world.target)).status.updateRevision).toBe(stable);
  expect(uidsOf(await world.pods())).toEqual(uidsOf(before));
  expect(await world.restarts()).toEqual(['0,0', '0,0']);
});

test('an edit waits while a rollout is aborted, and gets its canary after the revert', async () => {
  const world = aWorld(cluster, 'waits', { config: undefined, updateStrategy: CANARY }, cluster);
  const readStatus = async () => (await world.get(world.target)).status;
  const readImages = async () => (await world.pods()).map(({ spec }) => spec.containers[0]?.image);
  await world.create();
  await world.apply('game:2');
  await world.until('PausedByCanaryPauseStep');
  await world.holdfast('abort');
  await expect.poll(readImages).toEqual(['game:1', 'game:1']);
  const { currentRevision, updateRevision, config } = await readStatus();

  await world.setRules('new');
  await expect.poll(async () => (await readStatus()).config.implicit[0].hash).not.toBe(config.implicit[0].hash);
  // Only a reconcile that knows of the edit can create this pod.
  await world.apply('game:2', { replicas: 3 });
  await expect.poll(world.rules).toEqual(['old', 'old', 'old']);
  await expect.poll(readStatus).toMatchObject({ replicas: 3, currentRevision, updateRevision });
  await world.until('RolloutAborted');
  expect(await readImages()).toEqual(['game:1', 'game:1', 'game:1']);

  await world.apply('game:1', { replicas: 3 });
  await world.until('PausedByCanaryPauseStep');
  expect(await world.rules()).toEqual(['new', 'new', 'old']);
  expect(await readImages()).toEqual(['game:1', 'game:1', 'game:1']);
  expect(await readStatus()).toMatchObject({ currentRevision });
  await world.holdfast('resume');
  await world.until('AllPodsAvailable');
  expect(await world.rules()).toEqual(['new', 'new', 'new']);
});

test('adding and removing steps starts no rollout, and a recreated pod gets its copy', async () => {
  const world = aWorld(cluster, 'steps', { config: undefined }, cluster);
  const before = await world.create();
  const readStatus = async () => (await world.get(world.target)).status;
  const { currentRevision } = await readStatus();
  const expectRest = async () => {
    const { generation } = (await world.get(world.target)).metadata;
    await expect.poll(readStatus).toMatchObject({ observedGeneration: generation });
    await world.until('AllPodsAvailable');
    expect(await readStatus()).toMatchObject({ currentRevision, updateRevision: currentRevision });
  };
  await world.apply('game:1', { updateStrategy: CANARY });
  const readAnnotations = async () => (await world.get(`controllerrevision/${currentRevision}`)).metadata.annotations;
  await expect.poll(readAnnotations).toHaveProperty(['holdfast.dev/implicit-config']);
  await expectRest();
  await world.apply();
  await expectRest();
  expect(uidsOf(await world.pods())).toEqual(uidsOf(before));
  await world.kubectl('delete', 'pod', before[0]!.metadata.name);
  await expect.poll(world.rules).toEqual(['no copy', 'old']);
  await world.kubectl('annotate', world.target, `${LIVE_CONFIG_MAPS_ANNOTATION}=*`);
  await expect.poll(world.rules).toEqual(['no copy', 'no copy']);
});
