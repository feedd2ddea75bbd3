/** A renamed world waits for its old server, no server is stopped that could not come back, and a drain names what it leaves. */
import { beforeAll, expect, test } from 'vitest';
import { hasFinalizer } from '../../../core/deletion/finalizer.ts';
import { isActive, isReady } from '../../../core/pods/predicates.ts';
import { toRegExp } from '../../../core/protection/pod-names.ts';
import { readLists } from '../../../core/protection/reach.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import {
  API_VERSION,
  EVICTION_WEBHOOK,
  HOLDFAST_API_VERSION,
  LOCKED_WORLDS_ANNOTATION,
  SHARES_WORLDS_ANNOTATION,
} from '../../../crds/api.ts';
import type { Pod, Webhook } from '../../../crds/kubernetes.ts';
import { eventually } from '../../support/eventually.ts';
import { runDoctor } from '../cli/doctor-fixture.ts';
import { renderChart } from '../install/render-chart.ts';
import { cluster, installation, NODE, node, poll, useGuards } from './fixture.ts';

useGuards();
// A deleted workload waits only with its finalizer.
beforeAll(async () => {
  const chart = await renderChart(cluster);
  for (const kind of ['ClusterRole', 'ClusterRoleBinding']) await cluster.apply(chart[`${kind}/holdfast-finalizers`]);
});

const CLAIM = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
const HOSTNAME = 'kubernetes.io/hostname';

interface Options {
  claim?: string;
  image?: string;
  spec?: object;
  podSpec?: object;
  annotations?: object;
  hasPlayers?: boolean;
}

/** Its labels and its guard have its name, as after a Helm value has changed. Without `claim`, each pod has its own. */
async function install(kind: string, name: string, options: Options = {}) {
  const { claim, image = 'game:1', annotations, hasPlayers = true } = options;
  const isGame = kind.startsWith('Game');
  const selector = { matchLabels: { app: name } };
  const ports = [{ name: 'query', containerPort: node.port, protocol: 'UDP' }];
  const players = hasPlayers ? { protocol: 'A2S', port: 'query' } : undefined;
  const containers = [{ name: 'game', image, ports, volumeMounts: [{ name: 'data', mountPath: '/data' }] }];
  const volumes = claim && [{ name: 'data', persistentVolumeClaim: { claimName: claim } }];
  const podSpec = { nodeName: NODE, containers, volumes, terminationGracePeriodSeconds: 1, ...options.podSpec };
  const spec = {
    replicas: 1,
    selector,
    template: { metadata: { labels: selector.matchLabels, annotations }, spec: podSpec },
    ...(kind.endsWith('Set') && { serviceName: name }),
    ...(claim === undefined && { volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: CLAIM }] }),
    ...(isGame && { players }),
    ...options.spec,
  };
  const metadata = { name };
  const guard = { apiVersion: HOLDFAST_API_VERSION, kind: 'PlayerGuard', metadata, spec: { selector, players } };
  await cluster.apply({ apiVersion: isGame ? API_VERSION : 'apps/v1', kind, metadata, spec });
  if (!isGame && hasPlayers) await cluster.apply(guard);
  const workload = `${kind}/${name}`;
  const reporter = isGame ? workload : `playerguard/${name}`;
  const list = async (): Promise<Pod[]> => (await cluster.get('pods', `--selector=app=${name}`)).items;
  return {
    workload,
    list,
    condition: async (type: string) => findCondition((await cluster.get(reporter)).status?.conditions, type),
    uninstall: async () => {
      await poll(async () => hasFinalizer(await cluster.get(reporter))).toEqual(true);
      for (const each of new Set([reporter, workload])) await cluster.kubectl('delete', each, '--wait=false');
    },
    ready: (count = 1) =>
      eventually(`${name} has ${count} ready pods`, async () => (await list()).filter(isActive).filter(isReady), {
        until: (pods) => pods.length === count,
      }),
    locked: () =>
      eventually(`${name} has the lock`, async () =>
        (await list()).find((pod) => pod.status?.podIP && pod.metadata.annotations?.[LOCKED_WORLDS_ANNOTATION]),
      ),
  };
}

const setPlayers = (pod: Pod, players: number) => Object.assign(node.serverOf(pod), { players, isSilent: false });
const naming = (text: string) => ({ message: expect.stringContaining(text) });

/** `kubectl drain` would repeat a refused request. */
async function evict(name: string) {
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name, namespace: 'default' } };
  const path = `/api/v1/namespaces/default/pods/${name}/eviction`;
  return JSON.stringify((await installation.stack.api('POST', path, eviction)).body);
}

