/** A game that was built for Agones, on a real node with the chart. The tests depend on their order. */
import { readFileSync } from 'node:fs';
import { beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { isClaimed } from '../../core/claims/claim.ts';
import { listClaims } from '../../core/claims/matches.ts';
import { readValues } from '../../core/claims/values.ts';
import { SDK_CONTAINER } from '../../core/pods/agones-sdk.ts';
import { revisionOf } from '../../core/pods/predicates.ts';
import { AGONES_SDK_ACCOUNT } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { Server } from '../../examples/arena/matchmaker.ts';
import { connectApi } from '../../tools/devstack/api.ts';
import { readCredentials } from '../../tools/devstack/credentials.ts';
import { pushImage } from '../../tools/devstack/images/build.ts';
import { buildCachedImage, type CachedImage } from '../../tools/devstack/images/cached.ts';
import { HOLDFAST } from '../../tools/devstack/images/holdfast.ts';
import { VM_PREREQUISITES } from '../../tools/devstack/vm/operator.ts';
import { commandsWithToken } from '../support/developer.ts';
import { eventually } from '../support/eventually.ts';
import { describeWith } from '../support/prerequisites.ts';
import { SKIRMISH_IMAGE } from './agones-sdk/image.ts';
import {
  buildAllocation,
  createAllocation,
  fleetOf,
  type Game,
  join,
  PROTOCOLS,
  type Protocol,
  printFigure,
  readGuideFleet,
  readPrivateMemory,
  watchGameServers,
} from './agones-sdk/steps.ts';
import { type ChartFixture, RELEASE, SYSTEM } from './chart.ts';
import { podsOf } from './fixture.ts';
import { claim, waitForOffers, waitForRemoval } from './fleet.ts';
import { useGames } from './games/fixture.ts';

const [V1, V2] = [SKIRMISH_IMAGE.name, 'example/skirmish:2'];
const REMATCHES = 11;
/** The fleet whose server is joined. Its game uses the official SDK. */
const LOBBY = 'lobby';
/** The fleet whose server hosts many matches. */
const ROOMS = 'rooms';
const ALLOCATIONS = '/apis/allocation.agones.dev/v1/namespaces/default/gameserverallocations';
const FLEETS = [...PROTOCOLS.map(fleetOf), LOBBY];

describeWith(VM_PREREQUISITES, 'a game with the Agones SDK', () => {
  const cluster = useGames([SKIRMISH_IMAGE], 1, {
    replicas: 1,
    agonesSdk: { enabled: true },
    allocator: { namespaces: ['default'], replicas: 1, kubernetesApi: true },
  });
  let developer: ChartFixture;
  const games = {} as Record<Protocol, Game>;
  const guests = {} as Record<'ada' | 'bob', Game>;

  const forBoth = (step: (protocol: Protocol) => Promise<unknown>) => Promise.all(PROTOCOLS.map(step));
  const getPod = (name: string): Promise<Pod> => developer.get(`pod/${name}`);
  const listClaimIds = async (pod: string) => listClaims(await getPod(pod)).map(({ id }) => id);
  const readFailedMatches = () => developer.kubectl('get', 'events', '--field-selector=reason=MatchFailed');
  const patchSpec = (fleet: string, spec: object) =>
    developer.kubectl('patch', `gd/${fleet}`, '--type=merge', `--patch=${JSON.stringify({ spec })}`);
  const allocate = (protocol: Protocol, data: string) =>
    claim(developer, fleetOf(protocol), `${protocol}-${data}`, { data });

  async function startMatch(protocol: Protocol, data: string): Promise<Game> {
    const game = await join(cluster.stack, await allocate(protocol, data));
    await game.waitForMatch(data);
    return game;
  }

  async function printMemory(protocol: Protocol, when: string): Promise<void> {
    const megabytes = await readPrivateMemory(cluster.admin, await getPod(games[protocol].pod));
    printFigure(`${protocol}: the sidecar has ${megabytes.toFixed(1)} MB of private memory ${when}`);
  }

  async function pushAs(image: CachedImage, name: string): Promise<void> {
    await pushImage(await buildCachedImage(image), `${cluster.stack.env.DEVSTACK_REGISTRY}/${name}`);
  }

  /** Changes if a pod is replaced, or if any of its containers restarts. */
  async function listContainerIds(): Promise<string[]> {
    const pods: Pod[] = (await developer.get('pods', '--selector=!holdfast.dev/prewarm')).items;
    return pods.flatMap(({ metadata, status }) =>
      [...status!.initContainerStatuses!, ...status!.containerStatuses!].map(
        ({ name, containerID, restartCount }) => `${metadata.name} ${name} ${containerID} ${restartCount}`,
      ),
    );
  }

  async function expectGuestsToPlay(): Promise<void> {
    for (const { call } of Object.values(guests))
      expect(await call('get')).toMatchObject({ state: 'Allocated', annotations: { data: 'bob' } });
    expect(isClaimed(await getPod(guests.ada.pod))).toBe(true);
  }

  async function expectMatchesToGoOn(): Promise<void> {
    await expectGuestsToPlay();
    await forBoth(async (protocol) => {
      expect(await games[protocol].call('get')).toMatchObject({ state: 'Allocated', annotations: { data: 'final' } });
      expect(await listClaimIds(games[protocol].pod)).toEqual([`${protocol}-final`]);
    });
  }

  beforeAll(async () => {
    const { stack, admin } = cluster;
    await admin.kubectl('create', 'serviceaccount', 'developer');
    await admin.kubectl('create', 'rolebinding', 'edit', '--clusterrole=edit', '--serviceaccount=default:developer');
    developer = { stack, ...commandsWithToken(stack, (await admin.kubectl('create', 'token', 'developer')).trim()) };
    await forBoth((protocol) => developer.apply(readGuideFleet(protocol)));
    await developer.apply(readGuideFleet('gRPC', LOBBY));
  });

  beforeEach(({ onTestFailed }) =>
    onTestFailed(async () => {
      const { kubectl } = cluster.admin;
      console.log(await kubectl('get', 'gamedeployments,pods,events', '--show-labels'));
      console.log(await kubectl('logs', SYSTEM, '--selector=app.kubernetes.io/name=holdfast', '--tail=30'));
      console.log(await kubectl('logs', '--selector=app', '--all-containers', '--prefix', '--ignore-errors'));
    }),
  );

  test('a game opens a room for each of 50 simultaneous allocations, and kubectl follows it through a rollout', async () => {
    const fleet = readGuideFleet('gRPC', ROOMS);
    fleet.spec.fleet!.counters = { seats: { capacity: 2_000 } };
    await developer.apply(fleet);
    const pod = (await waitForOffers(developer, ROOMS, [V1]))[0]!.metadata.name;
    await expect.poll(() => developer.kubectl('get', `gameserver/${pod}`)).toContain('Ready');
    using watch = watchGameServers(cluster.stack, ROOMS);
    await expect.poll(() => watch.listStates(pod)).toEqual(['Ready']);
    /** The matches, in the order of the counts in their answers. */
    const rooms: string[] = [];
    async function allocateFifty(round: number): Promise<Server> {
      const servers = Array.from({ length: 50 }, async (_, index) => {
        const match = `match-${round}-${index}`;
        const { body } = await cluster.stack.api('POST', ALLOCATIONS, buildAllocation(ROOMS, match));
        const answer = { state: 'Allocated', gameServerName: pod, metadata: { annotations: { data: match } } };
        expect(body).toMatchObject({ status: answer });
        const { counters, address, ports } = (body as { status: Awaited<ReturnType<typeof createAllocation>> }).status;
        rooms[counters.seats.count - 1] = match;
        return { pod, host: address, port: ports[0].port };
      });
      return (await Promise.all(servers))[0]!;
    }
    const game = await join(cluster.stack, await allocateFifty(0));
    expect(rooms).toHaveLength(50);
    await expect.poll(() => game.call('rooms')).toEqual(rooms);
    for (let round = 1; round < 20; round += 1) await allocateFifty(round);
    await expect.poll(() => game.call('rooms')).toEqual(rooms);
    const megabytes = await readPrivateMemory(cluster.admin, await getPod(pod));
    printFigure(`the sidecar has ${megabytes.toFixed(1)} MB of private memory after ${rooms.length} joins`);

    await pushAs(SKIRMISH_IMAGE, V2);
    await patchSpec(ROOMS, { fleet: { maxPods: 3 } });
    await developer.setImage(`gd/${ROOMS}`, V2);
    const next = (await waitForOffers(developer, ROOMS, [V2]))[0]!.metadata.name;
    await expect.poll(() => watch.listStates(next).at(-1)).toBe('Ready');
    expect(await game.call('rooms')).toEqual(rooms);
    expect(watch.listStates(pod)).toEqual(['Ready', 'Allocated']);
    await game.call('shutdown');
    await expect.poll(() => watch.listStates(pod)).toEqual(['Ready', 'Allocated', 'Shutdown', 'DELETED']);
    await developer.kubectl('delete', `gd/${ROOMS}`);
    await expect.poll(() => watch.listStates(next).at(-1)).toBe('DELETED');
  });

  test.each(PROTOCOLS)('over %s, it gets ready, is allocated, and reads its match and address', async (protocol) => {
    await waitForOffers(developer, fleetOf(protocol), [V1]);
    const game = await startMatch(protocol, 'harbor');
    games[protocol] = game;
    const identity = { name: game.pod, address: game.host, ports: [{ name: 'players', port: game.port }] };
    expect(await game.call('atStart')).toMatchObject({ ...identity, state: 'Scheduled' });
    expect(await game.call('get')).toMatchObject({
      ...identity,
      labels: { 'agones.dev/fleet': fleetOf(protocol) },
      annotations: { data: 'harbor' },
    });
    expect(await game.listStates()).toEqual(['Scheduled', 'Ready', 'Allocated']);
    await printMemory(protocol, 'in its first match');
  });

  test.each(PROTOCOLS)('over %s, Ready ends a match, and the next has a new last-allocated', async (protocol) => {
    const game = games[protocol];
    const delaysMs: number[] = [];
    for (let round = 1; round <= REMATCHES; round++) {
      await game.call('ready');
      await waitForOffers(developer, fleetOf(protocol), [V1]);
      expect((await allocate(protocol, `round-${round}`)).pod).toBe(game.pod);
      const answeredAtMs = Date.now();
      delaysMs.push((await game.waitForMatch(`round-${round}`)).atMs - answeredAtMs);
    }
    expect(await game.listAllocationTimes()).toEqual(Array(1 + REMATCHES).fill(expect.any(String)));
    delaysMs.sort((a, b) => a - b);
    const figures = `median ${delaysMs[(REMATCHES - 1) / 2]} ms, maximum ${delaysMs.at(-1)} ms`;
    printFigure(`${protocol}: from the allocator's answer until the watch has the match, ${figures} of ${REMATCHES}`);
  });

  test.each(PROTOCOLS)('over %s, Reserve and Allocate claim its own pod', async (protocol) => {
    const game = games[protocol];
    await game.call('ready');
    await waitForOffers(developer, fleetOf(protocol), [V1]);
    await game.call('reserve', 0);
    await expect.poll(() => listClaimIds(game.pod)).toEqual([expect.stringMatching(/^reserved\./)]);
    await game.call('reserve', 1);
    await waitForOffers(developer, fleetOf(protocol), [V1]);
    await game.call('allocate');
    await expect.poll(() => listClaimIds(game.pod)).toEqual([expect.stringMatching(/^allocated\./)]);
    await game.call('ready');
    expect((await allocate(protocol, 'final')).pod).toBe(game.pod);
    await game.waitForMatch('final');
    expect((await game.listStates()).slice(-6).join(' ')).toBe('Ready Reserved Ready Allocated Ready Allocated');
  });

  test('kubectl create allocates a server and then joins it, and both sides change a counter and a list', async () => {
    async function seat(player: keyof typeof guests) {
      const status = await createAllocation(developer, LOBBY, player);
      const server = { pod: status.gameServerName, host: status.address, port: status.ports[0].port };
      guests[player] = await join(cluster.stack, server);
      await guests[player].waitForMatch(player);
      return status;
    }
    const valuesOf = (count: number, values: string[]) => ({
      counters: { seats: { count } },
      lists: { players: { values } },
    });
    await waitForOffers(developer, LOBBY, [V1]);
    expect(await seat('ada')).toMatchObject(valuesOf(1, ['ada']));
    const { pod, call, listAllocationTimes } = guests.ada;
    await call('addToCount', 'seats', 1);
    await call('addListValue', 'players', 'bot');
    await expect.poll(async () => readValues(await getPod(pod))).toMatchObject(valuesOf(2, ['ada', 'bot']));

    // The join must win against a free server.
    await patchSpec(LOBBY, { fleet: { maxPods: 2 } });
    await waitForOffers(developer, LOBBY, [V1]);
    expect(await seat('bob')).toMatchObject({ gameServerName: pod, ...valuesOf(3, ['ada', 'bot', 'bob']) });
    expect(await listAllocationTimes()).toHaveLength(2);
    await call('addToCount', 'seats', -1);
    await call('removeListValue', 'players', 'bot');
    expect([await call('getCount', 'seats'), await call('getList', 'players')]).toEqual([2, ['ada', 'bob']]);
    await expect.poll(async () => readValues(await getPod(pod))).toMatchObject(valuesOf(2, ['ada', 'bob']));
  });

  test("its container has no token, and a pod's token is refused for another pod", async () => {
    await forBoth(async (protocol) => expect(await games[protocol].call('findTokens')).toEqual([]));
    const [own, other] = [games.gRPC.pod, games.HTTP.pod];
    expect((await getPod(own)).spec.containers[0]).not.toHaveProperty('volumeMounts');

    const binding = ['--bound-object-kind=Pod', `--bound-object-name=${own}`];
    const token = (await developer.kubectl('create', 'token', AGONES_SDK_ACCOUNT, ...binding)).trim();
    // kubectl would read the pod first, which the token may not do even for its own.
    const api = connectApi({
      ...readCredentials(cluster.stack.dir, cluster.stack.ports.apiserver, 'localhost'),
      token,
    });
    const patch = (pod: string, body: object) => api.call('PATCH', `/api/v1/namespaces/default/pods/${pod}`, body);
    const label = { metadata: { labels: { 'agones.dev/sdk-mode': 'duel' } } };
    const refusal = { status: 403, body: { message: expect.stringContaining('another pod') } };
    try {
      expect(await patch(own, label)).toMatchObject({ status: 200 });
      expect(await patch(other, label)).toMatchObject(refusal);
      expect(await patch(other, {})).toMatchObject(refusal);
      expect(await api.call('GET', `/api/v1/namespaces/default/pods/${other}`)).toMatchObject({ status: 403 });
    } finally {
      await api.close();
    }
  });

  test('a match goes on through a rollout', async () => {
    await pushAs(SKIRMISH_IMAGE, V2);
    async function rollOut(fleet: string, { call }: Game): Promise<void> {
      await patchSpec(fleet, { fleet: { maxPods: 4 } });
      await waitForOffers(developer, fleet, [V1]);
      await developer.setImage(`gd/${fleet}`, V2);
      await waitForOffers(developer, fleet, [V2]);
      await developer.holdfast('status', `gd/${fleet}`);
      await expect.poll(() => podsOf(developer, fleet)).toHaveLength(2);
      await expect.poll(async () => (await call('seen')).at(-1)?.labels['holdfast.dev/outdated']).toBe('true');
    }
    await Promise.all([forBoth((protocol) => rollOut(fleetOf(protocol), games[protocol])), rollOut(LOBBY, guests.ada)]);
    await expectMatchesToGoOn();
  });

  test('a match goes on through a restart of the API server, and what the game sets meanwhile arrives', async () => {
    const before = await listContainerIds();
    const apiServer = cluster.stack.process('kube-apiserver');
    await apiServer.kill();
    const set = { labels: { 'agones.dev/sdk-phase': 'overtime' }, annotations: { 'agones.dev/sdk-score': '3:3' } };
    try {
      await forBoth(async (protocol) => {
        await games[protocol].call('setLabel', 'phase', 'overtime');
        await games[protocol].call('setAnnotation', 'score', '3:3');
        expect(await games[protocol].call('get')).toMatchObject({ state: 'Allocated', ...set });
      });
    } finally {
      await apiServer.start();
    }
    await forBoth((protocol) => expect.poll(() => getPod(games[protocol].pod)).toMatchObject({ metadata: set }));
    await expectMatchesToGoOn();
    expect(await listContainerIds()).toEqual(before);
  });

  test("an upgrade of Holdfast's image and list name restarts no sidecar, and starts no rollout", async () => {
    const before = await listContainerIds();
    const [free] = await waitForOffers(developer, fleetOf('gRPC'), [V2]);
    await pushAs(HOLDFAST, 'devstack/holdfast:2');
    const values = { image: { tag: '2' }, allocator: { listName: 'rooms' } };
    await cluster.admin.helm(['upgrade', ...RELEASE, '--reuse-values'], values);
    await eventually('the old controller has stopped', async () => {
      const pods: Pod[] = (await cluster.admin.get('pods', SYSTEM)).items;
      return pods.every(({ spec }) => spec.containers[0]?.image !== HOLDFAST.name);
    });

    // A pod with the new sidecar shows that the new controller has planned this fleet.
    await patchSpec(fleetOf('gRPC'), { replicas: 2 });
    const pods = await waitForOffers(developer, fleetOf('gRPC'), [V2, V2]);
    const sidecars = pods.map(({ spec }) => spec.initContainers!.find(({ name }) => name === SDK_CONTAINER)!.image);
    expect(sidecars.sort()).toEqual([HOLDFAST.name, 'devstack/holdfast:2']);
    expect(pods.map(revisionOf)).toEqual([revisionOf(free!), revisionOf(free!)]);
    expect(await listContainerIds()).toEqual(expect.arrayContaining(before));
    await expectMatchesToGoOn();
    await patchSpec(fleetOf('gRPC'), { replicas: 1 });
  });

  test('a game fills a list, and changes a counter as fast as it can', () =>
    forBoth(async (protocol) => {
      const { pod, call } = games[protocol];
      await printMemory(protocol, 'after all its matches');
      const values = Array.from({ length: 1000 }, () => crypto.randomUUID());
      for (let from = 0; from < values.length; from += 10) await call('seatAll', values.slice(from, from + 10));
      await expect
        .poll(async () => readValues(await getPod(pod)))
        .toMatchObject({
          counters: { seats: { count: values.length } },
          lists: { players: { values: expect.arrayContaining(values) } },
        });
      await printMemory(protocol, 'after 2,000 changes of its values');
    }));

  test.each(PROTOCOLS)('over %s, Shutdown deletes its pod, without a Warning', async (protocol) => {
    const game = games[protocol];
    await game.call('shutdown');
    await waitForRemoval(developer, game.pod);
    expect(await readFailedMatches()).not.toContain(game.pod);
  });

  test('a game that stops its pings loses its pod, with a Warning', async () => {
    await waitForOffers(developer, fleetOf('gRPC'), [V2]);
    await forBoth(async (protocol) => {
      const game = await startMatch(protocol, 'frozen');
      await game.call('stopPings');
      await waitForRemoval(developer, game.pod);
      await expect.poll(readFailedMatches).toMatch(new RegExp(`Warning .*${game.pod}.*health pings`));
    });
  });

  test('with claimsPerPod, a game lists its matches and ends one', async () => {
    await forBoth(async (protocol) => {
      await patchSpec(fleetOf(protocol), { fleet: { claimsPerPod: 3 } });
      await eventually('the free pod takes three claims', async () => {
        const [free] = await waitForOffers(developer, fleetOf(protocol), [V2]);
        return free!.metadata.labels!['holdfast.dev/open'] === '3';
      });
      const game = await startMatch(protocol, 'east');
      games[protocol] = game;
      expect((await allocate(protocol, 'west')).pod).toBe(game.pod);
      await game.waitForMatch('west');
      expect(await game.call('getList', 'rooms')).toEqual([`${protocol}-east`, `${protocol}-west`]);
      await game.call('removeListValue', 'rooms', `${protocol}-east`);
      expect(await game.call('getList', 'rooms')).toEqual([`${protocol}-west`]);
      await expect.poll(() => listClaimIds(game.pod)).toEqual([`${protocol}-west`]);
    });
  });

  test("a drain waits for a game's last match, for Shutdown, and for the Ready of a joined server", async () => {
    await forBoth((protocol) => waitForOffers(developer, fleetOf(protocol), [V2]));
    const onExit = vi.fn();
    const drain = cluster.admin.kubectl('drain', 'real-1', `--pod-selector=app in (${FLEETS})`);
    drain.then(onExit, onExit);
    const held = [games.gRPC, games.HTTP, guests.ada];
    for (const { pod, call } of held) {
      const countEvictions = () =>
        readFileSync(cluster.stack.auditLogPath, 'utf8').split(`/${pod}/eviction`).length - 1;
      await expect.poll(countEvictions).toBeGreaterThan(1);
      expect(await call('get')).toMatchObject({ state: 'Allocated' });
      expect(isClaimed(await getPod(pod))).toBe(true);
    }

    await games.gRPC.call('removeListValue', 'rooms', 'gRPC-west');
    await games.HTTP.call('shutdown');
    await forBoth((protocol) => waitForRemoval(developer, games[protocol].pod));
    await expectGuestsToPlay();
    expect(onExit).not.toHaveBeenCalled();

    await guests.bob.call('ready');
    expect(await drain).toContain('node/real-1 drained');
    await waitForRemoval(developer, guests.bob.pod);
    for (const { pod } of held) expect(await readFailedMatches()).not.toContain(pod);
  });
});
