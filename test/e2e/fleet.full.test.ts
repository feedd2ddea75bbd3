/** Host ports and claims on two real nodes, with the chart, its admission server and its allocator. */
import { readFileSync } from 'node:fs';
import { afterEach, expect, test, vi } from 'vitest';
import { parse } from 'yaml';
import { isClaimed } from '../../core/claims/claim.ts';
import { readAddress } from '../../core/pods/host-ports.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { readGameStatus, sendOnce } from '../../tools/devstack/arena/client.ts';
import { gameImage } from '../../tools/devstack/arena/image.ts';
import { playMatch } from '../../tools/devstack/arena/matches.ts';
import { gameWorkload } from '../../tools/devstack/arena/workload.ts';
import { BUSYBOX_IMAGE } from '../../tools/devstack/real-nodes/node-config.ts';
import { VM_PREREQUISITES } from '../../tools/devstack/vm/operator.ts';
import { ROOT } from '../support/commands.ts';
import { deleteGames } from '../support/delete-games.ts';
import { eventually } from '../support/eventually.ts';
import { describeWith } from '../support/prerequisites.ts';
import { useChart } from './chart.ts';
import { podsOf, signalContainer } from './fixture.ts';
import { arenaFleet, claim, claimAndJoin, PLAYER_PORT, waitForOffers, waitForRemoval } from './fleet.ts';

const [V1, V2] = [gameImage(1), gameImage(2)];

function addressOf(pod: Pod): { host: string; port: number } {
  const { ports, addresses } = readAddress(pod)!;
  return { host: addresses.find(({ type }) => type === 'InternalIP')!.address, port: ports.players! };
}

/** The first YAML block of a section of the guide. */
function readGuideYaml(heading: string) {
  const section = readFileSync(`${ROOT}/docs/guides/match-servers.md`, 'utf8').split(`# ${heading}\n`)[1]!;
  return parse(/```yaml\n([\s\S]*?)```/.exec(section)![1]!);
}

