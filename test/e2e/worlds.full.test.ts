/** One world on one volume, with a game that saves slowly. test/model/game-stop has the variants. */
import { mkdir, mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { isReady } from '../../core/pods/predicates.ts';
import { findCondition } from '../../core/util/conditions.ts';
import { API_VERSION } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { BUSYBOX_IMAGE } from '../../tools/devstack/real-nodes/node-config.ts';
import { REAL_NODE_PREREQUISITES } from '../../tools/devstack/real-nodes/prerequisites.ts';
import { describeWith } from '../support/prerequisites.ts';
import { clearNamespace, podsOf, useRealNodes } from './fixture.ts';

const WORKLOAD = 'gamedeployment/world';
const PLAYERS = { players: { protocol: 'Minecraft', port: 25565 } };

/** Answers Minecraft's status request. */
const GAME = String.raw`trap 'sleep 15; echo "$VERSION saved" >> /data/log; exit' TERM
echo "$VERSION loaded" >> /data/log
printf '\032\000\030{"players":{"online":0}}' > /data/status
nc -ll -p 25565 -e sh -c 'cat /data/status; exec cat > /dev/null' & wait`;

const CLAIM = {
  metadata: { name: 'world' },
  spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
};

function buildWorkload(kind: string, version: string, spec: object = {}) {
  const game = {
    name: 'game',
    image: BUSYBOX_IMAGE,
    env: [{ name: 'VERSION', value: version }],
    ports: [{ containerPort: 25565 }],
    volumeMounts: [{ name: 'world', mountPath: '/data' }],
    // The volume belongs to root.
    securityContext: { runAsUser: 0 },
    command: ['sh', '-c', GAME],
  };
  const volumes = [{ name: 'world', persistentVolumeClaim: { claimName: 'world' } }];
  return {
    apiVersion: kind.startsWith('Game') ? API_VERSION : 'apps/v1',
    kind,
    metadata: { name: 'world' },
    spec: {
      replicas: 1,
      selector: { matchLabels: { app: 'world' } },
      template: { metadata: { labels: { app: 'world' } }, spec: { volumes, containers: [game] } },
      ...spec,
    },
  };
}

describeWith(REAL_NODE_PREREQUISITES, 'a world on a volume', () => {
  const cluster = useRealNodes();

  beforeEach(async () => {
    await clearNamespace(cluster);
    await cluster.apply({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', ...CLAIM });
  });

  const conditionOf = async (type: string) => findCondition((await cluster.get(WORKLOAD)).status?.conditions, type);
  const podNames = async () => (await podsOf(cluster, 'world')).map(({ metadata }) => metadata.name);

  /** Waits for one ready pod, other than `previous`, and returns its name. */
  async function waitForServer(previous?: string): Promise<string> {
    const listOthers = async () =>
      (await podsOf(cluster, 'world')).filter(({ metadata }) => metadata.name !== previous);
    await expect.poll(async () => (await listOthers()).map(isReady)).toEqual([true]);
    const { name } = (await listOthers())[0]!.metadata;
    // By then the game has set its trap and written to the log.
    await expect.poll(() => cluster.kubectl('exec', name, '--', 'pidof', 'nc')).toMatch(/\d/);
    return name;
  }

  const readLog = async (pod: string) =>
    (await cluster.kubectl('exec', pod, '--', 'cat', '/data/log')).trim().split('\n').join(', ');

  test('is saved before the next server loads it, in an update, a drain and a new workload', async () => {
    const noSurge = { updateStrategy: { maxSurge: 0 } };
    await cluster.apply(buildWorkload('GameDeployment', '1', noSurge));
    const first = await waitForServer();
    await cluster.waitFor(WORKLOAD, 'Ready');

    await cluster.apply(buildWorkload('GameDeployment', '2', noSurge));
    await expect
      .poll(() => conditionOf('Ready'))
      .toMatchObject({
        reason: 'WaitsForVolume',
        message: expect.stringContaining(`the claim world. Pod ${first} mounts it, and is terminating`),
      });
    const second = await waitForServer(first);
    expect(await readLog(second)).toBe('1 loaded, 1 saved, 2 loaded');

    // Holdfast is down when the save begins.
    await cluster.controller.stop();
    const drain = cluster.kubectl('drain', 'real-1', '--pod-selector=app=world');
    await expect.poll(async () => (await cluster.get('pod', second)).metadata.deletionTimestamp).toBeDefined();
    await cluster.kubectl('uncordon', 'real-1');
    await Promise.all([cluster.controller.start(), drain]);
    const third = await waitForServer(second);

    await cluster.kubectl('delete', WORKLOAD);
    await cluster.apply(buildWorkload('GameDeployment', '3', PLAYERS));
    const fourth = await waitForServer(third);
    expect(await readLog(fourth)).toBe('1 loaded, 1 saved, 2 loaded, 2 saved, 2 loaded, 2 saved, 3 loaded');
    await cluster.waitFor(WORKLOAD, 'Ready');
  });

  test('gets no second server while the pod of an orphaned Deployment runs', async () => {
    await cluster.apply(buildWorkload('Deployment', '1', { strategy: { type: 'Recreate' } }));
    const old = await waitForServer();
    await cluster.kubectl('delete', 'deployment/world', '--cascade=orphan');
    await cluster.kubectl('delete', 'replicasets', '--selector=app=world', '--cascade=orphan');

    await cluster.apply(buildWorkload('GameDeployment', '2', PLAYERS));
    await expect
      .poll(() => conditionOf('NeedsAttention'))
      .toMatchObject({
        reason: 'WaitsForVolume',
        message: expect.stringContaining(
          `world. Pod ${old} mounts it, and has no owner. If it is an old server, delete it`,
        ),
      });
    expect(await conditionOf('Ready')).toMatchObject({ status: 'False', reason: 'WaitsForVolume' });
    expect(await podNames()).toEqual([old]);
    await expect
      .poll(() => cluster.kubectl('get', 'events', '--field-selector=type=Warning'))
      .toContain('WaitsForVolume');
    expect(await cluster.holdfast('get', WORKLOAD)).toContain(old);

    await cluster.kubectl('delete', 'pod', old, '--wait=false');
    expect(await readLog(await waitForServer(old))).toBe('1 loaded, 1 saved, 2 loaded');
    await cluster.waitFor(WORKLOAD, 'Ready');
    expect(await conditionOf('NeedsAttention')).toBeUndefined();
  });

  const podState = async (name: string) => {
    const { metadata, status }: Pod = await cluster.get('pod', name);
    const { uid, deletionTimestamp, ownerReferences } = metadata;
    return {
      uid,
      deletionTimestamp,
      owner: ownerReferences?.[0]?.kind,
      game: status?.containerStatuses?.[0]?.containerID,
    };
  };

  /** The steps of docs/guides/dedicated-servers.md#take-over-a-running-statefulset, in either direction. */
  async function handOver(from: string, to: string, create: () => Promise<unknown>): Promise<void> {
    const before = await podState('world-0');
    await cluster.kubectl('delete', from.toLowerCase(), 'world', '--cascade=orphan');
    await create();
    // A StatefulSet deletes an outdated pod before it writes this status.
    await expect.poll(async () => (await cluster.get(to.toLowerCase(), 'world')).status?.readyReplicas).toBe(1);
    if (to === 'GameStatefulSet') await cluster.waitFor('gamestatefulset/world', 'Ready');
    expect(await podState('world-0')).toEqual({ ...before, owner: to });
  }

  const buildSet = (kind: string, version: string, spec: object = {}) =>
    buildWorkload(kind, version, {
      serviceName: 'world',
      volumeClaimTemplates: [CLAIM],
      ...(kind === 'GameStatefulSet' && PLAYERS),
      ...spec,
    });

  test('passes from a StatefulSet to a GameStatefulSet and back without a restart, also after an update', async () => {
    const apply = (kind: string, version: string, spec?: object) => () => cluster.apply(buildSet(kind, version, spec));
    await apply('StatefulSet', '1')();
    await waitForServer();
    await handOver('StatefulSet', 'GameStatefulSet', apply('GameStatefulSet', '1'));
    await handOver('GameStatefulSet', 'StatefulSet', apply('StatefulSet', '1'));
    await handOver('StatefulSet', 'GameStatefulSet', apply('GameStatefulSet', '1'));
    expect(await readLog('world-0')).toBe('1 loaded');

    await apply('GameStatefulSet', '2')();
    await expect.poll(() => readLog('world-0')).toBe('1 loaded, 1 saved, 2 loaded');
    await cluster.waitFor('gamestatefulset/world', 'Ready');
    await handOver(
      'GameStatefulSet',
      'StatefulSet',
      apply('StatefulSet', '2', { updateStrategy: { type: 'OnDelete' } }),
    );
    await cluster.kubectl('delete', 'statefulset', 'world');
  });

  test('passes to a GameStatefulSet in a Helm upgrade, and back in a rollback, without a restart', async () => {
    await using chart = await mkdtempDisposable(join(tmpdir(), 'world-chart-'));
    await mkdir(join(chart.path, 'templates'));
    await writeFile(join(chart.path, 'Chart.yaml'), '{ apiVersion: v2, name: world, version: 1.0.0 }');
    const render = (kind: string) =>
      writeFile(join(chart.path, 'templates', 'world.yaml'), JSON.stringify(buildSet(kind, '1')));
    await render('StatefulSet');
    await cluster.helm(['install', 'world', chart.path]);
    await waitForServer();

    await render('GameStatefulSet');
    await handOver('StatefulSet', 'GameStatefulSet', () => cluster.helm(['upgrade', 'world', chart.path]));
    await handOver('GameStatefulSet', 'StatefulSet', () => cluster.helm(['rollback', 'world']));
    expect(await readLog('world-0')).toBe('1 loaded');
    await cluster.helm(['uninstall', 'world']);
  });
});
