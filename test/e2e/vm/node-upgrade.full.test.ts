/** What a managed upgrade does to a node: a cordon, a drain and its deletion. Nothing sets a policy. The tests depend on their order. */
import { beforeAll, expect, test } from 'vitest';
import { SYSTEM_NAMESPACE } from '../../../core/compute-node/names.ts';
import type { ComputeDisk } from '../../../crds/compute/compute-disk.ts';
import { GuestVm } from '../../../tools/devstack/vm/guest-vm.ts';
import { GuestWriter } from '../../../tools/devstack/vm/guest-writer.ts';
import { VM_PREREQUISITES } from '../../../tools/devstack/vm/operator.ts';
import { LATEST_RELEASE } from '../../replay/releases.ts';
import { eventually } from '../../support/eventually.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { type ChartFixture, SYSTEM, useChart } from '../chart.ts';
import { CHART_IMAGE_VALUES, VM_VALUES } from '../images.ts';
import { installRelease } from '../released-chart.ts';
import { bootVm, expectNoForbiddenWrites } from './fixture.ts';
import { NAT } from './transfers.ts';
import { createUser } from './user.ts';

/** Has Holdfast and Temporal's node-local volume, and so is never drained. */
const SAFE_NODE = 'real-1';
const OLD_NODE = 'real-2';
const VALUES = { replicas: 1, nodeSelector: { 'kubernetes.io/hostname': SAFE_NODE } };
const DRAIN = ['drain', OLD_NODE, '--force', '--ignore-daemonsets', '--delete-emptydir-data'];
const IN_CLAIM = { root: { storage: 'PersistentVolumeClaim', sizeGiB: 1 } };