describeWith(VM_PREREQUISITES, 'match servers', () => {
  const allocator = { namespaces: ['default'], replicas: 1 };
  const cluster = useChart(2, { replicas: 1, admission: { enabled: true }, vm: { enabled: false }, allocator });
  const getPod = (name: string): Promise<Pod> => cluster.get(`pod/${name}`);
  const readFailedMatches = () => cluster.kubectl('get', 'events', '--field-selector=reason=MatchFailed');

  afterEach(async () => {
    await cluster.kubectl('uncordon', 'real-1', 'real-2');
    await deleteGames(cluster.kubectl, '--cascade=foreground');
  });

  /** Waits until every pod has an address and answers there with this version. */
  async function waitForServers(app: string, count: number, version: string) {
    const ask = async (pod: Pod) => {
      const { host, port } = addressOf(pod);
      const { name, uid } = pod.metadata;
      return { name, uid, host, port, version: await sendOnce(cluster.stack, host, 'version', port) };
    };
    return eventually(
      `${app} serves version ${version}`,
      async () => Promise.all((await podsOf(cluster, app)).map(ask)),
      {
        until: (servers) => servers.length === count && servers.every((server) => server.version === version),
      },
    );
  }

  test('six servers answer at their published addresses, and keep them through an in-place update', async () => {
    // Three numbers are enough for six pods only if both nodes use each.
    const hostPorts = [{ name: 'players', from: 7100, to: 7102 }];
    const spec = { replicas: 6, hostPorts, fleet: { maxPods: 6 } };
    await cluster.apply(gameWorkload('six', { spec, container: PLAYER_PORT }));
    await waitForOffers(cluster, 'six', Array(6).fill(V1));
    const before = await waitForServers('six', 6, '1');
    for (const { host, port } of before)
      expect(await sendOnce(cluster.stack, host, 'hit sword', port)).toBe('damage 10, score 10');

    await cluster.setImage('gd/six', V2);
    await waitForOffers(cluster, 'six', Array(6).fill(V2));
    expect(await waitForServers('six', 6, '2')).toEqual(before.map((server) => ({ ...server, version: '2' })));
  });

  test('each pod of a GameStatefulSet answers at the first port plus its ordinal', async () => {
    const spec = { replicas: 3, serviceName: 'shard', hostPorts: [{ name: 'players', from: 7200, to: 7209 }] };
    const updateStrategy = { type: 'RollingUpdate' };
    const workload = gameWorkload('shard', { spec: { ...spec, updateStrategy }, container: PLAYER_PORT });
    await cluster.apply({ ...workload, kind: 'GameStatefulSet' });
    const ports = [0, 1, 2].map((ordinal) => ({ name: `shard-${ordinal}`, port: 7200 + ordinal }));
    expect(await waitForServers('shard', 3, '1')).toMatchObject(ports);
    await cluster.setImage('gamestatefulset/shard', V2);
    expect(await waitForServers('shard', 3, '2')).toMatchObject(ports);
  });

  test('a player stays connected through a rollout, a scale to 0 and a drain, which ends with the match', async () => {
    await cluster.apply(arenaFleet('match', { replicas: 2 }));
    const { pod, player } = await claimAndJoin(cluster, 'match');
    expect(await player.send('hit sword')).toBe('damage 10, score 10');

    await cluster.setImage('gd/match', V2);
    await waitForOffers(cluster, 'match', [V2, V2]);
    await cluster.holdfast('status', 'gd/match');
    expect(await player.send('hit sword')).toBe('damage 10, score 20');

    await cluster.kubectl('scale', 'gd/match', '--replicas=0');
    await expect.poll(async () => (await podsOf(cluster, 'match')).map(({ metadata }) => metadata.name)).toEqual([pod]);
    expect(await player.send('hit sword')).toBe('damage 10, score 30');

    const node = (await getPod(pod)).spec.nodeName!;
    const onExit = vi.fn();
    const drain = cluster.kubectl('drain', node, '--pod-selector=app=match');
    drain.then(onExit, onExit);
    const countEvictions = () => readFileSync(cluster.stack.auditLogPath, 'utf8').split(`/${pod}/eviction`).length - 1;
    await expect.poll(countEvictions).toBeGreaterThan(2);
    expect(await player.send('hit sword')).toBe('damage 10, score 40');
    expect(onExit).not.toHaveBeenCalled();

    player.close();
    expect(await drain).toContain(`node/${node} drained`);
    await waitForRemoval(cluster, pod);
  });

  test('a crash ends the claim with a Warning, and the restarted server is replaced', async () => {
    // The replacement has no room until the claimed pod is gone.
    await cluster.apply(arenaFleet('restart', { fleet: { maxPods: 1 } }, 'Always'));
    const server = await claim(cluster, 'restart');
    const match = playMatch(cluster.stack, server, () => false);
    const pod = await getPod(server.pod);
    // Five hits take over a second, and a restart in the second of the claim would not end it.
    await expect.poll(async () => (await readGameStatus(cluster.stack, pod.status!.podIP!)).score).toBeGreaterThan(40);
    await signalContainer(cluster, pod, 'game', 'SIGKILL');
    expect(await match).toMatchObject({ version: '1', error: expect.any(String) });

    const next = await claim(cluster, 'restart', 'match-2');
    expect(next.pod).not.toBe(server.pod);
    expect(await playMatch(cluster.stack, next, () => true)).not.toHaveProperty('error');
    await expect.poll(readFailedMatches).toContain(server.pod);
  });

  test('a server whose game exits beside another container is replaced, whether it is free or claimed', async () => {
    const exitOnRequest = ['sh', '-c', 'until [ -e /dev/shm/exit ]; do sleep 0.2; done; exit 1'];
    const containers = [
      { name: 'game', image: BUSYBOX_IMAGE, command: exitOnRequest, ...PLAYER_PORT },
      { name: 'logs', image: BUSYBOX_IMAGE, command: ['sleep', 'infinity'] },
    ];
    const spec = { replicas: 1, fleet: { maxPods: 2 }, hostPorts: [{ name: 'players', from: 7100, to: 7199 }] };
    const podSpec = { containers, restartPolicy: 'Never', terminationGracePeriodSeconds: 1 };
    await cluster.apply(gameWorkload('helped', { spec, podSpec }));
    const { pod: claimed } = await claim(cluster, 'helped');
    const [free] = await waitForOffers(cluster, 'helped', [BUSYBOX_IMAGE]);
    for (const pod of [claimed, free!.metadata.name]) {
      await cluster.kubectl('exec', pod, '-c', 'logs', '--', 'touch', '/dev/shm/exit');
      await waitForRemoval(cluster, pod);
    }
    await waitForOffers(cluster, 'helped', [BUSYBOX_IMAGE]);
    await expect.poll(readFailedMatches).toContain(`${claimed} (claim "match-1": container game exited with code 1)`);
  });

  test('an expired claim keeps a server that has a player, and loses one that nobody joined', async () => {
    await cluster.kubectl('apply', '-f', 'examples/arena/fleet.yaml');
    await cluster.kubectl('scale', 'gd/arena-match', '--replicas=1');
    await waitForOffers(cluster, 'arena-match', [V1]);
    const { pod, player } = await claimAndJoin(cluster, 'arena-match');
    expect(await player.send('version')).toBe('1');
    await cluster.kubectl('patch', 'gd/arena-match', '--type=merge', '--patch={"spec":{"fleet":{"claimSeconds":1}}}');
    await waitForRemoval(cluster, (await claim(cluster, 'arena-match', 'abandoned')).pod);
    expect(await player.send('version')).toBe('1');
    expect(isClaimed(await getPod(pod))).toBe(true);
    player.close();
    await waitForRemoval(cluster, pod);
  });

  test("the guide's affinity packs the pods, and its volume shows the claim and its data", async () => {
    const { affinity } = readGuideYaml('Pack servers onto fewer nodes').template.spec;
    const { volumes, containers } = readGuideYaml('Pass match data to the server').template.spec;
    const { volumeMounts } = containers[0];
    const shell = { name: 'shell', image: BUSYBOX_IMAGE, command: ['sleep', 'infinity'], volumeMounts };
    const podSpec = { affinity, volumes, initContainers: [{ ...shell, restartPolicy: 'Always' }] };
    const spec = { replicas: 4, fleet: { maxPods: 4 }, hostPorts: [{ name: 'players', from: 7100, to: 7199 }] };
    const options = { spec, podSpec: { ...podSpec, terminationGracePeriodSeconds: 1 }, container: PLAYER_PORT };
    await cluster.apply(gameWorkload('arena-match', options));
    const pods = await waitForOffers(cluster, 'arena-match', Array(4).fill(V1));
    expect(new Set(pods.map(({ spec }) => spec.nodeName)).size).toBe(1);

    const data = '{"map":"harbor",\n"roster":["Zoë"]}';
    const { pod } = await claim(cluster, 'arena-match', 'final', { data });
    const read = (file: string) => cluster.kubectl('exec', pod, '-c', 'shell', '--', 'cat', `/match/${file}`);
    await expect.poll(() => read('claim')).toBe('final');
    expect(JSON.parse(await read('data'))).toEqual({ annotations: { data }, labels: {} });
  });

  test('a server with passthrough listens on its advertised port, and reads the data of each claim', async () => {
    const { volumes, containers } = readGuideYaml('Pass match data to the server').template.spec;
    const hostPorts = [{ name: 'players', from: 7300, to: 7399, passthrough: true }];
    // The pod gets ready only if this number is replaced too. Without room for another pod, it hosts every match.
    const readinessProbe = { tcpSocket: { port: 7000 }, periodSeconds: 1 };
    const container = { ...PLAYER_PORT, readinessProbe, volumeMounts: containers[0].volumeMounts };
    const spec = { hostPorts, fleet: { maxPods: 1 } };
    await cluster.apply(gameWorkload('direct', { spec, podSpec: { volumes }, container }));

    const { pod, host, port } = await claim(cluster, 'direct', 'first', { data: 'harbor' });
    await expect.poll(() => sendOnce(cluster.stack, host, 'match', port)).toBe('match "harbor"');
    expect(await sendOnce(cluster.stack, (await getPod(pod)).status!.podIP!, 'version', port)).toBe('1');

    await cluster.holdfast('unclaim', 'gd/direct', '--id=first');
    expect(await claim(cluster, 'direct', 'second')).toEqual({ pod, host, port });
    await expect.poll(() => sendOnce(cluster.stack, host, 'match', port)).toBe('match ""');

    await cluster.holdfast('unclaim', 'gd/direct', '--id=second');
    await waitForOffers(cluster, 'direct', [V1]);
    await cluster.holdfast('claim', 'gd/direct', '--id=third', '--data=desert');
    await expect.poll(() => sendOnce(cluster.stack, host, 'match', port)).toBe('match "desert"');
  });
});