test.concurrent.each([
  ['Deployment', 'Deployment'],
  ['StatefulSet', 'StatefulSet'],
  ['GameDeployment', 'GameStatefulSet'],
  ['Deployment', 'GameDeployment'],
  ['GameStatefulSet', 'Deployment'],
])('a %s that becomes a %s with another name waits for the old server', async (from, to) => {
  const claim = `${from}-${to}`.toLowerCase();
  const old = await install(from, `${claim}-1`, { claim });
  const server = await old.locked();
  setPlayers(server, 1);
  const next = await install(to, `${claim}-2`, { claim, image: 'docker.io/library/game:2' });
  await poll(() => next.condition('StartBlocked')).toMatchObject(naming(`pod ${server.metadata.name} runs`));
  await old.uninstall();
  await poll(() => next.condition('StartBlocked')).toMatchObject(naming('goes once it may stop'));
  await poll(() => next.condition('NeedsAttention')).toEqual(undefined);
  expect([(await old.list()).filter(isActive).length, await next.list()]).toEqual([1, []]);

  setPlayers(server, 0);
  await next.ready();
  expect((await old.list()).filter(({ status }) => status?.phase === 'Running')).toEqual([]);
  await poll(() => next.condition('StartBlocked')).toEqual(undefined);
});

test('a workload without a guard is woken when the old server has gone', async () => {
  const claim = 'unguarded';
  const old = await install('GameDeployment', 'guarded', { claim });
  setPlayers(await old.locked(), 0);
  // Its pod stays refused, so the ReplicaSet's own retry cannot come first.
  const podSpec = { priorityClassName: 'missing' };
  const next = await install('Deployment', 'unguarded', { claim, podSpec, hasPlayers: false });
  await cluster.waitFor(next.workload, 'ReplicaFailure');
  const readWake = async () =>
    (await cluster.get('replicasets', '--selector=app=unguarded')).items[0].metadata.labels['holdfast.dev/wake'];
  const before = await readWake();
  await old.uninstall();
  await expect.poll(readWake).not.toBe(before);
});

test.concurrent('other games, several replicas and a twin that says so share a volume', async () => {
  const claim = 'shared';
  await (await install('Deployment', 'sharing', { claim })).locked();
  const annotations = { [SHARES_WORLDS_ANNOTATION]: 'true' };
  const others = [
    [await install('GameDeployment', 'other-game', { claim, image: 'other:1' }), 1],
    [await install('Deployment', 'browser', { claim, image: 'browser:1', hasPlayers: false }), 1],
    [await install('StatefulSet', 'lobbies', { claim, image: 'lobby:1', spec: { replicas: 2 } }), 2],
    [await install('GameDeployment', 'twin-game', { claim, annotations }), 1],
    [await install('Deployment', 'twin', { claim, annotations }), 1],
  ] as const;
  for (const [each, count] of others) expect(await each.ready(count)).toHaveLength(count);
});

test.concurrent.each(['GameStatefulSet', 'StatefulSet'])(
  'a %s stops no server beside a crashed neighbor, unless it is forced',
  async (kind) => {
    const name = `crashed-${kind.toLowerCase()}`;
    const world = await install(kind, name, { spec: { replicas: 3 } });
    const pods = await world.ready(3);
    for (const pod of pods) setPlayers(pod, 0);
    const uidOf = async (ordinal: number) =>
      (await world.list()).find((pod) => isActive(pod) && pod.metadata.name === `${name}-${ordinal}`)?.metadata.uid;
    const setImage = (image: string) => cluster.kubectl('set', 'image', `pod/${name}-0`, `game=${image}`);
    await poll(async () =>
      (await world.list()).map(({ metadata }) => metadata.labels?.['holdfast.dev/players']),
    ).toEqual(['empty', 'empty', 'empty']);
    await setImage('game:404');
    await world.ready(2);

    await cluster.holdfast('restart', `--pod=${name}-1`);
    await poll(() => world.condition('StartBlocked')).toMatchObject({
      reason: 'WaitsForNeighbor',
      message: expect.stringMatching(`pod ${name}-1 .* pod ${name}-0 .*OrderedReady`),
    });
    const readEvents = async () =>
      (await cluster.get('events', `--field-selector=involvedObject.name=${name}-1,reason=RemovalWaiting`)).items[0];
    await poll(readEvents).toMatchObject(naming('would not come back'));
    expect(await evict(`${name}-2`)).toContain('would not come back');
    await expect(cluster.kubectl('delete', `pod/${name}-2`)).rejects.toThrow('would not come back');
    expect(await uidOf(1)).toBe(pods[1]?.metadata.uid);

    await cluster.kubectl('annotate', `pod/${name}-2`, 'holdfast.dev/allow-removal=true');
    expect(await evict(`${name}-2`)).toContain('Success');
    await setImage('game:1');
    await eventually('the restart is done', () => uidOf(1), { until: (uid) => !!uid && uid !== pods[1]?.metadata.uid });
    await world.ready(3);
    await poll(() => world.condition('StartBlocked')).toEqual(undefined);
  },
);

