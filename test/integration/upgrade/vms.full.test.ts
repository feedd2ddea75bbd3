/** VMs on real nodes that a release's controller and images created go on under this checkout's. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { backupPodName } from '../../../core/compute-node/backup/names.ts';
import { SYSTEM_NAMESPACE } from '../../../core/compute-node/names.ts';
import { run } from '../../../devstack/run.ts';
import { S3_PREREQUISITES, type S3Server } from '../../../devstack/s3.ts';
import type { Devstack } from '../../../devstack/stack.ts';
import { GuestVm } from '../../../devstack/vm/guest-vm.ts';
import { publishVmImages, VM_IMAGES } from '../../../devstack/vm/images.ts';
import { VM_PREREQUISITES, vmInstallFlags, waitForNodeAgent } from '../../../devstack/vm/operator.ts';
import { computeNodeBackupId } from '../../../workflows/ids.ts';
import { expectResize, expectRestore, expectReuse } from '../../e2e/vm/disk-scenarios.ts';
import { bootVm, expectDataToSurvive, expectNoForbiddenWrites, waitForAgent } from '../../e2e/vm/fixture.ts';
import { backUpWhileCounting, bootWithDataDisk, createRepository, startCounting } from '../../e2e/vm/repository.ts';
import { createBackup, expectBackupToEnd, expectMigration, NAT, readBackup } from '../../e2e/vm/transfers.ts';
import { type Release, releasesWith } from '../../replay/releases.ts';
import { commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { useS3 } from '../../support/s3.ts';
import { checkOut, type Installation, withRelease } from './release.ts';
import { exportHistories, runIdsOf, waitForStatus } from './workflows.ts';

const RELEASED_IMAGES = { agent: 'devstack/vm-agent:released', runtime: 'devstack/vm-runtime:released' };

const backupIdOf = (name: string) => computeNodeBackupId({ namespace: 'default', name });

/** The release's own code builds its images and pushes them as `VM_IMAGES`, so they are copied to other tags. */
async function publishReleasedImages(checkout: string, { env }: Devstack) {
  const script = 'await (await import(process.argv[1])).publishVmImages({ env: JSON.parse(process.argv[2]) })';
  const args = [join(checkout, 'devstack/vm/images.ts'), JSON.stringify(env)];
  await run(process.execPath, ['--input-type=module', '--eval', script, ...args], { cwd: checkout });
  const registry = env.DEVSTACK_REGISTRY;
  for (const name of ['agent', 'runtime'] as const) {
    // The label changes the image ID. A kubelet would report identical images under one name.
    const flags = ['--label=released=true', `--tag=${registry}/${RELEASED_IMAGES[name]}`];
    await commandsFor(env).exec('crane', ['mutate', `${registry}/${VM_IMAGES[name]}`, ...flags]);
  }
}

async function prepareRelease(checkout: string, stack: Devstack) {
  await publishReleasedImages(checkout, stack);
  await publishVmImages(stack);
  return { install: vmInstallFlags(RELEASED_IMAGES), controller: ['--vms'] };
}

async function bootWithData(installation: Installation, name: string, spec?: object) {
  const vm = await bootVm(installation, name, spec);
  await vm.run(`echo ${name} >/data/name && sync`);
  return vm;
}

async function stop({ temporal }: Installation, vm: GuestVm) {
  await temporal.workflow.getHandle(vm.workflowId).signal('stop');
  await vm.waitForPhase('Stopped');
}

async function runningImages(vm: GuestVm) {
  const { containerStatuses = [], initContainerStatuses = [] } = (await vm.pod()).status ?? {};
  const running = [...containerStatuses, ...initContainerStatuses].filter(({ state }) => state?.running);
  return running.map(({ image }) => image?.replace(/.*devstack/, 'devstack')).sort();
}

const waitForImages = (vm: GuestVm, ...images: string[]) =>
  eventually(`${vm.name} runs ${images}`, () => runningImages(vm), {
    until: (running) => running.join() === images.join(),
  });

