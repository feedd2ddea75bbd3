/** Waits that end while nobody is there: countdowns, repeated drains and hooks that keep failing. */
import { test } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { hookTemplate } from '../admission/fixture.ts';
import { cluster, createWorld, NODE, node, poll, target, useGuards } from './fixture.ts';

useGuards();

const SAY = 'say?seconds={{ args.SecondsLeft }}&text={{ args.TimeLeft }}';

/** Returns `spec.players.countdown`, and the seconds that its hook has been called with. The hook then fails. */
async function createCountdown(name: string, secondsBefore: number[]) {
  const heard: number[] = [];
  for (let seconds = 2; seconds < 60; seconds += 1)
    target.respond(`/${name}/say?seconds=${seconds}&text=${seconds}%20seconds`, () => {
      heard.push(seconds);
      return { value: 1 };
    });
  const once = { interval: undefined, successfulLimit: undefined };
  await cluster.apply(hookTemplate(`say-${name}`, 'default', once, { url: `${target.origin}/${name}/${SAY}` }));
  return { heard, countdown: { secondsBefore, hook: { templateName: `say-${name}` } } };
}

/** Returns how many messages a Notifier has posted. */
async function createDiscordNotifier(name: string): Promise<() => number> {
  target.respond(`/discord-${name}`, () => ({ status: 204 }));
  await cluster.kubectl('create', 'secret', 'generic', name, `--from-literal=url=${target.origin}/discord-${name}`);
  const spec = {
    format: 'Discord',
    secretName: name,
    host: new URL(target.origin).host,
    events: ['Countdown'],
    selector: { matchLabels: { name } },
  };
  await cluster.apply({ apiVersion: 'holdfast.dev/v1alpha1', kind: 'Notifier', metadata: { name }, spec });
  await cluster.waitFor(`notifier/${name}`, 'Ready');
  return () => target.requestCount(`/discord-${name}`);
}

const listReasons = async (name: string): Promise<string[]> =>
  (await cluster.get('events', `--field-selector=involvedObject.name=${name}`)).items.map(
    ({ reason }: { reason: string }) => reason,
  );

test.concurrent('players are told the time that is left, also on Discord', async ({ expect }) => {
  const { heard, countdown } = await createCountdown('warned', [600, 60, 20, 10]);
  const countPosts = await createDiscordNotifier('warned');
  const world = await createWorld('warned', { hasHook: true, players: { maxWaitSeconds: 35, countdown } });
  await world.kubectl('label', 'playerguard/warned', 'name=warned');
  await world.setImage('game:2');
  await world.untilStopped();
  expect(heard).toEqual([expect.closeTo(28, -1), 20, 10]);
  await poll(countPosts).toEqual(3);
});

test.concurrent('an empty server is neither warned nor delayed', async ({ expect }) => {
  const { heard, countdown } = await createCountdown('idle', [3_600]);
  const world = await createWorld('idle', { hasHook: true, players: { maxWaitSeconds: 3_600, countdown } });
  world.game.players = 0;
  await world.untilStatus({ players: 0 });
  await world.setImage('game:2');
  await world.untilStopped();
  expect(heard).toEqual([]);
  expect(await world.events()).not.toContain('StopCountdown');
});

test.concurrent('an empty server whose hook cannot log in needs attention, and goes at the deadline', async ({
  expect,
}) => {
  const world = await createWorld('locked', { hasHook: true, players: { maxWaitSeconds: 20 } });
  target.respond('/locked', () => ({ status: 401 }));
  world.game.players = 0;
  await world.setImage('game:2');
  await poll(world.verdict).toMatchObject({ reason: 'HookFailed' });
  const calls = world.hookCalls();
  await world.untilStopped();
  expect(world.hookCalls()).toBeGreaterThan(calls);
  await poll(world.events).toEqual(expect.arrayContaining(['RemovedBeforeHook']));
});

test.concurrent('without a deadline, HookFailed stays from one run to the next', async ({ expect }) => {
  const world = await createWorld('stuck', { hasHook: true });
  target.respond('/stuck', () => ({ status: 401 }));
  await world.setImage('game:2');
  await poll(world.verdict).toMatchObject({ reason: 'HookFailed' });
  const [first, [run]] = [await world.verdict(), await world.runs()];
  await poll(world.runs).toMatchObject([
    { metadata: { uid: expect.not.stringContaining(run.metadata.uid) }, status: { phase: 'Error' } },
  ]);
  // That includes the time of its last transition.
  expect(await world.verdict()).toEqual(first);
});

test.concurrent.for(['failing', 'missing'])(
  'a game workload counts down, and is updated at the deadline in spite of a %s hook',
  async (name, { expect }) => {
    const { heard, countdown } = await createCountdown(name, [10]);
    if (name === 'failing') await cluster.apply(hookTemplate(name, 'default', {}, { url: `${target.origin}/gone` }));
    const [pod] = (await node.create('GameStatefulSet', name, {
      serviceName: name,
      updateStrategy: { type: 'InplaceUpdate' },
      players: { protocol: 'A2S', port: 'query', maxWaitSeconds: 20, countdown },
    })) as [Pod];
    await node.join(pod);
    const spec = { preDeleteUpdateStrategy: { hook: { templateName: name } } };
    await cluster.kubectl('patch', `gamestatefulset/${name}`, '--type=merge', '-p', JSON.stringify({ spec }));
    await cluster.setImage(`gamestatefulset/${name}`, 'game:2');
    await poll(() => node.imagesOf(name)).toEqual(['game:2']);
    expect(heard).toEqual([10]);
    await poll(() => listReasons(name)).toEqual(
      expect.arrayContaining(['StopCountdown', 'StoppedWithoutHook', 'PlayersCutOff']),
    );
  },
);

test('drains that each give up before the deadline count as one wait', async ({ expect }) => {
  const world = await createWorld('rebooted', { players: { maxWaitSeconds: 20 } });
  const drain = () => cluster.kubectl('drain', NODE, '--pod-selector=app=rebooted', '--timeout=12s');
  let failures = 0;
  for (; failures < 5 && !(await drain().catch(() => '')); failures += 1) {
    await cluster.kubectl('uncordon', NODE);
    await poll(world.runs).toEqual([]);
  }
  expect(failures).toBeGreaterThan(0);
  expect(await world.current()).toBeUndefined();
});
