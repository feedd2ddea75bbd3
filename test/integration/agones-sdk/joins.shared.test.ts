/** Simultaneous joins through two allocators, and a game on the official SDK that takes seats too. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readsJoins } from '../../../core/pods/cut-off-sidecar.ts';
import { STATE_LABEL } from '../../../crds/api.ts';
import type { TestAllocator } from '../../support/allocator.ts';
import { eventually } from '../../support/eventually.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { variants } from '../../support/tier.ts';
import { useAllocators } from '../allocator/fixture.ts';
import { aManifest } from '../plan/fixture.ts';
import { attachSidecar } from './fixture.ts';

const cluster = useSharedOperator('gamedeployments,pods,leases');
const { start, listPods } = useAllocators(cluster);
let replicas: TestAllocator[];

beforeAll(async () => {
  replicas = await Promise.all([start(), start()]);
});
afterAll(() => Promise.all(replicas.map((each) => each[Symbol.asyncDispose]())));

/** Returns the game of a fleet with one server, once both replicas would give that out. */
async function startGame(name: string, values: object) {
  const fleet = { maxPods: 1, agonesSdk: true, agonesHealth: { disabled: true }, ...values };
  const manifest = aManifest(name, { spec: { replicas: 1, fleet } });
  Object.assign(manifest.spec.template.spec, { restartPolicy: 'Never' });
  await cluster.apply(manifest);
  const findFree = async () => (await listPods(name)).find(({ metadata }) => metadata.labels?.[STATE_LABEL] === 'free');
  const game = await attachSidecar(cluster, (await eventually('a pod is free', findFree)).metadata.name);
  await game.sdk.ready();
  await eventually('the sidecar has connected', async () => readsJoins(await game.read()));
  return game;
}

const select = (name: string, room: object) =>
  ['ALLOCATED', 'READY'].map((gameServerState) => ({
    gameServerState,
    matchLabels: { 'agones.dev/fleet': name },
    ...room,
  }));

test.each(variants([20, 1_000]))(
  'each of %d joins has its own result, in its answer, in the watch and in a retry',
  async (length) => {
    const name = `rooms-${length}`;
    const game = await startGame(name, { counters: { rooms: { capacity: 100_000 } } });
    const rooms = new Map<string | undefined, string>();
    game.sdk.watchGameServer(
      ({ objectMeta, status }) => {
        const { 'agones.dev/last-allocated': time, 'MyGame.com/match': match } = Object.fromEntries(
          objectMeta.annotationsMap,
        );
        const [[, { count }]] = (status as unknown as { countersMap: [[string, { count: number }]] }).countersMap;
        if (!rooms.has(time)) rooms.set(time, `${count} ${match}`);
      },
      () => {},
    );
    await expect.poll(() => rooms.size).toBe(1);
    async function allocate(index: number, turn = 0): Promise<string> {
      const request = {
        gameServerSelectors: select(name, { counters: { rooms: { minAvailable: 1 } } }),
        counters: { rooms: { action: 'Increment', amount: 1 } },
        metadata: { annotations: { 'MyGame.com/match': `match-${index}` } },
      };
      // Both replicas share this process with their callers, so a large burst can pass their deadline.
      const send = () => replicas[(index + turn) % 2]!.allocate(request, `${name}-${index}`);
      const { counters, metadata } = await eventually('it is allocated', send, {
        until: ({ status }) => status === 200,
      });
      expect(metadata.annotations['MyGame.com/match']).toBe(`match-${index}`);
      return `${counters.rooms.count} match-${index}`;
    }
    const answers = await Promise.all(Array.from({ length }, (_, index) => allocate(index)));
    const inOrder = answers.toSorted((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10));
    expect(inOrder.map((each) => Number.parseInt(each, 10))).toEqual(answers.map((_, index) => index + 1));
    await expect.poll(() => [...rooms.values()].slice(1)).toEqual(inOrder);

    const first = answers.slice(0, length / 10);
    expect(await Promise.all(first.map((_, index) => allocate(index, 1)))).toEqual(first);
    expect(await allocate(length)).toBe(`${length + 1} match-${length}`);
  },
);

test('the last seat goes to the game or to the matchmaker, and only a mask says what an update changes', async () => {
  const game = await startGame('table', { lists: { guests: { capacity: 1 } } });
  const seat = (guest: string) =>
    replicas[0]!.allocate({
      gameServerSelectors: select('table', { lists: { guests: { minAvailable: 1 } } }),
      lists: { guests: { addValues: [guest] } },
    });
  const call = (verb: string, value: string) => game.http('POST', `/v1beta1/lists/guests:${verb}Value`, { value });
  await expect.poll(() => seat('ada')).toMatchObject({ status: 200 });
  await expect.poll(() => call('remove', 'ada')).toMatchObject({ status: 200 });
  expect(await call('add', 'friend')).toMatchObject({ status: 200 });
  expect(await seat('bob')).toMatchObject({ code: 8 });
  expect(await call('add', 'bob')).toMatchObject({ status: 400, body: { code: 11 } });

  const update = (query: string, body: object) => game.http('PATCH', `/v1beta1/lists/guests?${query}`, body);
  const list = { name: 'guests', capacity: '40', values: ['friend'] };
  expect((await update('updateMask=capacity', { ...list, values: [] })).body).toEqual(list);
  expect((await update('update_mask=values', { capacity: 0, values: [] })).body).toEqual({ ...list, values: [] });
  expect(await update('updateMask=size', list)).toMatchObject({ status: 400, body: { code: 3 } });

  game.link.cut();
  expect(await call('add', 'cy')).toMatchObject({ status: 503, body: { code: 14 } });
});
