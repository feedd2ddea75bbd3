/** Servers that give no count, and what a guard's status says about them. */
import { expect, test } from 'vitest';
import { playerStateOf } from '../../../../core/pods/player-state.ts';
import { useTestClock } from '../../../support/test-clock.ts';
import { isUp } from '../containers.ts';
import type { Cluster } from './cluster.ts';
import { attentionOf, create, listVersions, run, setPlayers, start } from './fixture.ts';
import { versionOf } from './native.ts';

useTestClock('manual');

test('with StopPending, a server stays silent while its failed hook is repeated', async () => {
  const cluster = await start({ queryWhen: 'StopPending' });
  cluster.setFault('silence', true);
  cluster.setFault('hookFailure', true);
  cluster.apply({ version: 1 });
  await run(cluster, 50);
  for (let step = 0; step < 60; step += 1) {
    await run(cluster, 1);
    expect(playerStateOf(cluster.pods[0]!)).toBe('silent');
  }
});

test('the status names the silent server that holds the update', async () => {
  const cluster = await start({ owner: 'Parallel', replicas: 3, preDelete: 'none' });
  cluster.setFault('silence', true);
  cluster.apply({ version: 1 });
  await run(cluster, 50);
  expect(attentionOf(cluster)?.message).toContain('--pod world-2 ');
});

test('the status asks for a person if a first version is ready and never answers', async () => {
  const cluster = create({ preDelete: 'none', pullSeconds: 6 });
  cluster.setFault('versionMute', true);
  await run(cluster, 14);
  cluster.setFault('versionMute', false);
  cluster.apply({ version: 1 });
  await run(cluster, 90);
  expect(cluster.world.trace.join('\n')).toContain('a person lets world-v0xxx-00000 go');
  expect(listVersions(cluster)).toEqual([1]);
});

test.each([
  [2, [0], undefined],
  [10, [0, 1], 'WorldRunsTwice'],
])('a guard that comes %i seconds after a replacement leaves the versions %j', async (seconds, versions, reason) => {
  const cluster = await start({ owner: 'SharedVolume', probe: 'deep', pullSeconds: 6 });
  cluster.setGuard('first', undefined);
  await run(cluster, 3);
  cluster.setFault('versionMute', true);
  cluster.apply({ version: 1 });
  await run(cluster, seconds);
  cluster.setGuard('first', {});
  await run(cluster, 10);
  expect([listVersions(cluster), attentionOf(cluster)?.reason]).toEqual([versions, reason]);
});

const protectionOf = ({ guard }: Cluster) => guard?.status?.conditions?.find(({ type }) => type === 'Protected');

test('a later version that refuses the query is kept, and the status names the command at once', async () => {
  const cluster = await start({ preDelete: 'none' });
  setPlayers(cluster, 0);
  cluster.setFault('versionRefusal', true);
  cluster.apply({ version: 1 });
  await run(cluster, 150);
  expect([listVersions(cluster), protectionOf(cluster)?.status]).toEqual([[1], 'True']);
  const { name } = cluster.pods[0]!.metadata;
  setPlayers(cluster, 1);
  cluster.apply({ version: 2 });
  await run(cluster, 5);
  expect(cluster.world.trace.join('\n')).toContain(`a person lets ${name} go`);
});

test('a later version that fails its probe is not Protected, needs no attention, and gives way to its fix', async () => {
  const cluster = await start({ probe: 'deep' });
  setPlayers(cluster, 0);
  cluster.setFault('versionMute', true);
  cluster.apply({ version: 1 });
  await run(cluster, 30);
  expect([listVersions(cluster), protectionOf(cluster)?.status]).toEqual([[1], 'True']);
  await run(cluster, 60);
  expect([protectionOf(cluster)?.reason, attentionOf(cluster)]).toEqual(['ServerNotReady', undefined]);
  cluster.apply({ version: 2 });
  await run(cluster, 40);
  expect(cluster.world.trace.join('\n')).not.toContain('a person lets');
  expect(listVersions(cluster)).toEqual([2]);
});

test('a guard is not Protected while the removal of its server is allowed', async () => {
  const cluster = await start();
  cluster.world.annotate(cluster.pods[0]!, 'force');
  await run(cluster, 35);
  expect(protectionOf(cluster)).toMatchObject({ status: 'False', reason: 'RemovalAllowed' });
});

test.each(['timed', 'none'] as const)(
  'an empty server that only the admission server cannot reach gets few runs, with the hook %s',
  async (preDelete) => {
    const cluster = await start({ preDelete });
    setPlayers(cluster, 0);
    cluster.holdfast.reachesGames = false;
    cluster.apply({ version: 1 });
    const runs = new Set<string | undefined>();
    // The promises count this server as empty, and allow it 15 seconds.
    for (let step = 0; step < 14; step += 1) {
      await run(cluster, 1);
      for (const { metadata } of cluster.runsOf(cluster.pods[0]!)) runs.add(metadata.uid);
    }
    expect(runs.size).toBe(preDelete === 'none' ? 1 : 2);
  },
);

test.each([
  ['all', 1, true],
  ['all', 0, false],
  ['named', 1, false],
] as const)(
  'a game that keeps crashing beside its sidecar, with %s containers and after %i players, needs a person: %s',
  async (players, count, needsPerson) => {
    const cluster = create({ sidecar: 'first', players, preDelete: 'none' });
    const { world } = cluster;
    await run(cluster, 20);
    setPlayers(cluster, count);
    await run(cluster, 12);
    world.isBadVersion = (pod) => versionOf(pod) === 0;
    world.faults.add('gameCrash');
    while (isUp(cluster.pods[0]!, 'game')) await run(cluster, 1);
    world.faults.clear();
    cluster.apply({ version: 1 });
    let messages = '';
    for (let step = 0; step < 80; step += 1) {
      await run(cluster, 1);
      messages += attentionOf(cluster)?.message ?? '';
    }
    expect(listVersions(cluster), world.trace.join('\n')).toEqual([1]);
    expect(world.trace.join().includes('a person lets')).toBe(needsPerson);
    expect(messages.includes('name only the game in spec.players.containers')).toBe(needsPerson);
  },
);
