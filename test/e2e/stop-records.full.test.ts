/** The audit of a studio's day: with the chart, a real kubelet, and tokens that are not an administrator's. */

import { beforeAll, expect, test } from 'vitest';
import { DEFAULT_BUSYBOX_IMAGE } from '../../core/pods/busybox.ts';
import { isActive } from '../../core/pods/predicates.ts';
import { API_VERSION, HOLDFAST_API_VERSION, PLAYERS_LABEL } from '../../crds/api.ts';
import type { StopRecord } from '../../crds/audit-record.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { REAL_NODE_PREREQUISITES } from '../../tools/devstack/real-nodes/prerequisites.ts';
import type { Commands } from '../support/commands.ts';
import { commandsWithToken } from '../support/developer.ts';
import { eventually } from '../support/eventually.ts';
import { describeWith } from '../support/prerequisites.ts';
import { SYSTEM } from './chart.ts';
import { useGames } from './games/fixture.ts';

const GAME = "trap 'exit $CODE' TERM; echo 0 > /dev/shm/players; httpd -p 8080 -h /dev/shm; sleep 99999 & wait";
const players = { protocol: 'HTTP', port: 8080 };
const nameOf = (account: string) => `system:serviceaccount:default:${account}`;

function workload(
  apiVersion: string,
  kind: string,
  name: string,
  fields: object,
  { code = '0', ...podSpec }: Record<string, string> = {},
) {
  const env = [{ name: 'CODE', value: code }];
  const containers = [
    {
      name: 'game',
      image: DEFAULT_BUSYBOX_IMAGE,
      command: ['sh', '-c', GAME],
      env,
      ports: [{ name: 'players', containerPort: 8080 }],
    },
  ];
  const template = { metadata: { labels: { app: name } }, spec: { containers, ...podSpec } };
  const spec = { replicas: 1, selector: { matchLabels: { app: name } }, template, ...fields };
  return { apiVersion, kind, metadata: { name }, spec };
}

const zones = (replicas: number) =>
  workload(API_VERSION, 'GameStatefulSet', 'zone', {
    ...{ replicas, players, serviceName: 'zone', podManagementPolicy: 'Parallel' },
    preDeleteUpdateStrategy: { hook: { templateName: 'save' } },
  });

