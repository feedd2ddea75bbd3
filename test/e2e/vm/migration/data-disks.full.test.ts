/** A VM whose data disk is on a ReadWriteMany claim, on two real nodes. The tests depend on their order. */
import { chmodSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { GuestVm } from '../../../../tools/devstack/vm/guest-vm.ts';
import { VM_PREREQUISITES } from '../../../../tools/devstack/vm/operator.ts';
import { describeWith } from '../../../support/prerequisites.ts';
import { waitForCondition } from '../disk-scenarios.ts';
import { useVmFixture } from '../fixture.ts';
import { Hold } from './holds.ts';
import { MOVES, MOVES_AND_BOOTS, STAYS } from './matrix.ts';
import { Move } from './move.ts';

const DEVICE = '/dev/vdc';
/** Record N goes to block N of the data disk. The guest's memory has the last one that is on the disk. */
const START_WRITER = `
  rm -f /run/stop
  (i=0; while [ ! -e /run/stop ]; do
    i=$((i+1))
    printf '%4095s\\n' $i | dd of=${DEVICE} bs=4096 seek=$((i-1)) iflag=fullblock oflag=direct conv=fsync || exit
    echo $i >/run/next && mv /run/next /run/written
    usleep 100000
  done >/dev/null 2>&1 &) >/dev/null 2>&1`;
const COUNT_INTACT = `dd if=${DEVICE} iflag=direct bs=1M count=32 2>/dev/null | tr -d '\\0' | awk '$1 != NR { exit } { n = NR } END { print n }'`;

describeWith(VM_PREREQUISITES, 'a VM with a shared data disk', () => {
  const fixture = useVmFixture({ realNodes: 2 });
  let vm: GuestVm;
  let directory: string;

  const readWritten = async (): Promise<number> => Number(await vm.run('cat /run/written'));

  async function expectGuestToWrite(): Promise<void> {
    const before = await readWritten();
    await expect.poll(readWritten).toBeGreaterThan(before);
    expect(Number(await vm.run(COUNT_INTACT))).toBeGreaterThan(before);
  }

  // The nodes share the host's file system, so one directory can stand for network storage.
  beforeAll(async () => {
    directory = join(fixture.stack.dir, 'shared-volume');
    mkdirSync(directory);
    chmodSync(directory, 0o777);
    const storageClass = { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass', metadata: { name: 'shared' } };
    await fixture.apply({ ...storageClass, provisioner: 'kubernetes.io/no-provisioner', allowVolumeExpansion: true });
    const shared = { storageClassName: 'shared', accessModes: ['ReadWriteMany'] };
    const nodeSelectorTerms = [{ matchExpressions: [{ key: 'kubernetes.io/os', operator: 'Exists' }] }];
    const nodeAffinity = { required: { nodeSelectorTerms } };
    const volume = { ...shared, capacity: { storage: '128Mi' }, hostPath: { path: directory }, nodeAffinity };
    const claim = { ...shared, resources: { requests: { storage: '128Mi' } } };
    await fixture.apply({ apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name: 'shared' }, spec: volume });
    await fixture.apply({
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name: 'db-data' },
      spec: claim,
    });
    vm = await GuestVm.create(fixture.stack, 'db', {
      dataDisks: [{ name: 'data', claimName: 'db-data' }],
      network: { mode: 'Nat' },
      migration: { onCordon: 'LiveOrRestart' },
    });
    await vm.waitForBoot();
    await vm.run(START_WRITER);
  });

  test('moves live by holdfast vm migrate, and the disk is not copied', async () => {
    const move = await Move.prepare(fixture, vm);
    await fixture.holdfast('vm', 'migrate', 'db');
    expect(await move.expectOutcome(MOVES)).toMatchObject({ mode: 'Live' });
    await expectGuestToWrite();
    expect((await fixture.get('pvc')).items).toHaveLength(1);
    expect(readdirSync(directory)).toEqual(['disk.img']);
    await expect(fixture.kubectl('delete', 'pvc', 'db-data', '--dry-run=server')).rejects.toThrow('the disk of a VM');
  });

  test('resumes on the source if the target dies after the yield', async () => {
    const move = await Move.prepare(fixture, vm);
    const hold = await Hold.at(move, 'Yielded');
    await move.target.kill('qemu');
    await hold.release();
    await move.expectOutcome(STAYS);
    await expectGuestToWrite();
  });

  test('leaves a drained node live with the disk that it has, although the spec has renamed it', async () => {
    await vm.patchSpec({ dataDisks: [{ name: 'renamed', claimName: 'db-data' }] });
    await waitForCondition(vm, 'RestartRequired', 'SpecChanged');
    const move = await Move.prepare(fixture, vm);
    await move.drain();
    expect(await move.waitForEnd()).toMatchObject({ phase: 'Completed', cause: 'Cordon', mode: 'Live' });
    expect([await vm.waitForBoot(), await vm.run('cat /sys/block/vdc/serial')]).toEqual([move.bootId, 'data']);
    await expectGuestToWrite();
    await waitForCondition(vm, 'RestartRequired', 'SpecChanged');
    // The VM's own second pod is no other user of the claim.
    expect(await fixture.kubectl('get', 'events', '--field-selector=reason=ChangeBlocked')).not.toContain('in use');
  });

  test('sees the disk grow once its claim has', async () => {
    await fixture.kubectl('patch', 'pvc', 'db-data', '-p', '{"spec":{"resources":{"requests":{"storage":"216Mi"}}}}');
    expect((await waitForCondition(vm, 'DiskResizePending', 'WaitingForClaim')).message).toContain('db-data');
    const expanded = '{"status":{"capacity":{"storage":"216Mi"}}}';
    await fixture.kubectl('patch', 'pvc', 'db-data', '--subresource=status', '-p', expanded);
    await expect.poll(() => vm.run('cat /sys/block/vdc/size')).toBe(String(200 * 2048));
    await expectGuestToWrite();
  });

  test('moves with a reboot, which applies the new name, and keeps the data', async () => {
    const move = await Move.prepare(fixture, vm);
    const written = await readWritten();
    await fixture.holdfast('vm', 'migrate', 'db', '--restart');
    await move.expectOutcome(MOVES_AND_BOOTS);
    expect(await vm.run('cat /sys/block/vdc/serial')).toBe('renamed');
    expect(Number(await vm.run(COUNT_INTACT))).toBeGreaterThanOrEqual(written);
  });
});
