/** The disks of real guests through resizes, deletions and restores. The tests of each suite depend on their order. */
import { describe, expect, test } from 'vitest';
import { GuestVm, NO_SETTINGS } from '../../../tools/devstack/vm/guest-vm.ts';
import { expectResize, expectRestore, expectReuse, waitForCondition } from './disk-scenarios.ts';
import { bootVm, ERASE_AT_ONCE, expectDataToSurvive, type VmFixture } from './fixture.ts';

export function testDisks(fixture: VmFixture): void {
  const createClaim = (name: string) =>
    fixture.apply({
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
    });

  test('a VM without settings boots in a claim, in Nat mode, and has its UUID as its serial number', async () => {
    const vm = await bootVm(fixture, 'plain', { ...NO_SETTINGS, ...ERASE_AT_ONCE });
    const { uuid, podName, rootStorage } = await vm.status();
    expect(rootStorage).toBe('PersistentVolumeClaim');
    expect((await fixture.get('pvc', podName!)).spec.resources.requests.storage).toBe('10Gi');
    expect(await vm.run('ip address')).toContain('192.0.2.15');
    expect(await vm.run('cat /sys/class/dmi/id/product_serial')).toBe(uuid);
    await vm.delete();
  });

  describe.each([
    ['local', { storage: 'NodeLocal' }],
    ['claim', { storage: 'PersistentVolumeClaim', sizeGiB: 1 }],
  ])('a %s root disk', (name, root) => {
    let vm: GuestVm;

    test('keeps its data through a resize of all three values', async () => {
      vm = await bootVm(fixture, name, { root });
      await expectResize(fixture, vm, 2);
    });

    test('keeps its data through a restore with another cluster UID', () => expectRestore(fixture, vm));

    test('is retained, and boots in a new VM, which does not delete it', async () => {
      const next = await expectReuse(fixture, vm, `${name}-next`);
      const { disk } = (await fixture.get('computenode', next.name)).spec.root;
      const second = await GuestVm.create(fixture.stack, `${name}-second`, { root: { disk } });
      const { reason, message } = await second.waitForPhase('Failed');
      expect([reason, message]).toEqual(['DiskInUse', expect.stringMatching(`spec.root.disk: .* ${next.name}$`)]);
      const records = await next.run('cat /data/records');
      await next.delete();
      await second.waitForBoot();
      expect(await second.run('cat /data/records')).toBe(records);
      await second.delete();
    });
  });

  test('a data disk has its serial number, moves to another VM, and outlives both', async () => {
    const device = '/dev/$(grep -lx logs /sys/block/*/serial | cut -d/ -f4)';
    const dataDisks = [{ name: 'logs', claimName: 'logs' }];
    const first = await bootVm(fixture, 'first');
    await first.patchSpec({ dataDisks });
    expect((await waitForCondition(first, 'ChangeBlocked', 'DiskNotFound')).message).toContain('spec.dataDisks[0]');
    await createClaim('logs');
    await waitForCondition(first, 'RestartRequired', 'SpecChanged');
    await expectDataToSurvive(first, () => fixture.holdfast('vm', 'restart', 'first'));
    await first.run(`echo written | dd of=${device} conv=fsync`);
    await expect(fixture.kubectl('delete', 'pvc', 'logs')).rejects.toThrow('the disk of a VM');

    await createClaim('empty');
    const second = await GuestVm.create(fixture.stack, 'second', { root: { claimName: 'empty' }, dataDisks });
    expect(await second.waitForPhase('Failed')).toMatchObject({ reason: 'DiskInUse' });
    await first.patchSpec({ dataDisks: null, powerState: 'Stopped' });
    await second.waitForBoot();
    expect(await second.run(`head -c 7 ${device}`)).toBe('written');
    await Promise.all([first.delete(), second.delete()]);
    expect(await fixture.kubectl('delete', 'pvc', 'logs', 'empty')).toMatch(/"logs" deleted.*"empty" deleted/s);
  });
}
