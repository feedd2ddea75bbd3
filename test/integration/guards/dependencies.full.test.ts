/** Routers that guards depend on, and guards that have only a hook. */
import { expect, test } from 'vitest';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { GUARD_LABEL } from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { eventually } from '../../support/eventually.ts';
import { cluster, createWorld, installation, NODE, poll, target, useGuards } from './fixture.ts';

useGuards();

type World = Awaited<ReturnType<typeof createWorld>>;

const setSpec = ({ guard, apply }: World, spec: object) => apply({ ...guard, spec: { ...guard.spec, ...spec } });

async function createRouter(name: string, worlds: World[]) {
  const selector = { matchLabels: { app: name } };
  const podSpec = {
    nodeName: NODE,
    containers: [{ name: 'router', image: 'router:1' }],
    terminationGracePeriodSeconds: 1,
  };
  const template = { metadata: { labels: selector.matchLabels }, spec: podSpec };
  // After the rollback of a rolling update, the new pod would have to wait in turn.
  const spec = { selector, template, strategy: { type: 'Recreate' } };
  await cluster.apply({ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name }, spec });
  for (const world of worlds) await setSpec(world, { dependencies: [{ selector }] });
  const list = async (): Promise<Pod[]> => (await cluster.get('pods', `--selector=app=${name}`)).items;
  const { metadata } = await eventually('the router has its label', async () =>
    (await list()).find((pod) => pod.metadata.labels?.[GUARD_LABEL] && pod.status?.phase === 'Running'),
  );
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: metadata.name } };
  return {
    name: metadata.name,
    list,
    runs: async () => (await list()).some((pod) => pod.metadata.uid === metadata.uid && !isTerminating(pod)),
    setImage: (image: string) => cluster.kubectl('set', 'image', `deployment/${name}`, `router=${image}`),
    evict: () => installation.stack.api('POST', `/api/v1/namespaces/default/pods/${metadata.name}/eviction`, eviction),
  };
}

test.concurrent("a router's update waits for the players of both worlds, and runs no hook", async () => {
  const worlds = await Promise.all([createWorld('north', { hasHook: true }), createWorld('south')]);
  const [north, south] = worlds;
  const router = await createRouter('shared', worlds);
  await router.setImage('router:2');
  const waiting = { cause: 'Update', for: 'Players', dependency: router.name };
  for (const world of worlds) await world.untilStatus({ servers: [{ waiting }] });
  await router.setImage('router:1');
  for (const world of worlds) await poll(world.runs).toEqual([]);

  await router.setImage('router:3');
  north.game.players = 0;
  await north.untilStatus({ players: 0 });
  await south.untilStatus({ servers: [{ waiting }] });
  expect(await router.runs()).toBe(true);
  south.game.players = 0;
  await poll(router.runs).toEqual(false);
  for (const world of worlds) await poll(world.runs).toEqual([]);
  expect([await north.current(), await south.current()]).toEqual([expect.anything(), expect.anything()]);
  expect(north.hookCalls()).toBe(0);
  expect(await south.events()).not.toContain('PlayersCutOff');
});

test.concurrent('a router is neither evicted nor deleted with a player, until the deadline', async () => {
  const world = await createWorld('behind');
  const router = await createRouter('front', [world]);
  const message = expect.stringContaining(`carries the players of pod ${world.pod.metadata.name}`);
  expect(await router.evict()).toMatchObject({ status: 429, body: { message } });
  await expect(cluster.kubectl('delete', 'pod', router.name)).rejects.toThrow(`holdfast restart --pod ${router.name}`);
  await cluster.kubectl('delete', 'deployment', 'front');
  await world.untilStatus({ servers: [{ waiting: { cause: 'Deletion', dependency: router.name } }] });
  expect(await world.verdict()).toBeUndefined();
  await world.kubectl('patch', 'playerguard/behind', '--type=merge', '-p', '{"spec":{"players":{"maxWaitSeconds":1}}}');
  await poll(router.runs).toEqual(false);
  await poll(world.events).toEqual(expect.arrayContaining(['PlayersCutOff']));
  await poll(world.verdict).toMatchObject({ reason: 'NoPods', message: expect.stringContaining('dependencies[0]') });
  expect(await world.current()).toBeDefined();
});

test.concurrent('a router that no guard names any more loses its label, and its update goes on', async () => {
  const world = await createWorld('alone');
  const router = await createRouter('dropped', [world]);
  await router.setImage('router:2');
  await world.untilWaiting('Update');
  await setSpec(world, {});
  await poll(router.runs).toEqual(false);
  await poll(async () => (await router.list()).flatMap((pod) => pod.metadata.labels?.[GUARD_LABEL] ?? [])).toEqual([]);
  await poll(world.runs).toEqual([]);
});

test.concurrent('a guard with only a hook holds its server and its router until that passes', async () => {
  const world = await createWorld('private', { hasHook: true });
  target.respond('/private', () => ({ value: 1 }));
  Object.assign(world.guard.spec, { players: undefined });
  const router = await createRouter('tunnel', [world]);
  await poll(async () => (await world.status()).servers).toEqual([{ pod: world.pod.metadata.name }]);
  await Promise.all([router.setImage('router:2'), world.setImage('game:2')]);
  await world.untilStatus({ servers: [{ waiting: { for: 'Hook' } }], conditions: [{ status: 'True' }] });
  expect([await router.runs(), await world.current()]).toEqual([true, expect.anything()]);
  target.respond('/private', () => ({ value: 0 }));
  await world.untilStopped();
  await poll(router.runs).toEqual(false);
});

test('a guard needs a query or a hook', async () => {
  const spec = { selector: { matchLabels: { app: 'none' } } };
  const guard = { apiVersion: 'holdfast.dev/v1alpha1', kind: 'PlayerGuard', metadata: { name: 'none' }, spec };
  await expect(cluster.apply(guard)).rejects.toThrow('Set players, preDeleteHook or both');
});