describeWith(REAL_NODE_PREREQUISITES, 'the records of stops', () => {
  const games = useGames([], 1, {
    replicas: 1,
    allocator: { namespaces: ['default'], replicas: 1, kubernetesApi: true },
  });
  const users = {} as Record<'ana' | 'mod' | 'matchmaker' | 'bo', Commands>;

  async function createUser(name: keyof typeof users, role: string, namespace = 'default') {
    const kubectl = (...args: string[]) => games.admin.kubectl(...args, `--namespace=${namespace}`);
    await kubectl('create', 'serviceaccount', name);
    await kubectl('create', 'rolebinding', name, `--clusterrole=${role}`, `--serviceaccount=${namespace}:${name}`);
    users[name] = commandsWithToken(games.stack, (await kubectl('create', 'token', name)).trim(), namespace, name);
  }

  const waitForServer = (app: string, after?: Pod, name?: string): Promise<Pod> =>
    eventually(`a server of ${app} is counted`, async () =>
      (await users.ana.get('pods', `--selector=app=${app},${PLAYERS_LABEL} in (empty)`)).items.find(
        (pod: Pod) =>
          isActive(pod) &&
          pod.metadata.uid !== after?.metadata.uid &&
          (name ?? pod.metadata.name) === pod.metadata.name,
      ),
    );

  const zone = (ordinal: number) => waitForServer('zone', undefined, `zone-${ordinal}`);

  async function setPlayers({ metadata: { name } }: Pod, count: number) {
    await users.ana.kubectl('exec', name, '--', 'sh', '-c', `echo ${count} > /dev/shm/players`);
    const isCounted = async () => (await users.ana.get(`pod/${name}`)).metadata.labels[PLAYERS_LABEL] === 'occupied';
    if (count > 0) await eventually('the players are counted', isCounted);
  }

  const readStops = async (user: Commands, ...args: string[]): Promise<StopRecord[]> =>
    JSON.parse(await user.holdfast('audit', '--output=json', ...args)).entries.flatMap(
      ({ stop }: { stop?: StopRecord }) => stop ?? [],
    );
  const waitForStop = async ({ metadata: { uid } }: Pod) =>
    await eventually('the audit has the stop', async () =>
      (await readStops(users.ana)).find(({ podUid }) => podUid === uid),
    );

  beforeAll(async () => {
    await games.admin.kubectl('create', 'namespace', 'other');
    await eventually('GameServers are served', () => games.admin.kubectl('get', 'gameservers'));
    await Promise.all([
      createUser('ana', 'edit'),
      createUser('mod', 'holdfast-moderator'),
      createUser('matchmaker', 'holdfast-claimant'),
      createUser('bo', 'edit', 'other'),
    ]);
    await games.admin.kubectl('create', 'role', 'end-matches', '--verb=delete', '--resource=gameservers.agones.dev');
    await games.admin.kubectl(
      'create',
      'rolebinding',
      'end-matches',
      '--role=end-matches',
      '--serviceaccount=default:matchmaker',
    );
    const metrics = [
      { name: 'save', provider: { exec: { container: 'game', command: ['true'], timeoutSeconds: 600 } } },
    ];
    await games.admin.apply({
      apiVersion: API_VERSION,
      kind: 'HookTemplate',
      metadata: { name: 'save' },
      spec: { metrics },
    });
    const fleet = { fleet: { maxPods: 3 }, hostPorts: [{ name: 'players', from: 7100, to: 7199 }] };
    const guard = { selector: { matchLabels: { app: 'plain' } }, players };
    for (const object of [
      zones(3),
      workload(
        API_VERSION,
        'GameDeployment',
        'lobby',
        { players, updateStrategy: { type: 'InplaceUpdate' } },
        { code: '3' },
      ),
      workload(API_VERSION, 'GameDeployment', 'match', fleet, { restartPolicy: 'Never' }),
      workload('apps/v1', 'Deployment', 'plain', {}),
      { apiVersion: HOLDFAST_API_VERSION, kind: 'PlayerGuard', metadata: { name: 'plain' }, spec: guard },
    ])
      await users.ana.apply(object);
  });

  test('a team gets all nine stops with their names and reasons, and another team none', async () => {
    const { ana, mod, bo, matchmaker } = users;
    const verified = (account: string, reason: string) => ({
      cause: 'Restart',
      user: nameOf(account),
      isVerified: true,
      reason,
    });
    const unverified = { user: nameOf('ana'), isVerified: false };

    async function stopZones() {
      const [first, second, third] = await Promise.all([zone(0), zone(1), zone(2)]);
      await Promise.all([setPlayers(first, 1), setPlayers(second, 7)]);
      await mod.holdfast('restart', '--pod=zone-0', '--reason=it lags');
      await expect(mod.holdfast('restart', '--pod=zone-1', '--force')).rejects.toThrow('forbidden');
      await expect(mod.holdfast('set', 'image', 'gsts/zone', 'game=other')).rejects.toThrow('forbidden');
      await setPlayers(first, 0);
      await ana.holdfast('restart', '--pod=zone-1', '--force', '--reason=a duplication bug');
      await ana.kubectl('scale', 'gamestatefulset/zone', '--replicas=2');
      const passed = { hook: 'passed', end: 'clean' };
      expect(await waitForStop(first)).toMatchObject({
        ...verified('mod', 'it lags'),
        ...passed,
        players: 0,
        isForced: false,
      });
      expect(await waitForStop(second)).toMatchObject({
        ...verified('ana', 'a duplication bug'),
        ...passed,
        players: 7,
        isForced: true,
      });
      expect(await waitForStop(third)).toMatchObject({ cause: 'ScaleIn', fieldManager: 'kubectl', ...passed });
    }

    async function stopGuarded() {
      const first = await waitForServer('plain');
      await ana.waitFor('playerguard/plain', 'Protected');
      await setPlayers(first, 3);
      await ana.kubectl('annotate', 'pod', first.metadata.name, 'holdfast.dev/allow-removal=true');
      await ana.kubectl('delete', 'pod', first.metadata.name);
      expect(await waitForStop(first)).toMatchObject({ cause: 'Deletion', ...unverified, players: 3, isForced: true });
      const second = await waitForServer('plain', first);
      await mod.holdfast('restart', 'playerguard/plain', '--reason=nightly');
      expect(await waitForStop(second)).toMatchObject(verified('mod', 'nightly'));
      const third = await waitForServer('plain', second);
      const next = workload('apps/v1', 'Deployment', 'plain', {}, { hostname: 'season-2' });
      await ana.apply({
        ...next,
        metadata: { name: 'plain', annotations: { 'kubernetes.io/change-cause': 'season 2' } },
      });
      expect(await waitForStop(third)).toMatchObject({
        cause: 'Update',
        fieldManager: 'kubectl-client-side-apply',
        reason: 'season 2',
      });
      const fourth = await waitForServer('plain', third);
      const { name } = fourth.metadata;
      const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } };
      await ana.exec(
        'kubectl',
        ['create', `--raw=/api/v1/namespaces/default/pods/${name}/eviction`, '--filename=-'],
        eviction,
      );
      expect(await waitForStop(fourth)).toMatchObject({
        cause: 'Eviction',
        ...unverified,
        players: 0,
        isForced: false,
      });
    }

    async function restartInPlace() {
      const pod = await waitForServer('lobby');
      await mod.holdfast('restart', 'gd/lobby', '--in-place', '--reason=new \u202Epassword');
      const stop = await waitForStop(pod);
      expect(stop).toMatchObject({
        user: nameOf('mod'),
        isVerified: true,
        isInPlace: true,
        end: 'failed',
        exitCode: 3,
      });
    }

    async function endMatches() {
      const claim = async (id: string) => {
        const { pod } = JSON.parse(
          await eventually('a server is free', () =>
            matchmaker.holdfast('claim', 'gd/match', `--id=${id}`, '--output=json'),
          ),
        );
        return await ana.get(`pod/${pod}`);
      };
      const ordinary = await claim('first');
      await matchmaker.kubectl('delete', 'gameserver', ordinary.metadata.name);
      const pod = await claim('second');
      await ana.kubectl('delete', 'gameserver', pod.metadata.name);
      await ana.kubectl('scale', 'gamedeployment/match', '--replicas=0');
      expect(await waitForStop(pod)).toMatchObject({ cause: 'GameServerDeletion', ...unverified, isClaimed: true });
    }

    await Promise.all([stopZones(), stopGuarded(), restartInPlace(), endMatches()]);
    await expect.poll(async () => (await games.admin.get('auditrecords', SYSTEM)).items).toEqual([]);
    console.log(await ana.holdfast('audit'), await ana.holdfast('audit', '--pod=zone-1'));
    expect(await readStops(ana)).toHaveLength(9);
    expect(await readStops(ana, '--pod=zone-1')).toMatchObject([{ players: 7 }]);
    expect(await readStops(bo)).toEqual([]);
    await expect(readStops(bo, '--namespace=default')).rejects.toThrow(/forbidden/i);
  });

  test.each(['statefulset/holdfast-temporal', 'deployment/holdfast'])(
    'a stop without %s arrives afterwards, once',
    async (part) => {
      const { admin } = games;
      const pod = await zone(0);
      await admin.kubectl('scale', SYSTEM, part, '--replicas=0');
      await expect.poll(async () => (await admin.get(part, SYSTEM)).status.replicas ?? 0).toBe(0);
      const selector = `--selector=app.kubernetes.io/component=${part.includes('temporal') ? 'temporal' : 'controller'}`;
      await admin.kubectl('wait', SYSTEM, 'pods', selector, '--for=delete', '--timeout=10m');
      await users.ana.holdfast('restart', '--pod=zone-0', '--skip-hook', '--reason=an outage');
      const isGone = async () =>
        (await admin.get('pods')).items.every(({ metadata }: Pod) => metadata.uid !== pod.metadata.uid);
      await eventually('the pod is gone', isGone);
      await admin.kubectl('scale', SYSTEM, part, '--replicas=1');
      const expected = {
        user: nameOf('ana'),
        isVerified: true,
        reason: 'an outage',
        isForced: true,
        hook: 'unawaited',
      };
      expect(await waitForStop(pod)).toMatchObject(expected);
      await waitForServer('zone', pod, 'zone-0');
      expect((await readStops(users.ana)).filter(({ podUid }) => podUid === pod.metadata.uid)).toHaveLength(1);
    },
  );
});
