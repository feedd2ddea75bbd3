/** The main path of each feature that needs a kubelet, on two strict real nodes with one Helm installation. */
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { reportOf } from '../../apps/client/doctor/node-agents.ts';
import { NODE_AGENT_LABEL, SYSTEM_NAMESPACE } from '../../core/compute-node/names.ts';
import { isTerminal } from '../../core/hooks/phases.ts';
import { API_VERSION } from '../../crds/api.ts';
import type { ComputeDisk } from '../../crds/compute/compute-disk.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { Player } from '../../tools/devstack/arena/client.ts';
import { gameImage } from '../../tools/devstack/arena/image.ts';
import { gameWorkload } from '../../tools/devstack/arena/workload.ts';
import { gameStatefulSet, podSpec } from '../../tools/devstack/games/converting-game.ts';
import { publishShop } from '../../tools/devstack/gateway/shop.ts';
import { startTraefik } from '../../tools/devstack/gateway/traefik.ts';
import { S3_PREREQUISITES } from '../../tools/devstack/s3.ts';
import { MINIMUM_REQUESTS, USER_IDS } from '../../tools/devstack/strict/injector.ts';
import { GUEST_PORTS } from '../../tools/devstack/vm/guest.ts';
import { GuestVm } from '../../tools/devstack/vm/guest-vm.ts';
import { VM_PREREQUISITES } from '../../tools/devstack/vm/operator.ts';
import { createUser, EDITOR } from '../integration/dashboard/browser-fixture.ts';
import { ROOT } from '../support/commands.ts';
import { eventually } from '../support/eventually.ts';
import { describeWith } from '../support/prerequisites.ts';
import { useS3 } from '../support/s3.ts';
import { IS_FULL } from '../support/tier.ts';
import {
  ARENA,
  readMatches,
  readPipelineEnvironment,
  runWorkflowCommand,
  SYSTEM,
  showNotes,
  startPausedCanary,
  useChart,
} from './chart.ts';
import { podsOf } from './fixture.ts';
import { arenaFleet, claimAndJoin, waitForOffers, waitForRemoval } from './fleet.ts';
import { startWaitingGuard } from './guards/plain.ts';
import { Shop } from './shop.ts';
import {
  MeshedVm,
  RESTRICTIONS,
  restrictHoldfast,
  restrictShop,
  restrictWorkloads,
  WORKLOAD_RULES,
} from './strict/installation.ts';
import { expectAccessByPortForward, tryTemporalPorts } from './temporal.ts';
import { bootVm, ERASE_AT_ONCE, expectDataToSurvive, expectNoForbiddenWrites } from './vm/fixture.ts';
import {
  backUp,
  backUpWhileCounting,
  bootWithDataDisk,
  createRepository,
  FIND_DATA_DISK,
  startCounting,
} from './vm/repository.ts';
import { createBackup, expectBackupToEnd, expectMigration, NAT } from './vm/transfers.ts';
import { World } from './world-backups/game.ts';

