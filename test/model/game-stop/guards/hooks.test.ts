/** The hook of a forced stop, and of a server that is partly broken. */
import { expect, test } from 'vitest';
import { useTestClock } from '../../../support/test-clock.ts';
import { attentionOf, create, listVersions, run, setPlayers, start } from './fixture.ts';

useTestClock('manual');

test.each([
  ['an update', 'force', 2],
  ['a drain', 'force', 2],
  ['an update', 'skipHook', 1],
] as const)('%s that a person lets go on by %s has saved %i times', async (cause, how, saves) => {
  const cluster = await start();
  const { uid } = cluster.pods[0]!.metadata;
  if (cause === 'a drain') cluster.drain();
  else cluster.apply({ version: 2 });
  await run(cluster, 30);
  cluster.world.annotate(cluster.pods[0]!, how);
  await run(cluster, 15);
  expect(cluster.pods.map(({ metadata }) => metadata.uid)).not.toContain(uid);
  expect(cluster.world.trace.filter((line) => line.endsWith('save is Successful'))).toHaveLength(saves);
});

test('a forced update goes on although the last attempt of its hook fails', async () => {
  const cluster = await start();
  cluster.setFault('hookFailure', true);
  cluster.apply({ version: 2 });
  await run(cluster, 20);
  expect(attentionOf(cluster)).toBeDefined();
  cluster.world.annotate(cluster.pods[0]!, 'force');
  await run(cluster, 15);
  expect(listVersions(cluster)).toEqual([2]);
  expect(cluster.world.trace.filter((line) => line.endsWith('save is Failed'))).toHaveLength(2);
});

test('a version that fails its probe waits for a missing HookTemplate, and then gets its hook', async () => {
  const cluster = await start({ probe: 'deep' });
  setPlayers(cluster, 0);
  cluster.setFault('versionMute', true);
  cluster.apply({ version: 1 });
  await run(cluster, 60);
  expect(listVersions(cluster)).toEqual([1]);
  cluster.setFault('hookMissing', true);
  cluster.apply({ version: 2 });
  await run(cluster, 60);
  expect([listVersions(cluster), attentionOf(cluster)?.reason]).toEqual([[1], 'HookTemplateMissing']);
  cluster.setFault('hookMissing', false);
  await run(cluster, 60);
  expect(listVersions(cluster)).toEqual([2]);
});

test('a guard with only a hook runs it for a game whose sidecar cannot start', async () => {
  const cluster = create({ players: 'none', sidecar: 'first' });
  cluster.setFault('sidecarPull', true);
  cluster.setFault('hookFailure', true);
  await run(cluster, 20);
  cluster.apply({ version: 1 });
  await run(cluster, 60);
  expect([listVersions(cluster), attentionOf(cluster)?.reason]).toEqual([[0], 'HookFailed']);
});
