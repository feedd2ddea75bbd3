/** VMs on real nodes that a release's controller and images created go on under this checkout's. */
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { PROTOCOL } from '../../../core/compute-node/agent-protocol.ts';
import { backupPodName } from '../../../core/compute-node/backup/names.ts';
import { POWER_STATUS_ANNOTATION } from '../../../core/compute-node/names.ts';
import { readAnnotation } from '../../../core/compute-node/observation.ts';
import { CONTROL_PLANE_IP } from '../../../tools/devstack/real-nodes/addresses.ts';
import { S3_PREREQUISITES, type S3Server } from '../../../tools/devstack/s3.ts';
import { GuestVm } from '../../../tools/devstack/vm/guest-vm.ts';
import { VM_IMAGES } from '../../../tools/devstack/vm/images.ts';
import { VM_PREREQUISITES, vmInstallFlags } from '../../../tools/devstack/vm/operator.ts';
import { expectResize, expectRestore, expectReuse } from '../../e2e/vm/disk-scenarios.ts';
import { bootVm, expectDataToSurvive, expectNoForbiddenWrites } from '../../e2e/vm/fixture.ts';
import { backUpWhileCounting, bootWithDataDisk, createRepository, startCounting } from '../../e2e/vm/repository.ts';
import { createBackup, expectBackupToEnd, expectMigration, NAT, readBackup } from '../../e2e/vm/transfers.ts';
import { type Release, releasesSince, releasesWith } from '../../replay/releases.ts';
import { eventually } from '../../support/eventually.ts';
import { INSTALLER_CD } from '../../support/fixtures/cds.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { useS3 } from '../../support/s3.ts';
import type { Installation } from './release.ts';
import {
  backupIdOf,
  RELEASED_IMAGES,
  waitForImages,
  waitForNewAgent,
  waitForNewNodeAgents,
  withVmRelease,
} from './vm-release.ts';
import { expectRuns, exportHistories, runIdsOf, waitForStatus } from './workflows.ts';

async function bootWithData(installation: Installation, name: string, spec?: object) {
  const vm = await bootVm(installation, name, spec);
  await vm.run(`echo ${name} >/data/name && sync`);
  return vm;
}

async function stop({ temporal }: Installation, vm: GuestVm) {
  await temporal.workflow.getHandle(vm.workflowId).signal('stop');
  await vm.waitForPhase('Stopped');
}

/** Runs under the release, and returns the part that runs after the upgrade. */
type Scenario = (installation: Installation, release: Release) => Promise<() => Promise<void>>;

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
    await expectRuns(release, temporal, [vm.workflowId], runIds);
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
    await expectRuns(release, temporal, [vm.workflowId], runIds);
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

const vmWithCd: Scenario = async (installation) => {
  let downloads = 0;
  const mirror = createServer((_, response) => response.end(INSTALLER_CD, () => (downloads += 1)));
  onTestFinished(() => mirror.close().closeAllConnections());
  await once(mirror.listen(0, '127.0.0.1'), 'listening');
  const { port } = mirror.address() as AddressInfo;
  await installation.stack.realCluster().sockets.exposeToNamespace(port);
  const cdrom = { url: `http://${CONTROL_PLANE_IP}:${port}/install.iso`, sha256: hash('sha256', INSTALLER_CD) };
  const vm = await bootVm(installation, 'cd', { cdrom });
  await expect.poll(() => downloads).toBe(1);
  const bootId = await vm.bootId();
  return async () => {
    await waitForNewAgent(installation, vm);
    await expect
      .poll(async () => readAnnotation(await vm.pod(), POWER_STATUS_ANNOTATION))
      .toMatchObject({ protocol: PROTOCOL, cdrom: { isInserted: true } });
    expect({ bootId: await vm.waitForBoot(), downloads }).toEqual({ bootId, downloads: 1 });
    await vm.delete();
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
    // Backups and migrations came in the same release.
    const transfers = release.workflowTypes.includes('computeNodeBackup')
      ? [migratedVm, backups, backupToBucket(s3())]
      : [firstMigration];
    await withVmRelease(release, 2, async (installation) => {
      const { stack } = installation;
      const start = (scenarios: Scenario[]) => Promise.all(scenarios.map((each) => each(installation, release)));
      const withCd = releasesSince('0.7.0').includes(release) ? [vmWithCd] : [];
      // The agents give up a transfer that stalls, so transfers do not compete with the other guests' boots.
      const groups = [await start(transfers), await start([runningVm, stoppedVm, vmOnClaim, ...withCd])];

      await installation.upgrade(vmInstallFlags(VM_IMAGES));

      await waitForNewNodeAgents(installation);
      for (const checks of groups) await Promise.all(checks.map((check) => check()));
      // This kills the controller, so it runs alone.
      await expectRestore(installation, new GuestVm(stack, 'running'));
      expectNoForbiddenWrites(stack);
    });
  });
});