describeWith([...VM_PREREQUISITES, ...S3_PREREQUISITES], 'Holdfast installed with Helm', () => {
  // A second replica would unpack the largest image once more. helm.full.test.ts has two.
  const values = {
    replicas: 1,
    execHooks: { enabled: true },
    deployments: { mode: 'opt-in' },
    networkPolicy: { enabled: true },
    allPods: { minRequests: MINIMUM_REQUESTS },
    podSecurityContext: { runAsUser: null, runAsGroup: null, fsGroup: null },
  };
  const cluster = useChart(2, values, { strict: true, beforeInstall: restrictHoldfast });
  beforeAll(() => Promise.all([restrictWorkloads(cluster), restrictShop(cluster, 'shop')]));
  const s3 = useS3();
  let booting: Promise<GuestVm> | undefined;
  const sharedVm = () => (booting ??= bootVm(cluster, 'shared', NAT));
  let creating: Promise<void> | undefined;
  const repository = () => (creating ??= createRepository(cluster, s3()));

  async function listNodesWithDisk(vm: string) {
    const agents = await cluster.get('pods', `--namespace=${SYSTEM_NAMESPACE}`, `--selector=${NODE_AGENT_LABEL}`);
    return (agents.items as Pod[])
      .filter((pod) => reportOf(pod).disks?.some(({ owner, remnant }) => owner?.name === vm && !remnant))
      .map(({ spec }) => spec.nodeName!);
  }

  test.concurrent('the controller is ready, and runs as non-root on a read-only file system', async () => {
    const { items } = await cluster.get('pods', SYSTEM, '--selector=app.kubernetes.io/component=controller');
    expect(items).toMatchObject([{ status: { containerStatuses: [{ ready: true }] } }]);
    const exec = (...command: string[]) => cluster.kubectl('exec', SYSTEM, 'deployment/holdfast', '--', ...command);
    expect(await exec('id', '-u')).toBe(`${USER_IDS.min}\n`);
    await expect(exec('touch', '/tmp/file')).rejects.toThrow('Read-only file system');
  });

  test.concurrent('a pod that bypasses the NetworkPolicies and the mesh is refused on every port of Temporal', async () => {
    const { nodeName } = (await cluster.get('pod/holdfast-temporal-0', SYSTEM)).spec;
    expect(await tryTemporalPorts(cluster, { nodeName, hostNetwork: true })).toEqual([{ 7233: 'needs a certificate' }]);
  });

  test.concurrent('an administrator reaches Temporal and its UI through a port-forward', () =>
    expectAccessByPortForward(cluster, 'holdfast-temporal-0'));

  test.concurrent('the doctor reaches the webhook, and finds Temporal and drains safe', async () => {
    const { findings } = JSON.parse(await cluster.holdfast('doctor', '--output=json'));
    for (const check of ['webhook-call', 'temporal-auth', 'drains'])
      expect(findings).toContainEqual(expect.objectContaining({ check, status: 'ok' }));
  });

  test.concurrent('a canary updates game servers in place, /dev/shm survives, and a developer audits it', async () => {
    const before = await startPausedCanary(cluster);
    expect(before).toMatchObject(Array(3).fill({ version: 1, saves: 0, score: 10 }));
    expect((await readMatches(cluster)).map(({ version }) => version).sort()).toEqual([1, 1, 2]);
    const user = await createUser(cluster.stack, 'auditor', { ...EDITOR, namespace: 'default' });
    const asUser = `--kubeconfig=${user.kubeconfig}`;
    await cluster.holdfast('resume', ARENA, '--reason=approved by QA', asUser);
    await cluster.waitFor(ARENA, 'Ready');
    expect(await readMatches(cluster)).toEqual(
      before.map((match) => ({ ...match, version: 2, saves: 1, restarts: 1 })),
    );

    const env = await readPipelineEnvironment(cluster);
    const audit = () =>
      cluster.exec('in-cluster', [
        'env',
        ...env,
        process.execPath,
        join(ROOT, 'apps/cli/main.ts'),
        'audit',
        ARENA,
        '--output=json',
        asUser,
      ]);
    const output = await eventually('the audit has the end', audit, { until: (text) => text.includes('ended as') });
    expect(output).toContain('`example/arena:1` → `example/arena:2`');
    expect(output).toContain(`resume by \`${user.name}\` (verified): \`approved by QA\``);
    expect(JSON.parse(output).retention.seconds).toBe(30 * 86_400);
  });

  test.concurrent('a hot patch changes the rules under a connected player, and an exec hook finds the old program', async () => {
    const hotPatch = JSON.stringify({ container: 'game', paths: ['/game/rules'], signal: 'SIGHUP' });
    const spec = { updateStrategy: { type: 'HotPatchUpdate', maxUnavailable: 1 } };
    await cluster.apply(gameWorkload('hot', { podAnnotations: { 'holdfast.dev/hot-patch': hotPatch }, spec }));
    await cluster.waitFor('gamedeployment/hot', 'Ready');
    const [pod] = await podsOf(cluster, 'hot');
    const player = await Player.connect(cluster.stack, pod!.status!.podIP!);
    expect(await player.send('version')).toBe('1');
    await cluster.setImage('gamedeployment/hot', gameImage(2));
    await cluster.waitFor('gamedeployment/hot', 'Ready');
    await eventually('the server has the new rules', async () => (await player.send('version')) === '2');

    const exec = { container: 'game', command: ['/game/server', 'build'], timeoutSeconds: 600 };
    await cluster.apply({
      apiVersion: API_VERSION,
      kind: 'HookRun',
      metadata: { name: 'build' },
      spec: {
        args: [{ name: 'PodName', value: pod!.metadata.name }],
        metrics: [{ name: 'build', provider: { exec } }],
      },
    });
    const read = async () => (await cluster.get('hookrun/build')).status ?? {};
    expect(await eventually('the hook ends', read, { until: ({ phase }) => isTerminal(phase) })).toMatchObject({
      phase: 'Successful',
      metricResults: [{ measurements: [{ value: '1' }] }],
    });
  });

  test.concurrent('a claimed server keeps its player through a rollout, and exits after the match', async () => {
    await cluster.apply(arenaFleet('match'));
    const { pod, player } = await claimAndJoin(cluster, 'match');
    await cluster.setImage('gamedeployment/match', gameImage(2));
    await waitForOffers(cluster, 'match', [gameImage(2)]);
    expect(await player.send('version')).toBe('1');
    player.close();
    await waitForRemoval(cluster, pod);
  });

  test.concurrent('a PlayerGuard keeps the player of a plain Deployment through an update', async () => {
    const { pod, player } = await startWaitingGuard(cluster);
    expect(await player.send('version')).toBe('1');
    player.close();
    await waitForRemoval(cluster, pod.metadata.name);
  });

  test.concurrent('a rollback returns a converted world together with its version', async () => {
    const world = new World(cluster);
    const apply = (version: number) => cluster.apply(gameStatefulSet(podSpec(version, { user: {} })));
    await Promise.all([apply(1), repository()]);
    const first = await world.waitForServer();
    await world.build('castle');
    await apply(2);
    const second = await world.waitForServer(first.pod);
    expect(second.loaded).toBe('2 intact castle');
    await cluster.waitFor('gamestatefulset/world', 'Ready');
    await cluster.holdfast('rollback', 'gamestatefulset/world', '--with-worlds', '--yes');
    expect((await world.waitForServer(second.pod)).loaded).toBe('1 intact castle');
  });

  test.concurrent('a VM keeps its data through a stop and a start, and its disk until that is erased', async ({
    expect,
  }) => {
    const vm = await bootVm(cluster, 'db');
    const { metadata, status } = await vm.pod();
    const shutdown = await expectDataToSurvive(vm, async () => {
      await vm.patchSpec({ powerState: 'Stopped' });
      expect(await vm.waitForPhase('Stopped')).toMatchObject({ address: status?.podIP });
      await expect(vm.qemu()).rejects.toThrow('does not run');
      await vm.patchSpec({ powerState: 'Running' });
    });
    expect(shutdown).toEqual({ wasClean: true });
    expect(await vm.pod()).toMatchObject({
      metadata: { uid: metadata.uid },
      status: { podIP: status?.podIP, containerStatuses: [{ restartCount: 0 }, { restartCount: 0 }] },
    });
    const notes = [
      /^Created by/,
      /^Started \(boot 1/,
      /^stop by field manager/,
      /^Stopped as requested$/,
      /^start by field manager/,
      /^Started as requested \(boot 2/,
    ];
    await expect
      .poll(() => showNotes(cluster, vm.workflowId))
      .toEqual(notes.map((note) => expect.stringMatching(note)));
    await vm.delete();
    const findDisk = async () =>
      (await cluster.get('computedisks')).items.find(({ spec }: ComputeDisk) => spec.lastUsedBy?.name === 'db');
    const disk = await eventually('the disk is listed', findDisk);
    expect(await listNodesWithDisk('db')).toEqual([disk.spec.node]);
    await cluster.kubectl('delete', 'computedisk', disk.metadata.name);
    expect(await listNodesWithDisk('db')).toEqual([]);
  });

  if (IS_FULL)
    test.concurrent('a backup of a running VM restores the data of that moment', async () => {
      const vm = await sharedVm();
      await vm.run('echo before >/data/note && sync');
      await createBackup(cluster.stack, vm, 'monday');
      await expectBackupToEnd(cluster.stack, 'monday', 'Completed');
      await vm.run('echo after >/data/note && sync');
      const restored = await bootVm(cluster, 'restored', { image: { backup: 'monday' }, ...ERASE_AT_ONCE });
      expect(await restored.run('cat /data/note')).toBe('before');
      await restored.delete();
    });

  test.concurrent('a backup in a bucket restores both disks of a writing guest to one instant', async () => {
    const [vm] = await Promise.all([bootWithDataDisk(cluster, 'counter'), repository()]);
    await Promise.all([startCounting(vm), createBackup(cluster.stack, vm, 'root-only')]);
    expect((await expectBackupToEnd(cluster.stack, 'root-only', 'Failed')).message).toContain('spec.dataDisks[data]');
    const expectInstant = await backUpWhileCounting(cluster, vm, 'whole');
    await Promise.all([vm.delete(), cluster.holdfast('vm', 'restore', 'whole', '--name=copy')]);
    const copy = new GuestVm(cluster.stack, 'copy');
    await copy.waitForBoot();
    await expectInstant(copy);
    // A node has no room for both this VM and the target of the migration below.
    await copy.patchSpec(ERASE_AT_ONCE);
    await copy.delete();
  });

  test.concurrent('a gateway gives a canary its weight, until a developer aborts it', async ({ onTestFinished }) => {
    const [url] = await Promise.all([startTraefik(cluster.stack), publishShop(cluster.stack, ['1', '2'])]);
    const options = { replicas: 1, settleSeconds: 1, steps: [{ weight: 50, pause: {} }] };
    const shop = await Shop.open(cluster, url, 'shop', options);
    onTestFinished(() => shop.visitors.stop());
    await shop.deploy('2');
    await shop.waitForPause('2', 50);
    await shop.expectShare('2', 50);
    await shop.command('abort');
    await shop.expectOnly('1');
  });

  // The nodes have no room for it beside the concurrent tests.
  if (IS_FULL)
    test('a backup in a bucket leaves out an excluded disk, which a restore in place then keeps', async () => {
      const [vm] = await Promise.all([bootWithDataDisk(cluster, 'cache', ERASE_AT_ONCE), repository()]);
      await vm.patchSpec({ dataDisks: [{ name: 'data', claimName: 'cache-data', excludeFromBackups: true }] });
      const write = (text: string) =>
        vm.run(`${FIND_DATA_DISK}; echo ${text} | tee /data/note | dd of=$disk conv=fsync && sync`);
      await write('old');
      expect((await backUp(cluster, vm, 'partial')).snapshot?.files).toMatchObject([{ name: 'root.qcow2' }]);
      await write('new');
      const bootId = await vm.bootId();
      await cluster.holdfast('vm', 'restore', 'partial', '--in-place');
      await vm.waitForBoot(bootId);
      expect(await vm.run(`${FIND_DATA_DISK}; cat /data/note; head -c 3 $disk`)).toBe('old\nnew');
      await vm.delete();
      await cluster.kubectl('delete', 'pvc', 'cache-data');
    });

  // The agent gives up a migration that pauses the guest for too long, so this one has the CPUs to itself.
  test('a VM migrates live, without a reboot or a lost write', async () => {
    const vm = await sharedVm();
    await expectMigration(vm, 'Live', () => runWorkflowCommand(cluster, vm.workflowId, 'signal', '--name=migrate'));
    const readLatest = async () => (await showNotes(cluster, vm.workflowId)).slice(-2);
    await expect
      .poll(readLatest)
      .toEqual(['migrate by an unnamed sender (not verified)', expect.stringMatching(/^Migrated live from node/)]);
  });

  if (IS_FULL)
    test('a VM in User mode stays in a strict mesh, where it is backed up and migrates live', async ({
      onTestFinished,
    }) => {
      await cluster.stack.strict().configure('default', { ...RESTRICTIONS, proxy: 'last', mtls: true, cni: true });
      // A strict mesh would refuse the player of a later test.
      onTestFinished(() => cluster.stack.strict().configure('default', WORKLOAD_RULES));
      await GuestVm.create(cluster.stack, 'meshed', {
        network: { mode: 'User', ports: Object.values(GUEST_PORTS).map((port) => ({ port })) },
      });
      const vm = new MeshedVm(cluster.stack, 'meshed');
      await vm.waitForBoot();
      expect((await vm.pod()).spec.containers.map(({ name }) => name)).toEqual(['vm', 'istio-proxy']);
      await Promise.all([repository(), createBackup(cluster.stack, vm, 'meshed-claim')]);
      await expectBackupToEnd(cluster.stack, 'meshed-claim', 'Completed');
      await backUp(cluster, vm, 'meshed-bucket');
      await expectMigration(vm, 'Live', () => runWorkflowCommand(cluster, vm.workflowId, 'signal', '--name=migrate'));
    });

  test("a cordon moves a deleted VM's disk", async () => {
    const [node = ''] = await listNodesWithDisk('counter');
    // The move needs room on both nodes.
    const shared = await sharedVm();
    await shared.patchSpec(ERASE_AT_ONCE);
    await shared.delete();
    await cluster.kubectl('cordon', node);
    await expect.poll(() => listNodesWithDisk('counter')).toEqual([expect.not.stringMatching(node)]);
    await cluster.kubectl('uncordon', node);
  });

  test('when calls to the webhook fail, the workload says so, and only its neighbors are evicted', async () => {
    await cluster.apply(arenaFleet('last'));
    const { pod, player } = await claimAndJoin(cluster, 'last');
    // Calls to this port fail at once. Those to a Service without endpoints may wait for their timeout.
    const patch = { spec: { ports: [{ port: 443, targetPort: 'metrics' }] } };
    await cluster.kubectl('patch', SYSTEM, 'service/holdfast-admission', '--patch', JSON.stringify(patch));
    await cluster.kubectl('cordon', (await cluster.get(`pod/${pod}`)).spec.nodeName);
    await cluster.waitFor('gamedeployment/last', 'PathClosed');
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: pod } };
    expect(await cluster.stack.api('POST', `/api/v1/namespaces/default/pods/${pod}/eviction`, eviction)).toMatchObject({
      status: 500,
      body: { message: expect.stringContaining('game-pod-eviction.holdfast.dev') },
    });
    expect(await player.send('version')).toBe('1');
    await cluster.kubectl('run', 'last-db', '--image=none', '--overrides={"spec":{"schedulerName":"none"}}');
    const neighbor = { ...eviction, metadata: { name: 'last-db' } };
    const evicted = await cluster.stack.api('POST', '/api/v1/namespaces/default/pods/last-db/eviction', neighbor);
    expect(evicted).toMatchObject({ status: 201 });
  });

  test("the chart's roles allowed every write", () => expectNoForbiddenWrites(cluster.stack));
});
