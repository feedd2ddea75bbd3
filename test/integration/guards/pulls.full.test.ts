/** A guard pulls its chart's new image first. On simulated nodes, the tag `404` cannot be pulled. */
import { test } from 'vitest';
import { untilPullPods } from '../prewarm/observe.ts';
import { cluster, createWorld, NODE, poll, useGuards } from './fixture.ts';

useGuards();

test.concurrent.for(['Deployment', 'StatefulSet'])(
  'a mistyped tag stops no server of a %s, and the right one is pulled while somebody plays',
  async (kind, { expect }) => {
    const name = kind.toLowerCase();
    const world = await createWorld(name, { kind, hasHook: true });
    await world.setImage('game:404');
    await poll(world.verdict).toMatchObject({ reason: 'PrewarmFailed', message: expect.stringContaining('game:404') });
    expect([await world.current(), world.hookCalls()]).toEqual([expect.anything(), 0]);

    await world.setImage('game:2');
    await world.untilStatus({ pulls: [{ images: [{ image: 'game:2' }], loaded: [NODE] }] });
    await world.untilWaiting('Update');
    await untilPullPods(cluster, name, []);
    world.game.players = 0;
    await world.running('game:2');
  },
);

test.concurrent('an update goes on with a notice if pull pods are refused', async ({ expect }) => {
  await cluster.kubectl('create', 'namespace', 'full');
  await cluster.kubectl('create', 'quota', 'pods', '--hard=pods=1', '--namespace=full');
  const world = await createWorld('full', { namespace: 'full' });
  await world.setImage('game:2');
  await poll(world.events).toEqual(expect.arrayContaining(['PullPodRefused']));
  world.game.players = 0;
  await world.running('game:2');
});
