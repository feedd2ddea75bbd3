/** Backups of a real guest, and VMs that start from them. The tests depend on their order. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { backupPodName } from '../../../core/compute-node/backup/names.ts';
import { POWER_STATUS_ANNOTATION, VM_CONTAINER } from '../../../core/compute-node/names.ts';
import { BACKUP_LABEL } from '../../../core/restic/names.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { findContainerProcess } from '../../../tools/devstack/real-nodes/processes.ts';
import { GuestVm } from '../../../tools/devstack/vm/guest-vm.ts';
import { GuestWriter } from '../../../tools/devstack/vm/guest-writer.ts';
import { eventually } from '../../support/eventually.ts';
import { bootVm, ERASE_AT_ONCE, NODE, type VmFixture } from './fixture.ts';
import { createBackup, expectBackupToEnd, readBackup } from './transfers.ts';

const CHECKSUM = 'sha256sum /data/random';

export function testBackups(fixture: VmFixture): void {
  let vm: GuestVm;
  let checksum: string;

  const statusOf = (name: string) => readBackup(fixture.stack, name);
  const waitForObjects = (name: string, kinds: string[]) =>
    expect
      .poll(async () => (await fixture.get('pods,pvc', `--selector=${BACKUP_LABEL}=${name}`)).items)
      .toMatchObject(kinds.map((kind) => ({ kind })));

  test('a VM from the backup of a running guest has every write that was acknowledged before', async () => {
    vm = await bootVm(fixture, 'db');
    checksum = await vm.run(`dd if=/dev/urandom of=/data/random bs=1M count=48 conv=fsync 2>/dev/null && ${CHECKSUM}`);
    const bootId = await vm.bootId();
    const restored = await GuestVm.create(fixture.stack, 'copy', {
      image: { backup: 'running' },
      root: { sizeGiB: 2 },
    });
    await expect.poll(() => restored.status()).toMatchObject({ phase: 'Pending', reason: 'BackupNotFound' });

    await using writer = await GuestWriter.start(() => vm.endpoint());
    await writer.waitForWrites(20);
    const before = writer.acknowledged;
    await createBackup(fixture.stack, vm, 'running');
    const { source, ...status } = await expectBackupToEnd(fixture.stack, 'running', 'Completed');
    expect(status).toMatchObject({ sizeGiB: 1, firmware: 'BIOS', cluster: 'local' });
    await writer.waitForWrites();
    await writer.stop();
    expect([(await writer.verify()).lost, await vm.bootId()]).toEqual([[], bootId]);

    await restored.waitForBoot();
    expect(await writer.verify(() => restored.endpoint(), before)).toEqual({ acknowledged: before, lost: [] });
    expect(await restored.run(CHECKSUM)).toBe(checksum);
    expect(await restored.run('cat /sys/block/vda/size')).toContain(String(2 ** 31 / 512));
    const { uuid, mac, bootCount } = await restored.status();
    expect([uuid === source?.uuid, mac === source?.mac, bootCount]).toEqual([false, false, 1]);
    await waitForObjects('running', ['PersistentVolumeClaim']);
    await restored.delete();
  });

  test('the VM returns to that backup in place, and then to the disk that it had', async () => {
    const rebootWith = async (...args: string[]) => {
      const bootId = await vm.bootId();
      await fixture.holdfast('vm', ...args);
      await vm.waitForBoot(bootId);
      return vm.run(`cat /data/later 2>/dev/null; ${CHECKSUM}`);
    };
    await vm.run('echo later >/data/later && sync');
    expect(await rebootWith('restore', 'running', '--in-place')).toBe(checksum);
    expect(await rebootWith('undo-restore', 'db')).toBe(`later\n${checksum}`);
  });

  test('an excluded data disk keeps its latest data through a restore in place and its undo', async () => {
    const own = await bootVm(fixture, 'files', {
      dataDisks: [{ name: 'cache', sizeGiB: 1, excludeFromBackups: true }],
      ...ERASE_AT_ONCE,
    });
    const write = (text: string) =>
      own.run(`for to in /data/text /dev/vdc; do echo ${text} | dd of=$to conv=fsync; done; sync`);
    const rebootWith = async (...args: string[]) => {
      const bootId = await own.bootId();
      await fixture.holdfast('vm', ...args);
      await own.waitForBoot(bootId);
      return own.run('echo $(cat /data/text) $(head -n 1 /dev/vdc)');
    };
    await write('first');
    await createBackup(fixture.stack, own, 'files');
    await expectBackupToEnd(fixture.stack, 'files', 'Completed');
    await write('second');
    expect(await rebootWith('restore', 'files', '--in-place')).toBe('first second');
    await write('third');
    expect(await rebootWith('undo-restore', 'files')).toBe('second third');
    await fixture.kubectl('delete', 'computenodebackup', 'files');
    await own.delete();
  });

  test('a receiver that hangs does not stall the guest', async () => {
    await using writer = await GuestWriter.start(() => vm.endpoint());
    await createBackup(fixture.stack, vm, 'hung');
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
    expect((await expectBackupToEnd(fixture.stack, 'hung', 'Failed')).reason).toBe('CopyStalled');
    await writer.waitForWrites();
    expect((await writer.verify()).lost).toEqual([]);
    await waitForObjects('hung', []);
  });

  test('a receiver that fills up does not stall the guest', async () => {
    const { bootCount } = await vm.status();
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
    await createBackup(fixture.stack, vm, 'full', { storageClassName: 'small' });
    expect((await expectBackupToEnd(fixture.stack, 'full', 'Failed')).reason).toBe('TargetFull');
    await writer.waitForWrites();
    expect((await writer.verify()).lost).toEqual([]);
    await waitForObjects('full', []);
    expect(await vm.status()).toMatchObject({ phase: 'Running', bootCount });
  });

  test('the backup of a stopped VM outlives it, and is deleted only after two VMs are restored from it', async () => {
    const bootId = await vm.bootId();
    await vm.patchSpec({ powerState: 'Stopped' });
    await vm.waitForPhase('Stopped');
    await createBackup(fixture.stack, vm, 'stopped');
    await expectBackupToEnd(fixture.stack, 'stopped', 'Completed');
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
      expect(await each.run(CHECKSUM)).toBe(checksum);
      expect(await each.run('cat /data/clean-shutdowns')).toContain(bootId);
    }
    await fixture.kubectl('delete', 'computenodebackups', '--all');
    for (const name of ['stopped', 'running']) await waitForObjects(name, []);
  });
}