/** Runs under the release, and returns the part that runs after the upgrade. */
type Scenario = (installation: Installation, release: Release) => Promise<() => Promise<void>>;

async function waitForNewAgent(installation: Installation, vm: GuestVm) {
  await waitForImages(vm, VM_IMAGES.agent, RELEASED_IMAGES.runtime);
  await waitForAgent(installation, vm, 200);
}

const runningVm: Scenario = async (installation, release) => {
  const { stack, temporal, holdfast } = installation;
  const vm = await bootWithData(installation, 'running');
  await waitForImages(vm, RELEASED_IMAGES.agent, RELEASED_IMAGES.runtime);
  await exportHistories(release, stack, { 'compute-node-open-running': vm.workflowId });
  const runIds = await runIdsOf(temporal, [vm.workflowId]);
  const before = { bootId: await vm.bootId(), qemu: await vm.qemu() };
  return async () => {
    await waitForNewAgent(installation, vm);
    expect({ bootId: await vm.waitForBoot(), qemu: await vm.qemu() }).toEqual(before);
    expect(await vm.status()).toMatchObject({ bootCount: 1 });
    const shutdown = await expectDataToSurvive(vm, async () => {
      await stop(installation, vm);
      await holdfast('vm', 'start', vm.name);
    });
    expect(shutdown).toEqual({ wasClean: true });
    expect(await vm.run('cat /data/name')).toBe(vm.name);
    await waitForImages(vm, VM_IMAGES.agent, VM_IMAGES.runtime);
    expect(await runIdsOf(temporal, [vm.workflowId])).toEqual(runIds);
    await expectResize(installation, vm, 2);
  };
};

const stoppedVm: Scenario = async (installation, release) => {
  const { stack, temporal, holdfast } = installation;
  const vm = await bootWithData(installation, 'stopped');
  await stop(installation, vm);
  await exportHistories(release, stack, { 'compute-node-open-stopped': vm.workflowId });
  const runIds = await runIdsOf(temporal, [vm.workflowId]);
  return async () => {
    await waitForImages(vm, VM_IMAGES.agent, VM_IMAGES.runtime);
    expect(await vm.waitForPhase('Stopped')).toMatchObject({ bootCount: 1 });
    await holdfast('vm', 'start', vm.name);
    await vm.waitForBoot();
    expect(await vm.run('cat /data/name')).toBe(vm.name);
    expect(await runIdsOf(temporal, [vm.workflowId])).toEqual(runIds);
    await (await expectReuse(installation, vm, 'stopped-next')).delete();
  };
};

/** This VM's disk grows under the release's qemu. */
const vmOnClaim: Scenario = async (installation) => {
  const vm = await bootWithData(installation, 'claim', { root: { storage: 'PersistentVolumeClaim', sizeGiB: 1 } });
  return async () => {
    await waitForNewAgent(installation, vm);
    await expectResize(installation, vm, 2);
    await (await expectReuse(installation, vm, 'claim-next')).delete();
  };
};

/** A release without migrations has no Nat mode, which a live one needs. */
const firstMigration: Scenario = async (installation) => {
  const vm = await bootVm(installation, 'mover');
  return async () => {
    await waitForNewAgent(installation, vm);
    await vm.patchSpec(NAT);
    await expectMigration(vm, 'Restart', () => vm.migrate(installation.temporal, { restart: true }));
    await waitForImages(vm, VM_IMAGES.agent, VM_IMAGES.runtime);
    await expectMigration(vm, 'Live', () => vm.migrate(installation.temporal));
  };
};

const migratedVm: Scenario = async (installation, release) => {
  const vm = await bootVm(installation, 'mover', NAT);
  await expectMigration(vm, 'Live', () => vm.migrate(installation.temporal));
  await exportHistories(release, installation.stack, { 'compute-node-open-migrated': vm.workflowId });
  return async () => {
    await waitForNewAgent(installation, vm);
    await expectMigration(vm, 'Live', () => vm.migrate(installation.temporal));
  };
};