describeWith(VM_PREREQUISITES, 'a node with VMs that have the default settings', () => {
  const vms: Record<string, GuestVm> = {};
  const bootIds: Record<string, string> = {};
  /** The first name of each kept disk, by its VM. */
  const diskNames: Record<string, string> = {};
  let user: ChartFixture;

  async function bootOnOldNode(on: ChartFixture, specs: Record<string, object>) {
    await on.kubectl('cordon', SAFE_NODE);
    for (const [name, spec] of Object.entries(specs)) vms[name] = await GuestVm.create(on.stack, name, spec);
    for (const name of Object.keys(specs)) {
      bootIds[name] = await vms[name]!.waitForBoot();
      await vms[name]!.run(`echo ${name} >/data/note && sync`);
    }
    await on.kubectl('uncordon', SAFE_NODE);
  }

  const cluster = useChart(2, VALUES, {
    async installEarlier(earlier) {
      await installRelease(earlier, { ...CHART_IMAGE_VALUES, ...VALUES, vm: { enabled: true, ...VM_VALUES } });
      await bootOnOldNode(earlier, { released: NAT });
    },
  });
  const listDisks = async (): Promise<ComputeDisk[]> => (await user.get('computedisks')).items;

  beforeAll(async () => {
    user = await createUser(cluster);
    await cluster.kubectl('rollout', 'status', 'daemonset', `--namespace=${SYSTEM_NAMESPACE}`);
    await bootOnOldNode(cluster, { db: {} });
  });

  test(`a VM of ${LATEST_RELEASE.version} still retains its disk after the upgrade`, async () => {
    expect((await user.get('computenode/released')).spec.deletionPolicy).toBe('Retain');
  });

  test('a cordon alone reboots nothing, and says what a drain will do', async () => {
    await cluster.kubectl('cordon', OLD_NODE);
    expect(await vms.released!.waitForMigration(1)).toMatchObject({ cause: 'Cordon', mode: 'Live' });
    expect(await vms.released!.waitForBoot()).toBe(bootIds.released);
    const { conditions, migration } = await vms.db!.status();
    expect(conditions).toContainEqual(expect.objectContaining({ type: 'DrainBlocked', reason: 'AwaitingDrain' }));
    expect({ migration, bootId: await vms.db!.bootId() }).toEqual({ bootId: bootIds.db });
    await cluster.kubectl('uncordon', OLD_NODE);
  });

  test('the disks of deleted VMs are listed with their size and age', async () => {
    await bootOnOldNode(cluster, { archive: {}, claimed: IN_CLAIM, stopped: {} });
    await user.kubectl('delete', 'computenode', 'archive', 'claimed');
    await user.holdfast('vm', 'stop', 'stopped');
    const disks = await eventually('both are listed', listDisks, { until: ({ length }) => length === 2 });
    for (const { metadata, spec } of disks) diskNames[spec.lastUsedBy!.name] = metadata.name;
    const table = await user.holdfast('get', 'disks');
    expect(table).toMatch(/Retained +default\/archive +NodeLocal +\d+ MiB +local +real-2 +\d+[sm]/);
    expect(table).toMatch(/Retained +default\/claimed +PersistentVolumeClaim +[\d.]+ GiB/);
  });

  test('a drain waits while Holdfast is down', async () => {
    await cluster.kubectl('scale', SYSTEM, 'deployment/holdfast', '--replicas=0');
    await cluster.kubectl('wait', SYSTEM, 'pods', '--selector=app.kubernetes.io/component=controller', '--for=delete');
    await expect(cluster.kubectl(...DRAIN, '--timeout=3s')).rejects.toThrow(
      /evicting pods\/"wait-for-vm-disks.*timeout/,
    );
  });

  test('the drain takes every disk along, and the node can be deleted', async () => {
    await using writer = await GuestWriter.start(() => vms.db!.endpoint());
    await cluster.kubectl('scale', SYSTEM, 'deployment/holdfast', '--replicas=1');
    await cluster.kubectl(...DRAIN, '--timeout=10m');
    await cluster.stack.realCluster().powerOff(OLD_NODE);
    await cluster.kubectl('delete', 'node', OLD_NODE);
    expect(await vms.db!.waitForBoot(bootIds.db)).not.toBe(bootIds.db);
    await writer.waitForWrites(3);
    await writer.stop();
    expect((await writer.verify()).lost).toEqual([]);
  });

  test('the kept disks still name their VMs, and nothing is left of their moves', async () => {
    const describeDisks = async () => (await listDisks()).map(({ spec }) => `${spec.lastUsedBy?.name} ${spec.state}`);
    await expect.poll(async () => (await describeDisks()).sort()).toEqual(['archive Retained', 'claimed Retained']);
    await expect.poll(() => user.kubectl('get', 'computenodes', '--output=name')).not.toContain('/move-');
  });

  test('all boot with their data, the kept disks under their first names', async () => {
    await user.holdfast('vm', 'start', 'stopped');
    for (const [name, disk] of Object.entries(diskNames))
      vms[name] = await bootVm(cluster, name, { image: undefined, root: { disk } });
    for (const [name, vm] of Object.entries(vms)) {
      await vm.waitForBoot();
      expect(await vm.run('cat /data/note')).toBe(name);
    }
  });

  test('deleting their ComputeDisks erases the kept disks', async () => {
    await expect.poll(listDisks).toEqual([]);
    await user.kubectl('delete', 'computenode', 'archive', 'claimed');
    await eventually('both are listed', listDisks, { until: ({ length }) => length === 2 });
    await user.kubectl('delete', 'computedisks', '--all');
    expect(await user.kubectl('get', 'pvc', '--output=name')).toBe('');
    const reports = await cluster.kubectl(
      'get',
      'pods',
      `--namespace=${SYSTEM_NAMESPACE}`,
      `--field-selector=spec.nodeName=${SAFE_NODE}`,
      '--output=json',
    );
    expect(reports).toContain('stopped');
    expect(reports).not.toContain('archive');
    expectNoForbiddenWrites(cluster.stack);
  });
});
