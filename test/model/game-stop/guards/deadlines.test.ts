/** When a guard's wait for players or its hook ends, and the countdown before that. */
import { expect, test } from 'vitest';
import { useTestClock } from '../../../support/test-clock.ts';
import type { Cluster } from './cluster.ts';
import { attentionOf, listVersions, run, setPlayers, start } from './fixture.ts';

useTestClock('manual');

const listUids = ({ pods }: Cluster) => pods.map(({ metadata }) => metadata.uid);

test.each(['none', 'timed'] as const)(
  'drains that are each shorter than the deadline count as one wait, with the hook %s',
  async (preDelete) => {
    const cluster = await start({ maxWait: true, preDelete });
    const [uid] = listUids(cluster);
    cluster.repeatDrains(true);
    await run(cluster, 34);
    expect([listUids(cluster), cluster.runsOf(cluster.pods[0]!)]).toEqual([[uid], []]);
    await run(cluster, 25);
    expect(listUids(cluster)).not.toContain(uid);
  },
);

test.each(['an old drain', 'an update that was rolled back'])('%s does not count against a drain', async (before) => {
  const cluster = await start({ maxWait: true, preDelete: 'none' });
  const uids = listUids(cluster);
  if (before === 'an old drain') cluster.drain();
  else cluster.apply({ version: 1 });
  await run(cluster, 20);
  cluster.cordon(false);
  cluster.apply({ version: 0 });
  await run(cluster, before === 'an old drain' ? 600 : 10);
  cluster.drain();
  await run(cluster, 29);
  expect(listUids(cluster)).toEqual(uids);
});

test('a recent drain does not count against an update', async () => {
  const cluster = await start({ maxWait: true, preDelete: 'none' });
  cluster.drain();
  await run(cluster, 20);
  cluster.cordon(false);
  await run(cluster, 10);
  cluster.apply({ version: 1 });
  await run(cluster, 29);
  expect(listVersions(cluster)).toEqual([0]);
});

test.each([
  ['hookFailure', 0, 'HookFailed', 2],
  ['hookFailure', 1, 'HookFailed', 2],
  ['hookMissing', 0, 'HookTemplateMissing', 0],
  ['hookMissing', 1, 'HookTemplateMissing', 0],
] as const)('with %s and %i players, an update ends at the deadline', async (fault, players, reason, attempts) => {
  const cluster = await start({ maxWait: true });
  setPlayers(cluster, players);
  cluster.setFault(fault, true);
  cluster.apply({ version: 1 });
  await run(cluster, 29);
  expect([listVersions(cluster), attentionOf(cluster)?.reason]).toEqual([[0], reason]);
  await run(cluster, 12);
  expect(listVersions(cluster)).toEqual([1]);
  expect(cluster.world.trace.filter((line) => line.endsWith('save is Failed'))).toHaveLength(attempts);
  expect(cluster.world.trace.join()).toContain('is stopped although its hook has not passed');
});

test('a hook whose template returns runs before the deadline', async () => {
  const cluster = await start({ maxWait: true });
  setPlayers(cluster, 0);
  cluster.setFault('hookMissing', true);
  cluster.drain();
  await run(cluster, 12);
  cluster.setFault('hookMissing', false);
  await run(cluster, 12);
  expect(cluster.world.trace.join()).toContain('save is Successful');
});

test('without a deadline, HookFailed stays, also between two runs', async () => {
  const cluster = await start();
  cluster.setFault('hookFailure', true);
  cluster.apply({ version: 1 });
  await run(cluster, 5);
  // As a review does, before it creates the next.
  cluster.world.api.objects.delete(cluster.runsOf(cluster.pods[0]!)[0]!.metadata.name);
  for (let step = 0; step < 150; step += 1) {
    await run(cluster, 1);
    expect([listVersions(cluster), attentionOf(cluster)?.reason]).toEqual([[0], 'HookFailed']);
  }
});

test.each(['timed', 'none'] as const)('a countdown with the hook %s outlasts a change of leader', async (preDelete) => {
  const cluster = await start({ maxWait: true, preDelete });
  cluster.apply({ version: 1 });
  await run(cluster, 14);
  cluster.holdfast.stop();
  await run(cluster, 15);
  expect([listVersions(cluster), cluster.promises.announcements]).toEqual([[0], [expect.closeTo(25, -0.5), 20, 10]]);
  expect(cluster.world.api.list('HookRun')).toHaveLength(4);
  await run(cluster, 12);
  expect(listVersions(cluster)).toEqual([1]);
});

test('a countdown ends with an uncordon, and goes on with the next drain', async () => {
  const cluster = await start({ maxWait: true });
  cluster.drain();
  await run(cluster, 10);
  cluster.cordon(false);
  await run(cluster, 15);
  expect(cluster.promises.announcements).toHaveLength(1);
  cluster.drain();
  await run(cluster, 20);
  expect(cluster.promises.announcements).toEqual([expect.closeTo(25, -0.5), expect.closeTo(4, -0.5)]);
});

test('an empty server gets no countdown', async () => {
  const cluster = await start({ maxWait: true });
  setPlayers(cluster, 0);
  await run(cluster, 12);
  cluster.apply({ version: 1 });
  await run(cluster, 15);
  expect([listVersions(cluster), cluster.promises.announcements]).toEqual([[1], []]);
});
