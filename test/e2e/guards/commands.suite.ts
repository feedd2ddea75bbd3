/** Helm and kubectl against a guarded server, typed by a developer who may use only one namespace. */
import { expect, type TestContext, test } from 'vitest';
import { ddnetImage } from '../../../tools/devstack/games/images.ts';
import type { Commands } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { createDeveloper, type Games } from '../games/fixture.ts';
import { DEADLINE, outlastDeadline, STRATEGIES } from './deadline.ts';
import {
  type Attempt,
  addGuard,
  CHART,
  expectVersion,
  KINDS,
  playThrough,
  TIMEOUT,
  type World,
  waitForServer,
} from './world.ts';

/** Prepares a namespace, and returns the values that the chart needs there. */
export type Prepare = (user: Commands) => Promise<object>;

interface Options {
  values?: object;
  players?: object;
  prepare?: Prepare;
}

async function install(games: Games, context: TestContext, kind: string, { values, players, prepare }: Options = {}) {
  const user = await createDeveloper(games, context);
  const world = { ...games, name: kind, user };
  await user.helm(['install', 'world', CHART, '--wait', TIMEOUT], { kind, ...values, ...(await prepare?.(user)) });
  await addGuard(world, players);
  return world;
}

const upgrade = ({ user }: World, values: object = {}) =>
  user.helm(['upgrade', 'world', CHART, '--reuse-values', '--wait', TIMEOUT], { image: ddnetImage(2).name, ...values });

const helmUpgrade = (world: World): Attempt => ({ name: 'helm upgrade', cause: 'Update', run: () => upgrade(world) });

export function testUpdates(games: Games, prepare?: Prepare): void {
  test.concurrent.for(KINDS)('of a %s wait for the player', async (kind, context) => {
    const world = await install(games, context, kind, { prepare });
    const { kubectl } = world.user;
    await playThrough(world, helmUpgrade(world));
    await expectVersion(world, '2');
    await playThrough(world, {
      name: 'rollout restart',
      cause: 'Update',
      async run() {
        await kubectl('rollout', 'restart', `${kind}/world`);
        await kubectl('rollout', 'status', `${kind}/world`, TIMEOUT);
      },
    });
    await playThrough(world, {
      name: 'scale to zero',
      cause: 'ScaleIn',
      async run({ metadata }) {
        await kubectl('scale', `${kind}/world`, '--replicas=0');
        await kubectl('wait', '--for=delete', `pod/${metadata.name}`, TIMEOUT);
      },
    });
  });
}

export function testDefaultStrategy(games: Games): void {
  test('waits for the player, with no patch of the Deployment', async (context) => {
    const world = await install(games, context, 'Deployment', { values: { strategy: { type: null } } });
    expect((await world.user.get('deployment/world')).spec.strategy.type).toBe('RollingUpdate');
    await playThrough(world, helmUpgrade(world));
    await expectVersion(world, '2');
  });
}

/** It cordons the only node, so no other test may run meanwhile. */
export function testDrain(games: Games, prepare?: Prepare): void {
  test('waits for the players of both kinds', async (context) => {
    const { kubectl } = games.admin;
    const worlds = await Promise.all(KINDS.map((kind) => install(games, context, kind, { prepare })));
    context.onTestFinished(async () => void (await kubectl('uncordon', 'real-1')));
    const joined = worlds.map(() => Promise.withResolvers<void>());
    const drained = Promise.all(joined.map(({ promise }) => promise)).then(() =>
      kubectl('drain', 'real-1', '--pod-selector=app=world'),
    );
    const drainWith = (index: number) => () => {
      joined[index]?.resolve();
      return drained;
    };
    await Promise.all(
      worlds.map((world, index) => playThrough(world, { name: 'drain', cause: 'Drain', run: drainWith(index) })),
    );
  });
}

export function testProgressDeadline(games: Games): void {
  test.concurrent.for(STRATEGIES)('of a Deployment with $type', async ({ expires, values }, context) => {
    const world = await install(games, context, 'Deployment', { values });
    const { get, kubectl } = world.user;
    const results = new Map<string, string>();
    const follow = (name: string, command: Promise<unknown>) =>
      void command.then(
        () => results.set(name, 'succeeded'),
        ({ message }: Error) => results.set(name, message),
      );
    await outlastDeadline(world, expires, {
      async start() {
        follow('helm', upgrade(world, DEADLINE));
        await eventually('the update waits', async () => (await get('playerguard/world')).status.waiting);
        follow('kubectl', kubectl('rollout', 'status', 'deployment/world', TIMEOUT));
      },
      async check() {
        if (expires) await eventually('both commands have failed', () => results.size === 2);
        expect([...results.values()]).toEqual(Array(expires ? 2 : 0).fill(expect.stringMatching(/progress deadline/i)));
      },
    });
    // On a slow machine, the new pod's start may exceed the deadline too.
    await eventually('both commands have ended', () => results.size === 2);
  });
}

export function testSleepingServer(games: Games): void {
  test.concurrent('gets no packet until an update is pending, which waits for its player', async (context) => {
    const [asleep, asked] = await Promise.all([
      install(games, context, 'Deployment', { players: { queryWhen: 'StopPending' } }),
      install(games, context, 'Deployment'),
    ]);
    // The server with the default setting is the clock.
    const expectSilence = async () => {
      const [before, start] = await Promise.all([countPackets(asleep), countPackets(asked)]);
      await eventually('three more queries', async () => (await countPackets(asked)) >= start + 3, { intervalMs: 500 });
      expect(await countPackets(asleep)).toBe(before);
    };
    await expectSilence();
    await playThrough({ ...asleep, name: 'StopPending' }, helmUpgrade(asleep));
    await expectSilence();
  });
}

/** The UDP datagrams and TCP connections that the pod has received. */
async function countPackets(world: World): Promise<number> {
  const { metadata } = await waitForServer(world);
  const script = '/^Udp: [0-9]/ { count += $2 } /^Tcp: [0-9]/ { count += $7 } END { print count }';
  return Number(await world.user.kubectl('exec', metadata.name, '--', 'awk', script, '/proc/net/snmp'));
}