test.concurrent('a set without players or a hook is evicted at once, unless a lower world has crashed', async () => {
  const world = await install('GameStatefulSet', 'plain', { spec: { replicas: 3 }, hasPlayers: false });
  await world.ready(3);
  expect(await evict('plain-2')).toContain('Success');
  await world.ready(3);
  await cluster.kubectl('set', 'image', 'pod/plain-0', 'game=game:404');
  await world.ready(2);
  expect(await evict('plain-2')).toContain('would not come back');
  // The other webhook would review it too while the namespace has servers, but fails open.
  const { webhooks } = await cluster.get('validatingwebhookconfiguration/holdfast');
  const named = readLists((webhooks as Webhook[]).find(({ name }) => name === EVICTION_WEBHOOK))?.get('default');
  expect(toRegExp(named ?? []).test('plain-2')).toBe(true);
  await cluster.kubectl('annotate', 'pod/plain-2', 'holdfast.dev/allow-removal=true');
  expect(await evict('plain-2')).toContain('Success');
});

test('a drain, the status and the doctor name the worlds that stay on the node', async () => {
  const createVolume = async (name: string, key: string, value: string) => {
    const nodeSelectorTerms = [{ matchExpressions: [{ key, operator: 'In', values: [value] }] }];
    const spec = {
      ...{ accessModes: CLAIM.accessModes, capacity: CLAIM.resources.requests, local: { path: '/worlds' } },
      ...{ nodeAffinity: { required: { nodeSelectorTerms } }, claimRef: { namespace: 'default', name } },
    };
    await cluster.apply({ apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec });
    const claim = { ...CLAIM, volumeName: name };
    await cluster.apply({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name }, spec: claim });
    await poll(async () => (await cluster.get(`pvc/${name}`)).status.phase).toEqual('Bound');
  };
  await cluster.kubectl('label', '--overwrite', `node/${NODE}`, `${HOSTNAME}=host-1`, 'zone=a');
  await createVolume('data-local-0', HOSTNAME, 'host-1');
  await createVolume('data-zonal-0', 'zone', 'a');
  const podSpec = { nodeName: undefined };
  const volumes = [{ name: 'data', hostPath: { path: '/srv/world' } }];
  const local = await install('GameStatefulSet', 'local', { podSpec });
  const zonal = await install('GameStatefulSet', 'zonal', { podSpec });
  const directory = await install('Deployment', 'directory', { claim: '', podSpec: { volumes } });
  const [server] = await local.ready();
  await zonal.ready();
  const guarded = await directory.locked();
  setPlayers(server!, 0);
  setPlayers(guarded, 1);

  const stays = (world: string) => `The ${world} stays on node ${NODE}, and deleting the node loses it`;
  const claimStays = `${stays('claim data-local-0')}. \`holdfast move --node ${NODE}\` moves claims`;
  const drain = await cluster.exec('sh', ['-c', `kubectl drain ${NODE} --pod-selector=app=local 2>&1`]);
  expect(drain).toContain(`Warning: ${claimStays}`);
  expect(await evict(guarded.metadata.name)).toContain(stays('directory /srv/world'));
  await poll(async () => (await local.list()).map(({ spec }) => spec.nodeName)).toEqual([undefined]);
  await poll(() => local.condition('WorldOnDrainedNode')).toMatchObject(naming(claimStays));
  await poll(() => directory.condition('WorldOnDrainedNode')).toMatchObject(naming(stays('directory /srv/world')));
  expect((await runDoctor(installation)).worlds?.split('\n')).toEqual([
    expect.stringContaining(`warning: gamestatefulset/local -n default: ${claimStays}`),
    expect.stringContaining(`warning: deployment/directory -n default: ${stays('directory /srv/world')}`),
  ]);
  expect(await zonal.condition('WorldOnDrainedNode')).toBeUndefined();

  await cluster.kubectl('uncordon', NODE);
  for (const each of [local, directory]) await poll(() => each.condition('WorldOnDrainedNode')).toEqual(undefined);
});
