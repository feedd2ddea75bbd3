/** Each of two nodes is drained in turn, with nothing but the chart's defaults. The tests depend on their order. */
import { setTimeout as delay } from 'node:timers/promises';
import { beforeAll, expect, test } from 'vitest';
import { SYSTEM_NAMESPACE } from '../../../core/compute-node/names.ts';
import type { ComputeDisk } from '../../../crds/compute/compute-disk.ts';
import { GUEST_PORTS } from '../../../tools/devstack/vm/guest.ts';
import { GuestVm, guestManifest, NO_SETTINGS } from '../../../tools/devstack/vm/guest-vm.ts';
import { GuestWriter } from '../../../tools/devstack/vm/guest-writer.ts';
import { VM_PREREQUISITES } from '../../../tools/devstack/vm/operator.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { type ChartFixture, SYSTEM, useChart } from '../chart.ts';
import { CHART_IMAGE_VALUES, VM_VALUES } from '../images.ts';
import { installRelease } from '../released-chart.ts';
import { expectNoForbiddenWrites } from './fixture.ts';
import { NAT } from './transfers.ts';
import { createUser } from './user.ts';

const NODES = ['real-1', 'real-2'];
const DRAIN = ['--force', '--ignore-daemonsets', '--delete-emptydir-data', '--timeout=15m'];
const DB = { ...NO_SETTINGS, dataDisks: [{ name: 'pgdata', sizeGiB: 1 }] };
/** Only a VM that cannot migrate live needs its budget. */
const REPLICA = {
  ...NO_SETTINGS,
  network: { mode: 'Bridge' },
  podLabels: { app: 'etcd' },
  readinessProbe: { tcpSocket: { port: GUEST_PORTS.http } },
};
const BUDGET = {
  apiVersion: 'policy/v1',
  kind: 'PodDisruptionBudget',
  metadata: { name: 'etcd' },
  spec: { minAvailable: 1, selector: { matchLabels: { app: 'etcd' } } },
};

const otherThan = (node: string) => NODES.find((each) => each !== node)!;

/** Asks all replicas at once, again and again until `work` ends. Returns the times at which none answered. */
async function listOutagesDuring(replicas: GuestVm[], work: Promise<unknown>): Promise<string[]> {
  const outages: string[] = [];
  let isOver = false;
  const watch = async () => {
    while (!isOver) {
      await Promise.any(replicas.map((vm) => vm.bootId(20))).catch(() => outages.push(new Date().toISOString()));
      await delay(1000);
    }
  };
  await Promise.all([watch(), work.finally(() => (isOver = true))]);
  return outages;
}

