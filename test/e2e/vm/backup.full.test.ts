/** Backups of a real guest, and VMs that start from them. The tests depend on their order. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { BACKUP_LABEL, backupPodName } from '../../../core/compute-node/backup/names.ts';
import { POWER_STATUS_ANNOTATION, VM_CONTAINER } from '../../../core/compute-node/names.ts';
import { COMPUTE_API_VERSION } from '../../../crds/api.ts';
import type { BackupPhase, BackupStatus } from '../../../crds/compute/compute-node-backup.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { findContainerProcess } from '../../../devstack/real-nodes/processes.ts';
import { GuestVm } from '../../../devstack/vm/guest-vm.ts';
import { GuestWriter } from '../../../devstack/vm/guest-writer.ts';
import { VM_PREREQUISITES } from '../../../devstack/vm/operator.ts';
import { eventually } from '../../support/eventually.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { bootVm, expectNoForbiddenWrites, NODE, useVmFixture } from './fixture.ts';

const CHECKSUM = 'sha256sum /data/random';

describeWith(VM_PREREQUISITES, 'backups on a real node', () => {
  const fixture = useVmFixture();
  let vm: GuestVm;
  let checksum: string;

  const createBackup = (name: string, spec: object = {}) =>
    fixture.apply({
      apiVersion: COMPUTE_API_VERSION,
      kind: 'ComputeNodeBackup',
      metadata: { name },
      spec: { computeNode: vm.name, ...spec },
    });

  const statusOf = async (name: string): Promise<BackupStatus> => (await fixture.get('computenodebackup', name)).status;

  async function waitForEnd(name: string, phase: BackupPhase): Promise<BackupStatus> {
    const until = (status: BackupStatus) => status.phase === 'Completed' || status.phase === 'Failed';
    const status = await eventually(`backup ${name} has ended`, () => statusOf(name), { until });
    expect(status.phase, `${status.reason}: ${status.message}`).toBe(phase);
    return status;
  }

  const waitForObjects = (name: string, kinds: string[]) =>
    expect
      .poll(async () => (await fixture.get('pods,pvc', `--selector=${BACKUP_LABEL}=${name}`)).items)
      .toMatchObject(kinds.map((kind) => ({ kind })));

  test('a VM from the backup of a running guest has every write that was acknowledged before', async () => {
    vm = await bootVm(fixture, 'db');
    checksum = await vm.run(
      `dd if=/dev/urandom of=/data/random bs=1M count=48 conv=fsync 2>/dev/null && ${CHECKSUM}`,
      120,
    );
    const bootId = await vm.bootId();
    const restored = await GuestVm.create(fixture.stack, 'copy', {
      image: { backup: 'running' },
      root: { sizeGiB: 2 },
    });
    await expect.poll(() => restored.status()).toMatchObject({ phase: 'Pending', reason: 'BackupNotFound' });

    await using writer = await GuestWriter.start(() => vm.endpoint());
    await writer.waitForWrites(20);
    const before = writer.acknowledged;
    await createBackup('running');
    const { source, ...status } = await waitForEnd('running', 'Completed');
    expect(status).toMatchObject({ sizeGiB: 1, firmware: 'BIOS', cluster: 'local' });
    await writer.waitForWrites();
    await writer.stop();
    expect([(await writer.verify()).lost, await vm.bootId()]).toEqual([[], bootId]);

    await restored.waitForBoot();
    expect(await writer.verify(() => restored.endpoint(), before)).toEqual({ acknowledged: before, lost: [] });
    expect(await restored.run(CHECKSUM, 120)).toBe(checksum);
    expect(await restored.run('cat /sys/block/vda/size')).toContain(String(2 ** 31 / 512));
    const { uuid, mac, bootCount } = await restored.status();
    expect([uuid === source?.uuid, mac === source?.mac, bootCount]).toEqual([false, false, 1]);
    await waitForObjects('running', ['PersistentVolumeClaim']);
    await restored.delete();
  });

  test('a receiver that hangs does not stall the guest', async () => {
    await using writer = await GuestWriter.start(() => vm.endpoint());
    await createBackup('hung');
    const readPod = async () =>
      (await fixture.stack.api('GET', `/api/v1/namespaces/default/pods/${backupPodName('hung')}`)).body as Pod;
    const until = ({ metadata }: Pod) =>
      metadata.annotations?.[POWER_STATUS_ANNOTATION]?.includes('"copying"') === true;
    const pod = await eventually('the receiver listens', readPod, { until });
    const { pid } = findContainerProcess(pod, VM_CONTAINER, /qemu-system/);
    await eventually('data flows', () => statusOf('hung'), {
      until: ({ phase }) => phase === 'Copying',
    });
    process.kill(pid, 'SIGSTOP');
    await writer.waitForWrites(20);
    expect((await statusOf('hung')).phase).toBe('Copying');
    expect((await waitForEnd('hung', 'Failed')).reason).toBe('CopyStalled');
    await writer.waitForWrites();
    expect((await writer.verify()).lost).toEqual([]);
    await waitForObjects('hung', []);
  });

  test('a receiver that fills up does not stall the guest', async () => {
    const path = join(fixture.stack.dir, 'nodes', NODE, 'volumes', 'small');
    mkdirSync(path);
    await fixture.exec(`on-${NODE}`, ['mount', '-t', 'tmpfs', '-o', 'size=16m', 'tmpfs', path]);
    const { spec } = await fixture.get('pv', `${NODE}-1`);
    await fixture.apply({
      apiVersion: 'v1',
      kind: 'PersistentVolume',
      metadata: { name: 'small' },
      spec: { ...spec, storageClassName: 'small', local: { path }, claimRef: undefined },
    });
    await using writer = await GuestWriter.start(() => vm.endpoint());
    await createBackup('full', { storageClassName: 'small' });
    expect((await waitForEnd('full', 'Failed')).reason).toBe('TargetFull');
    await writer.waitForWrites();
    expect((await writer.verify()).lost).toEqual([]);
    await waitForObjects('full', []);
    expect(await vm.status()).toMatchObject({ phase: 'Running', bootCount: 1 });
  });

  test('the backup of a stopped VM outlives it, and is deleted only after two VMs are restored from it', async () => {
    const bootId = await vm.bootId();
    await vm.patchSpec({ powerState: 'Stopped' });
    await vm.waitForPhase('Stopped');
    await createBackup('stopped');
    await waitForEnd('stopped', 'Completed');
    await vm.delete();

    const roots = [{ storage: 'NodeLocal' }, { storage: 'PersistentVolumeClaim', sizeGiB: 1 }];
    const vms = await Promise.all(
      roots.map((root, index) =>
        GuestVm.create(fixture.stack, `next-${index}`, { image: { backup: 'stopped' }, root }),
      ),
    );
    for (const each of vms) await expect.poll(async () => (await each.status()).placement).toBeDefined();
    await fixture.kubectl('delete', 'computenodebackup', 'stopped', '--wait=false');
    await expect.poll(() => statusOf('stopped')).toMatchObject({ phase: 'Terminating', reason: 'InUse' });
    for (const each of vms) {
      await each.waitForBoot();
      expect(await each.run(CHECKSUM, 120)).toBe(checksum);
      expect(await each.run('cat /data/clean-shutdowns')).toContain(bootId);
    }
    await fixture.kubectl('delete', 'computenodebackups', '--all');
    for (const name of ['stopped', 'running']) await waitForObjects(name, []);
  });

  test('no write of the controller or an agent was forbidden', () => expectNoForbiddenWrites(fixture.stack));
});
