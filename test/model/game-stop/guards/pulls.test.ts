/** A guard pulls the new image of a world that stays on its node. */
import { expect, test, vi } from 'vitest';
import { useTestClock } from '../../../support/test-clock.ts';
import type { GuardDraw } from './draw.ts';
import { attentionOf, listVersions, run, setPlayers, start } from './fixture.ts';
import { PULL_SECONDS } from './pulls.ts';

useTestClock('manual');

async function startUpdate(features: Partial<GuardDraw>, players: number) {
  const cluster = await start({ volume: 'hostPath', ...features });
  setPlayers(cluster, players);
  cluster.apply({ version: 1 });
  await run(cluster, 20);
  return cluster;
}

test('an empty server stays until the pull ends, and its hook does not run before', async () => {
  const cluster = await startUpdate({ pull: 'slow' }, 0);
  expect([listVersions(cluster), cluster.runsOf(cluster.pods[0]!)]).toEqual([[0], []]);
  expect(cluster.guard?.status).toMatchObject({ waiting: 'Update', conditions: [{}, { type: 'Prewarming' }] });
  await run(cluster, PULL_SECONDS.slow);
  expect([listVersions(cluster), cluster.guard?.status?.pulls]).toEqual([[1], undefined]);
});

test('a pull that is under way does not hold up the deadline', async () => {
  const cluster = await startUpdate({ pull: 'slow', maxWait: true }, 1);
  await run(cluster, 40);
  expect(listVersions(cluster)).toEqual([1]);
});

test('a failed pull stops no server at the deadline, and is repeated until the image exists', async () => {
  const cluster = await startUpdate({ pull: 'failed', maxWait: true }, 1);
  await run(cluster, 60);
  expect([listVersions(cluster), cluster.runsOf(cluster.pods[0]!)]).toEqual([[0], []]);
  expect(attentionOf(cluster)).toMatchObject({
    reason: 'PrewarmFailed',
    message: expect.stringContaining('not found'),
  });
  await run(cluster, 120);
  expect([listVersions(cluster), attentionOf(cluster)]).toEqual([[1], undefined]);
});

test('a cordon does not let a failed pull stop the server', async () => {
  const cluster = await startUpdate({ pull: 'failed' }, 0);
  cluster.cordon(true);
  await run(cluster, 25);
  expect([listVersions(cluster), attentionOf(cluster)?.reason]).toEqual([[0], 'PrewarmFailed']);
});

test('the deadline waits for a pull that has not started', async () => {
  const cluster = await start({ volume: 'hostPath', pull: 'slow', maxWait: true });
  const step = vi.spyOn(cluster.pulls, 'step').mockReturnValue();
  setPlayers(cluster, 1);
  cluster.apply({ version: 1 });
  await run(cluster, 70);
  expect(listVersions(cluster)).toEqual([0]);
  step.mockRestore();
  await run(cluster, 30);
  expect(listVersions(cluster)).toEqual([1]);
});

test.each(['drain', 'restart', 'scale-in'])('a failed pull does not hold up a %s', async (stop) => {
  const cluster = await startUpdate({ pull: 'failed' }, 0);
  if (stop === 'drain') cluster.drain();
  else if (stop === 'restart') cluster.restart(cluster.pods[0]!);
  else cluster.apply({ replicas: 0 });
  await run(cluster, 25);
  expect(listVersions(cluster)).not.toContain(0);
});

test('the annotation that turns pulls off lets a waiting update go on', async () => {
  const cluster = await startUpdate({ pull: 'failed' }, 0);
  cluster.world.api.update(cluster.guard!, { metadata: { annotations: { 'holdfast.dev/prewarm': 'false' } } });
  await run(cluster, 15);
  expect(listVersions(cluster)).toEqual([1]);
});

test.each<Partial<GuardDraw>>([{ pull: 'refused' }, { pull: 'failed', volume: 'claim' }])(
  'the update goes on with %j',
  async (features) => {
    expect(listVersions(await startUpdate(features, 0))).toEqual([1]);
  },
);