describeWith(VM_PREREQUISITES, 'the maintenance of two nodes', () => {
  let temporalNode: string;
  let released: GuestVm;
  let db: GuestVm;
  let replicas: GuestVm[];
  let bootIds: string[];
  let user: ChartFixture;

  const cluster = useChart(2, undefined, {
    async installEarlier(earlier) {
      await installRelease(earlier, { ...CHART_IMAGE_VALUES, vm: { enabled: true, ...VM_VALUES } });
      temporalNode = (await earlier.get('pod/holdfast-temporal-0', SYSTEM)).spec.nodeName;
      await earlier.kubectl('cordon', otherThan(temporalNode));
      released = await GuestVm.create(earlier.stack, 'released', NAT);
      await released.waitForBoot();
      await earlier.kubectl('uncordon', otherThan(temporalNode));
    },
  });
  const listDisks = async (): Promise<ComputeDisk[]> => (await cluster.get('computedisks', '--all-namespaces')).items;

  beforeAll(async () => {
    user = await createUser(cluster);
    await cluster.kubectl('rollout', 'status', 'daemonset', `--namespace=${SYSTEM_NAMESPACE}`);
    await cluster.kubectl('cordon', otherThan(temporalNode));
    await cluster.kubectl('create', 'namespace', 'ci');
    await cluster.apply({ ...guestManifest('runner', NO_SETTINGS), metadata: { name: 'runner', namespace: 'ci' } });
    await cluster.kubectl('wait', '--namespace=ci', 'computenode/runner', '--for=condition=Ready', '--timeout=10m');
    await cluster.kubectl('delete', 'namespace', 'ci', '--wait=false');
    const items = [BUDGET, guestManifest('db', DB), guestManifest('etcd-1', REPLICA), guestManifest('etcd-2', REPLICA)];
    await user.apply({ apiVersion: 'v1', kind: 'List', items });
    db = new GuestVm(cluster.stack, 'db');
    replicas = ['etcd-1', 'etcd-2'].map((name) => new GuestVm(cluster.stack, name));
    [bootIds] = await Promise.all([
      Promise.all([released, db].map((vm) => vm.waitForBoot())),
      user.kubectl('wait', 'computenode/etcd-1', 'computenode/etcd-2', '--for=condition=Ready', '--timeout=10m'),
    ]);
    await cluster.kubectl('uncordon', otherThan(temporalNode));
  });

  async function drain(node: string) {
    const options = { dataDisk: 'pgdata', intervalMs: 500, patienceMs: 30_000 };
    await using writer = await GuestWriter.start(() => db.endpoint(), options);
    expect(await listOutagesDuring(replicas, cluster.kubectl('drain', node, ...DRAIN))).toEqual([]);
    for (const vm of [released, db, ...replicas]) expect((await vm.status()).placement?.node).toBe(otherThan(node));
    expect(await Promise.all([released, db].map((vm) => vm.waitForBoot()))).toEqual(bootIds);
    await writer.waitForWrites(3);
    await writer.stop();
    expect((await writer.verify()).lost).toEqual([]);
    await expect.poll(listDisks).toMatchObject([{ spec: { lastUsedBy: { namespace: 'ci', name: 'runner' } } }]);
    // The devstack names each volume after its node.
    const volumes = await cluster.kubectl(
      'get',
      'pvc',
      `--namespace=${SYSTEM_NAMESPACE}`,
      '--output=jsonpath={..volumeName}',
    );
    expect(volumes).toMatch(new RegExp(`^${otherThan(node)}-\\d+$`));
    await cluster.kubectl('uncordon', node);
    await cluster.kubectl('rollout', 'status', SYSTEM, 'statefulset/holdfast-temporal');
    await cluster.kubectl('rollout', 'status', SYSTEM, 'deployment/holdfast');
  }

  test('a VM without settings has its disk in a claim, and its UUID as its serial number', async () => {
    expect(await user.kubectl('get', 'pvc', '--output=name')).toContain('vm-db-');
    expect(await db.run('cat /sys/class/dmi/id/product_serial')).toBe((await user.get('computenode/db')).metadata.uid);
  });

  test("the deleted namespace's disk is kept, in a new claim", async () => {
    const claims = () => cluster.get('pvc', `--namespace=${SYSTEM_NAMESPACE}`);
    await expect.poll(claims).toMatchObject({ items: [{ status: { phase: 'Bound' } }] });
    await expect.poll(listDisks).toMatchObject([{ spec: { state: 'Orphaned', reason: 'NamespaceGone' } }]);
  });

  test('the doctor says what a drain would do', async () => {
    const forecast = await cluster.holdfast('doctor', `--node=${temporalNode}`);
    expect(forecast).toMatch(/computenode\/db .* migrates live/);
    expect(forecast).toMatch(/computenode\/etcd-1 .* with a reboot, once PodDisruptionBudget etcd allows/);
    expect(forecast).toMatch(/computedisk\/.* moves to node/);
    expect(forecast).toMatch(/holdfast-temporal-0 .* goes after the node's VMs/);
  });

  test("the drain of Temporal's node ends", () => drain(temporalNode));

  test('so does that of the other node, although a quota has no room left', async () => {
    await cluster.kubectl('create', 'quota', 'project', '--hard=pods=4,persistentvolumeclaims=3');
    await expect.poll(() => cluster.get('quota/project')).toMatchObject({ status: { used: { pods: '4' } } });
    await drain(otherThan(temporalNode));
    await expect.poll(() => cluster.get('quota/project')).toMatchObject({ status: { hard: { pods: '4' } } });
  });

  test('a VM that is deleted and created again has its disks', async () => {
    await db.run('echo kept >/data/note && sync');
    await user.kubectl('delete', 'computenode/db');
    await user.apply(guestManifest('db', DB));
    await db.waitForBoot();
    expect(await db.run('cat /data/note')).toBe('kept');
    expectNoForbiddenWrites(cluster.stack);
  });
});
