/** A Debian guest with GPT, GRUB and its own cloud-init and dhclient, as a ComputeNode on a real node. */
import { beforeAll, expect, test } from 'vitest';
import { GuestVm } from '../../tools/devstack/vm/guest-vm.ts';
import { VM_PREREQUISITES } from '../../tools/devstack/vm/operator.ts';
import { eventually } from '../support/eventually.ts';
import { describeWith } from '../support/prerequisites.ts';
import { DEBIAN_GUEST_PREREQUISITES } from './cloud-init/debian-guest.ts';
import { debianSpec, expectCloudInitToSucceed, publishDebian, runOverSsh } from './cloud-init/login.ts';
import { findDisk } from './vm/disk-scenarios.ts';
import { useVmFixture } from './vm/fixture.ts';

const PREREQUISITES = [...VM_PREREQUISITES, ...DEBIAN_GUEST_PREREQUISITES];
const USER_DATA = '#cloud-config\nruncmd:\n  - echo ran >>/var/user-data-runs\n';
/** An efivarfs file: the attributes of a non-volatile variable, then its value. */
const VARIABLE = '/sys/firmware/efi/efivars/Test-6f1d2c4e-8a3b-4c5d-9e7f-0a1b2c3d4e5f';
const WRITE_VARIABLE = `printf '\\7\\0\\0\\0kept' | sudo dd of=${VARIABLE} status=none`;
const READ_VARIABLE = `cat ${VARIABLE} | tail --bytes=4`;

describeWith(PREREQUISITES, 'a Debian guest with cloud-init', () => {
  const fixture = useVmFixture();

  beforeAll(async () => {
    await publishDebian(fixture.stack);
    await fixture.kubectl('create', 'secret', 'generic', 'debian', `--from-literal=userdata=${USER_DATA}`);
  });

  async function ssh(vm: GuestVm, command: string): Promise<string> {
    const { address, phase, message } = await vm.status();
    if (address === undefined) throw new Error(`no address in phase ${phase}: ${message}`);
    return runOverSsh(fixture.stack, vm.name, address, command);
  }

  async function bootDebian(name: string, spec: object = {}): Promise<GuestVm> {
    const vm = await GuestVm.create(fixture.stack, name, {
      ...debianSpec(fixture.stack),
      userDataSecretRef: { name: 'debian' },
      ...spec,
    });
    await vm.waitForPhase('Running');
    await expectCloudInitToSucceed((command) => ssh(vm, command));
    return vm;
  }

  /** The image has 1 GiB. */
  async function expectGrownRoot(vm: GuestVm): Promise<void> {
    expect(Number(await ssh(vm, 'df --block-size=1M --output=size / | tail -n 1'))).toBeGreaterThan(2700);
  }

  // Each boot takes minutes without KVM, so two tests share this one.
  let booting: Promise<GuestVm> | undefined;
  const defaultVm = () => (booting ??= bootDebian('dynamic', { root: { sizeGiB: 3 } }));

  test('boots with BIOS and DHCP by default, grows its file system, and takes its settings from the drive', async () => {
    const vm = await defaultVm();
    const { firmware, uuid, address } = await vm.status();
    expect(firmware).toBe('BIOS');
    expect(await ssh(vm, 'ls /sys/firmware')).not.toContain('efi');
    await expectGrownRoot(vm);
    expect((await fixture.holdfast('vm', 'console', vm.name, '--log')).match(/GRUB is/g)).toHaveLength(1);
    expect(await ssh(vm, 'hostname; cat /var/lib/cloud/data/instance-id /var/user-data-runs')).toBe(
      `dynamic\n${uuid}\nran`,
    );
    expect(await ssh(vm, 'hostname --all-ip-addresses')).toBe(address);
    const { clusterIP } = (await fixture.get('service/kubernetes')).spec;
    expect(await ssh(vm, 'getent ahostsv4 kubernetes')).toContain(clusterIP);
  });

  const cases = {
    'follows its pod to another address with DHCP, and stays the same instance': async () => {
      const vm = await defaultVm();
      const before = await vm.status();
      await fixture.kubectl('delete', `pod/${before.podName}`, '--wait=false');
      const after = await eventually('the VM runs at another address', () => vm.status(), {
        until: ({ phase, address }) => phase === 'Running' && address !== before.address,
      });
      await expectCloudInitToSucceed((command) => ssh(vm, command));
      expect(after.configDriveSha256).toBe(before.configDriveSha256);
      expect(await ssh(vm, 'hostname --all-ip-addresses')).toBe(after.address);
      expect(await ssh(vm, 'hostname; cat /var/user-data-runs')).toBe('dynamic\nran');
      const { clusterIP } = (await fixture.get('service/kubernetes')).spec;
      expect(await ssh(vm, 'getent ahostsv4 kubernetes')).toContain(clusterIP);
    },

    'boots with UEFI, grows its file system, and keeps a variable through a crash and in a new VM': async () => {
      const spec = { firmware: 'UEFI', root: { sizeGiB: 3 }, onCrash: 'Stop', deletionPolicy: 'Retain' };
      const vm = await bootDebian('uefi', spec);
      expect((await vm.status()).firmware).toBe('UEFI');
      expect(await fixture.holdfast('vm', 'console', 'uefi', '--log')).toContain('BdsDxe: starting');
      await expectGrownRoot(vm);
      await ssh(vm, `${WRITE_VARIABLE} && sync`);
      process.kill((await vm.qemu()).pid, 'SIGKILL');
      const { placement } = await vm.waitForPhase('Stopped');
      await vm.delete();

      const disk = await findDisk(fixture, placement!.instanceId);
      const next = await bootDebian('uefi-next', { image: undefined, root: { disk } });
      expect((await next.status()).firmware).toBe('UEFI');
      expect(await ssh(next, READ_VARIABLE)).toBe('kept');
      await next.delete();
    },

    'takes a static address and its host name from the drive': async () => {
      const vm = await bootDebian('static', { hostname: 'db-1', network: { addressing: 'Static' } });
      const { address } = await vm.status();
      expect(await ssh(vm, 'hostname')).toBe('db-1');
      expect(await ssh(vm, 'cat /etc/network/interfaces.d/*')).toContain(`address ${address}/`);
      expect(await ssh(vm, 'ip route')).toContain('default via');
      expect(await ssh(vm, 'ls /var/lib/dhcp')).toBe('');
      await vm.delete();
    },

    'fails if GRUB has too little memory for the kernel under UEFI': async () => {
      const spec = { ...debianSpec(fixture.stack), firmware: 'UEFI', resources: { vcpus: 1, memoryMiB: 128 } };
      const vm = await GuestVm.create(fixture.stack, 'small', { ...spec, terminationGracePeriodSeconds: 0 });
      const status = await eventually('the VM fails', () => vm.waitForPhase('Failed'));
      expect(status).toMatchObject({
        reason: 'MemoryTooSmall',
        message: expect.stringContaining('spec.resources.memoryMiB'),
      });
      await vm.delete();
    },
  };
  for (const [name, check] of Object.entries(cases)) test(name, check);
});
