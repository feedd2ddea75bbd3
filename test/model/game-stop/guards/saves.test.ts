/** The updates of guarded worlds: their pace, their time to save, and the halt after a lost save. */
import { expect, test } from 'vitest';
import { useTestClock } from '../../../support/test-clock.ts';
import type { Cluster } from './cluster.ts';
import type { GuardDraw } from './draw.ts';
import { attentionOf, create, listVersions, run, setPlayers, start } from './fixture.ts';

useTestClock('manual');

test.each(['surge', 'unavailable', 'both'] as const)(
  'a rolling update of a world with the pace %s outlasts an outage and a rollback, and restarts once',
  async (pace) => {
    const cluster = await start({ owner: 'SharedVolume', pace });
    expect(attentionOf(cluster)).toBeUndefined();
    for (const [version, isDown] of [
      [1, true],
      [1, false],
      [0, false],
      [2, false],
      [3, false],
    ] as const) {
      cluster.setFault('totalOutage', isDown);
      cluster.apply({ version });
      await run(cluster, 70);
      expect(cluster.pods.map(({ metadata }) => metadata.name)).toEqual(['world-v0xxx-00000']);
    }
    setPlayers(cluster, 0);
    await run(cluster, 17);
    expect(cluster.pods.map(({ metadata }) => metadata.name)).toEqual(['world-v3xxx-00001']);
  },
);

const SHARDS = { owner: 'Parallel', replicas: 3, volume: 'templates', preDelete: 'none' } as const;

/** Returns once the first of three worlds has had its SIGTERM. */
async function beginUpdate(features: Partial<GuardDraw>): Promise<Cluster> {
  const cluster = create({ ...SHARDS, ...features });
  cluster.world.volumes.isBadSave = () => true;
  await run(cluster, 20);
  cluster.apply({ version: 1 });
  for (let second = 0; second < 60 && cluster.pods.length === 3; second += 1) await run(cluster, 1);
  return cluster;
}

test('each world gets the time for a save that takes longer than the default period', async () => {
  const cluster = await beginUpdate({ sigterm: 'slow' });
  await run(cluster, 180);
  expect(listVersions(cluster)).toEqual([1, 1, 1]);
});

test.each(['tooSlow', 'failing', 'ignored'] as const)('a save that is %s halts the update', async (sigterm) => {
  const cluster = await beginUpdate({ sigterm });
  await run(cluster, 60);
  expect(listVersions(cluster)).toEqual([0, 0, 1]);
  // The planted fault: the halt is lost.
  cluster.holdfast.stop();
  cluster.world.api.update(cluster.guard!, { status: { lostSave: null } });
  await run(cluster, 60);
  expect(cluster.promises.violations.splice(0)).toEqual([
    'a save was cut short without a halt: world-1 is updated after world-2',
  ]);
});

test.each(['before', 'after'])('a kill halts the update if the leader is down from just %s SIGTERM', async (when) => {
  const cluster = create({ ...SHARDS, sigterm: 'ignored' });
  await run(cluster, 20);
  cluster.setFault('controllerOutage', when === 'before');
  cluster.apply({ version: 1 });
  await run(cluster, 5);
  cluster.setFault('controllerOutage', true);
  await run(cluster, 90);
  expect(listVersions(cluster).filter(Boolean).length).toBeLessThan(2);
});
