/** Backups, restores and moves of worlds: with the chart's defaults, real kubelets, a real bucket and a developer's token. */
import { createServer } from 'node:http';
import { loadavg } from 'node:os';
import { beforeAll, type TestContext, test } from 'vitest';
import { findCondition } from '../../core/util/conditions.ts';
import { API_VERSION, COMPUTE_API_VERSION, HOLDFAST_API_VERSION } from '../../crds/api.ts';
import { gameStatefulSet, PLAYERS, podSpec, SELECTOR } from '../../tools/devstack/games/converting-game.ts';
import { REAL_NODE_PREREQUISITES } from '../../tools/devstack/real-nodes/prerequisites.ts';
import { S3_PREREQUISITES } from '../../tools/devstack/s3.ts';
import { REPOSITORY, repositoryManifest, secretManifest } from '../../tools/devstack/vm/backups.ts';
import { forwardTo } from '../integration/vm-agent/bucket-proxy.ts';
import { QUOTA_EXCEEDED } from '../integration/vm-agent/limited-repository.ts';
import type { Commands } from '../support/commands.ts';
import { eventually } from '../support/eventually.ts';
import { listenForTest } from '../support/loopback-server.ts';
import { describeWith } from '../support/prerequisites.ts';
import { useS3 } from '../support/s3.ts';
import { createDeveloper, useGames } from './games/fixture.ts';
import { World } from './world-backups/game.ts';

const SET = 'gamestatefulset/world';
const GUARD = 'playerguard/world';

const installChart = (user: Commands, pod: object) =>
  user.helm(['upgrade', '--install', 'world', 'test/e2e/world-backups/chart'], { pod });

async function guard(user: Commands): Promise<void> {
  const spec = { selector: SELECTOR, players: PLAYERS, backupOnStop: REPOSITORY };
  await user.apply({ apiVersion: HOLDFAST_API_VERSION, kind: 'PlayerGuard', metadata: { name: 'world' }, spec });
  await user.waitFor(GUARD, 'Protected');
}

const conditionOf = async ({ get }: Commands, object: string, type: string) =>
  findCondition((await get(object)).status?.conditions, type);

const setPassword = ({ kubectl }: Commands, RESTIC_PASSWORD: string) =>
  kubectl('patch', `secret/${REPOSITORY}`, '--patch', JSON.stringify({ stringData: { RESTIC_PASSWORD } }));