const backups: Scenario = async (installation, release) => {
  const { stack, temporal, kubectl } = installation;
  const vm = await bootWithData(installation, 'original');
  await createBackup(stack, vm, 'completed');
  await expectBackupToEnd(stack, 'completed', 'Completed');
  await waitForStatus(temporal, backupIdOf('completed'), 'COMPLETED');
  await exportHistories(release, stack, { 'backup-completed': backupIdOf('completed') });
  await vm.delete();
  await waitForStatus(temporal, vm.workflowId, 'COMPLETED');
  await exportHistories(release, stack, { 'compute-node-deleted': vm.workflowId });

  // No volume has this class, so the backup's workflow stays open.
  const other = await bootVm(installation, 'other');
  await createBackup(stack, other, 'waiting', { storageClassName: 'none' });
  await eventually('the backup has a pod', () => kubectl('get', 'pod', backupPodName('waiting')));
  await exportHistories(release, stack, { 'backup-open-waiting': backupIdOf('waiting') });
  return async () => {
    await kubectl('delete', 'computenodebackup/waiting');
    await waitForStatus(temporal, backupIdOf('waiting'), 'COMPLETED');
    await other.delete();
    expect(await readBackup(stack, 'completed')).toMatchObject({ phase: 'Completed' });
    const restored = await bootVm(installation, 'restored', { image: { backup: 'completed' } });
    expect(await restored.run('cat /data/name')).toBe(vm.name);
  };
};

/** The guest, its qemu and its pod are still those of the release. */
const backupToBucket =
  (s3: S3Server): Scenario =>
  async (installation, release) => {
    const vm = await bootWithDataDisk(installation, 'counter');
    const qemu = await vm.qemu();
    return async () => {
      await Promise.all([
        waitForNewAgent(installation, vm),
        createRepository(installation, s3, `vms/${release.version}`),
      ]);
      await startCounting(vm);
      const expectInstant = await backUpWhileCounting(installation, vm, 'whole');
      expect(await vm.qemu()).toEqual(qemu);
      await vm.delete();
      await installation.kubectl('delete', 'pvc/counter-data');
      await installation.holdfast('vm', 'restore', 'whole');
      await vm.waitForBoot();
      await expectInstant(vm);
      await vm.delete();
    };
  };

describeWith([...VM_PREREQUISITES, ...S3_PREREQUISITES], 'an upgrade on two real nodes', () => {
  const s3 = useS3();
  test.each(releasesWith('computeNode'))('the VMs of $version keep running, and keep their data', async (release) => {
    const checkout = await checkOut(release);
    const prepare = (stack: Devstack) => prepareRelease(checkout, stack);
    // Backups and migrations came in the same release.
    const transfers = release.workflowTypes.includes('computeNodeBackup')
      ? [migratedVm, backups, backupToBucket(s3())]
      : [firstMigration];
    await withRelease(checkout, { realNodes: 2, components: ['temporal'], prepare }, async (installation) => {
      const { stack, kubectl } = installation;
      await waitForNodeAgent(stack, 2);
      const start = (scenarios: Scenario[]) => Promise.all(scenarios.map((each) => each(installation, release)));
      // The agents give up a transfer that stalls, so transfers do not compete with the other guests' boots.
      const groups = [await start(transfers), await start([runningVm, stoppedVm, vmOnClaim])];

      await installation.upgrade(vmInstallFlags(VM_IMAGES));

      await kubectl('rollout', 'status', 'daemonset', `--namespace=${SYSTEM_NAMESPACE}`);
      for (const checks of groups) await Promise.all(checks.map((check) => check()));
      // This kills the controller, so it runs alone.
      await expectRestore(installation, new GuestVm(stack, 'running'));
      expectNoForbiddenWrites(stack);
    });
  });
});