describeWith([...REAL_NODE_PREREQUISITES, ...S3_PREREQUISITES], 'the backups of worlds', () => {
  const games = useGames([], 2, { nodeSelector: { 'kubernetes.io/hostname': 'real-1' } });
  const s3 = useS3();
  let urlOf: (path: string) => string;
  beforeAll(async () => {
    urlOf = await s3().expose(games.stack);
  });

  async function start(context: TestContext, level = 'restricted', toUrl = urlOf) {
    const user = await createDeveloper(games, context);
    const { namespace } = user;
    const role = ['--clusterrole=holdfast-backup-author', `--serviceaccount=${namespace}:developer`];
    await games.admin.kubectl('create', 'rolebinding', 'backups', ...role, `--namespace=${namespace}`);
    await games.admin.kubectl('label', 'namespace', namespace, `pod-security.kubernetes.io/enforce=${level}`);
    context.onTestFinished(async ({ task }) => {
      if (task.result?.state === 'fail') console.log(await user.kubectl('get', 'computenodebackups', '--output=yaml'));
    });
    await user.apply(secretManifest(s3()));
    await user.apply(repositoryManifest(toUrl(namespace)));
    return { user, world: new World(user), isReady: user.waitFor(`computebackuprepository/${REPOSITORY}`, 'Ready') };
  }

  /** A player builds during the wait, and another in the converted world. Returns the server of version 2. */
  async function convert({ expect }: TestContext, world: World, update: () => Promise<unknown>) {
    const first = await world.waitForServer();
    expect(first.loaded).toBe('1 new');
    await world.setPlayers(1);
    await update();
    const early = await world.waitForBackup('the early backup is complete', ({ status }) => status?.snapshot);
    expect(early).toMatchObject({ spec: { atStop: { when: 'Before' } }, status: { consistency: 'Running' } });
    await world.build('castle');
    await world.setPlayers(0);
    const second = await world.waitForServer(first.pod);
    expect(second.loaded).toBe('2 intact castle');
    await world.build('tower');
    return second.pod;
  }

  const kinds = {
    'a GameStatefulSet': {
      apply: (user: Commands, version: number) => user.apply(gameStatefulSet(podSpec(version))),
      async rollBack(user: Commands) {
        await user.waitFor(SET, 'Ready');
        return await user.holdfast('rollback', SET, '--with-worlds', '--yes');
      },
    },
    'a guarded chart': {
      async apply(user: Commands, version: number) {
        await installChart(user, podSpec(version));
        await guard(user);
      },
      async rollBack(user: Commands) {
        const output = await user.holdfast('rollback', GUARD, '--with-worlds', '--yes');
        await user.helm(['rollback', 'world']);
        return output;
      },
    },
  };

  test.concurrent('a wrong password holds an update, and a file that cannot be read keeps the old version', async (context) => {
    const { expect } = context;
    const { user, world, isReady } = await start(context);
    await Promise.all([user.apply(gameStatefulSet(podSpec(1))), isReady]);
    const first = await world.waitForServer();
    await setPassword(user, 'wrong');
    await user.apply(gameStatefulSet(podSpec(2)));
    const attention = () => conditionOf(user, SET, 'NeedsAttention');
    await expect
      .poll(attention)
      .toMatchObject({ reason: 'BackupFailed', message: expect.stringContaining('RESTIC_PASSWORD') });
    expect((await world.findPod())?.metadata.uid).toBe(first.pod.metadata.uid);

    await world.setPlayers(1);
    await user.apply(secretManifest(s3()));
    await world.waitForBackup('the early backup is complete', ({ status }) => status?.snapshot);
    await world.run('mkdir -m 0 /data/closed');
    await world.setPlayers(0);
    const second = await world.waitForServer(first.pod);
    expect(second.loaded).toMatch(/^1 /);
    await expect
      .poll(() => conditionOf(user, SET, 'BackupFailed'))
      .toMatchObject({ message: expect.stringContaining('closed') });
    await world.run('rmdir /data/closed');
    expect((await world.waitForServer(second.pod)).loaded).toBe('2 intact');
    // Its pods end first, and no backup can be created any more.
    await games.admin.kubectl('delete', 'namespace', user.namespace);
  });

  test.concurrent('a guarded chart that runs as root is restored after its player has left, and the restore is undone', async (context) => {
    const { expect } = context;
    const { user, world, isReady } = await start(context, 'baseline');
    await Promise.all([installChart(user, podSpec(1, { user: {} })), isReady]);
    await guard(user);
    const first = await world.waitForServer();
    await user.holdfast('restart', '--pod', first.pod.metadata.name);
    const second = await world.waitForServer(first.pod);
    const { metadata } = await world.waitForBackup(
      'the stop is backed up',
      ({ status }) => status?.consistency === 'Stopped',
    );
    await world.setPlayers(1);
    const restoring = user.holdfast('restore', metadata.name, '--yes');
    const undo = await world.waitForBackup('the restore waits', ({ status }) => status?.reason === 'WaitingForServer');
    await world.build('castle');
    await world.setPlayers(0);
    console.log(await restoring);
    const third = await world.waitForServer(second.pod);
    expect(third.loaded).toBe('1 intact');
    await user.holdfast('restore', undo.metadata.name, '--yes');
    expect((await world.waitForServer(third.pod)).loaded).toBe('1 intact castle');
    await user.holdfast('restore', undo.metadata.name, '--claim=copy', '--yes');
    expect((await user.get('persistentvolumeclaim/copy')).status.phase).toBe('Bound');
  });

  test.concurrent('a schedule holds a running game, and turns its saving on again after a failure', async (context) => {
    const { expect } = context;
    const { user, world, isReady } = await start(context);
    const hooks = Object.fromEntries(['before', 'after'].map((name) => [name, { templateName: name }]));
    for (const name of Object.keys(hooks)) {
      const exec = { container: 'game', command: ['sh', '-c', `echo ${name} >> /dev/shm/hooks`], timeoutSeconds: 600 };
      const spec = { metrics: [{ name, provider: { exec } }] };
      await user.apply({ apiVersion: API_VERSION, kind: 'HookTemplate', metadata: { name }, spec });
    }
    await Promise.all([user.apply(gameStatefulSet(podSpec(1), { backupOnStop: undefined })), isReady]);
    await world.waitForServer();
    const spec = { repository: REPOSITORY, claimSelector: SELECTOR, cron: '* * * * *', hooks };
    await user.apply({
      apiVersion: COMPUTE_API_VERSION,
      kind: 'ComputeBackupSchedule',
      metadata: { name: 'often' },
      spec,
    });
    const good = await world.waitForBackup('a backup is complete', ({ status }) => status?.snapshot && !status.hold);
    expect(good.status).toMatchObject({ consistency: 'Held' });
    await setPassword(user, 'wrong');
    await world.waitForBackup('one has failed', ({ status }) => status?.reason === 'WrongPassword' && !status.hold);
    await user.kubectl('delete', 'computebackupschedule/often');
    await expect.poll(() => world.run('cat /dev/shm/hooks | xargs')).toMatch(/^before after( before after)+$/);
  });

  test('a full repository holds an update, and a restore then needs --skip-backup', async (context) => {
    const { expect } = context;
    let isFull = false;
    const proxy = createServer((request, response) => {
      if (!isFull || request.method !== 'PUT') return forwardTo({ url: s3().url('') })(request, response);
      request.resume().on('end', () => response.writeHead(400).end(QUOTA_EXCEEDED));
    });
    const port = await listenForTest(proxy);
    await games.stack.realCluster().sockets.exposeToNamespace(port);
    const { user, world, isReady } = await start(context, 'restricted', (path) =>
      urlOf(path).replace(/:\d+/, `:${port}`),
    );
    await Promise.all([user.apply(gameStatefulSet(podSpec(1))), isReady]);
    const first = await world.waitForServer();
    await user.holdfast('restart', '--pod=world-0');
    const second = await world.waitForServer(first.pod);
    const good = await world.waitForBackup('the stop is backed up', ({ status }) => status?.consistency === 'Stopped');
    await world.build('castle');
    isFull = true;
    await user.apply(gameStatefulSet(podSpec(2)));
    await expect
      .poll(() => conditionOf(user, SET, 'NeedsAttention'))
      .toMatchObject({ reason: 'BackupFailed', message: expect.stringContaining('full') });
    expect((await world.findPod())?.metadata.uid).toBe(second.pod.metadata.uid);
    await user.apply(gameStatefulSet(podSpec(1)));
    await expect(user.holdfast('restore', good.metadata.name, '--yes')).rejects.toThrow('full');
    const third = await world.waitForServer(second.pod);
    expect(third.loaded).toBe('1 intact castle');
    await user.holdfast('restore', good.metadata.name, '--skip-backup', '--yes');
    expect((await world.waitForServer(third.pod)).loaded).toBe('1 intact');
  });

  test('the stop of a world of 1 GiB, of which 1% has changed, is backed up', async (context) => {
    const { user, world, isReady } = await start(context);
    const set = (version: number) => gameStatefulSet(podSpec(1, { regions: 100 + version, bytes: 10_737_418 }));
    await Promise.all([user.apply(set(0)), isReady]);
    const { pod } = await world.waitForServer();
    await world.setPlayers(1);
    await user.apply(set(1));
    await world.waitForBackup('the early backup is complete', ({ status }) => status?.snapshot);
    await world.run('head -c $BYTES /dev/urandom > /data/region/1');
    await world.setPlayers(0);
    const read = () => user.get('pod/world-0');
    await eventually('the game has exited', read, {
      intervalMs: 50,
      until: ({ status }) => status.phase === 'Succeeded',
    });
    const exitedMs = performance.now();
    await eventually('the next pod exists', read, {
      intervalMs: 50,
      until: ({ metadata }) => metadata.uid !== pod.metadata.uid,
    });
    const seconds = ((performance.now() - exitedMs) / 1000).toFixed(1);
    console.log(`The backup added ${seconds} s of downtime, at a load of ${loadavg()[0]?.toFixed(1)}`);
    context.expect((await world.waitForServer(pod)).loaded).toBe('1 intact');
    await world.waitForBackup('the stop is backed up', ({ status }) => status?.snapshot?.world?.isAfterStop);
  });

  test('return with their old version, and then leave a node that is deleted', async (context) => {
    const { expect } = context;
    const { admin } = games;
    await admin.kubectl('cordon', 'real-1');
    const servers = await Promise.all(
      Object.values(kinds).map(async ({ apply, rollBack }) => {
        const { user, world, isReady } = await start(context);
        await Promise.all([apply(user, 1), isReady]);
        const converted = await convert(context, world, () => apply(user, 2));
        console.log(await rollBack(user));
        const { pod, loaded } = await world.waitForServer(converted);
        expect(loaded).toBe('1 intact castle');
        expect(await world.run('ls /data')).not.toContain('upgraded');
        await world.build('bridge');
        console.log(await user.holdfast('get', 'backups'));
        return { user, world, apply, pod };
      }),
    );

    await admin.kubectl('uncordon', 'real-1');
    await admin.kubectl('cordon', 'real-2');
    const drain = ['drain', 'real-2', '--ignore-daemonsets', '--delete-emptydir-data', '--pod-selector=app=world'];
    await admin.kubectl(...drain);
    const move = ({ user }: { user: Commands }) =>
      admin.holdfast('move', '--node=real-2', '-n', user.namespace, '--yes');
    console.log(...(await Promise.all(servers.map(move))));
    await admin.kubectl('delete', 'node', 'real-2');
    await Promise.all(
      servers.map(async ({ user, world, apply, pod }) => {
        const moved = await world.waitForServer(pod);
        expect([moved.pod.spec.nodeName, moved.loaded]).toEqual(['real-1', '1 intact castle bridge']);
        await apply(user, 2);
        expect((await world.waitForServer(moved.pod)).loaded).toBe('2 intact castle bridge');
      }),
    );
  });
});
