/** Debian's own cloud-init configures static addresses and further cards. A CNI plugin of ours stands in for Multus. */
import { beforeAll, expect, test } from 'vitest';
import { GuestVm } from '../../../tools/devstack/vm/guest-vm.ts';
import { VM_PREREQUISITES } from '../../../tools/devstack/vm/operator.ts';
import { LAN, LAN_PREREQUISITE } from '../../integration/vm-network/lan.ts';
import { eventually } from '../../support/eventually.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { DEBIAN_GUEST_PREREQUISITES } from '../cloud-init/debian-guest.ts';
import { debianSpec, expectCloudInitToSucceed, publishDebian, runOverSsh } from '../cloud-init/login.ts';
import { expectNoForbiddenWrites, useVmFixture } from './fixture.ts';
import { STORAGE, setUpLan } from './network-lan.ts';

const NODES = 2;
const ON_LAN = '10.50.0.9';
const ON_STORAGE = '10.51.0.9';
const BOOT_ID = 'cat /proc/sys/kernel/random/boot_id';

describeWith([...VM_PREREQUISITES, ...DEBIAN_GUEST_PREREQUISITES, LAN_PREREQUISITE], 'a Debian guest', () => {
  const fixture = useVmFixture({ realNodes: NODES });
  const ssh = (vm: GuestVm, address: string, command: string) => runOverSsh(fixture.stack, vm.name, address, command);
  const create = (name: string, network: object) =>
    GuestVm.create(fixture.stack, name, { ...debianSpec(fixture.stack), network });

  beforeAll(() => Promise.all([publishDebian(fixture.stack), setUpLan(fixture, NODES)]));

  async function expectToAnswerAroundMigration(vm: GuestVm, listAddresses: () => Promise<string[]>) {
    const readBootIds = async () => Promise.all((await listAddresses()).map((address) => ssh(vm, address, BOOT_ID)));
    const before = await readBootIds();
    expect(new Set(before).size).toBe(1);
    const { placement } = await vm.status();
    expect(await vm.waitForMigration(await vm.migrate(fixture.temporal))).toMatchObject({ mode: 'Live' });
    expect((await vm.status()).placement?.node).not.toBe(placement?.node);
    expect(await readBootIds()).toEqual(before);
  }

  test('has a static address on each of two attached networks, before and after a live migration', async () => {
    const vm = await create('db', {
      mode: 'Attached',
      attachment: 'lan',
      address: `${ON_LAN}/24`,
      gateway: LAN.server,
      nameservers: [LAN.server],
      extra: [{ attachment: 'storage', address: `${ON_STORAGE}/24` }],
    });
    await vm.waitForPhase('Running');
    await expectCloudInitToSucceed((command) => ssh(vm, ON_LAN, command));
    const settings = await ssh(vm, ON_LAN, 'ip route; ip link; cat /etc/network/interfaces.d/*');
    for (const text of [
      `default via ${LAN.server}`,
      `mtu ${LAN.mtu}`,
      `mtu ${STORAGE.mtu}`,
      `nameservers ${LAN.server}`,
    ])
      expect(settings).toContain(text);

    const rival = await create('rival', {
      mode: 'Nat',
      extra: [{ attachment: 'storage', address: `${ON_STORAGE}/24` }],
    });
    const refused = await eventually('the rival is refused', () => rival.status(), {
      until: ({ message }) => message?.includes(ON_STORAGE) === true,
    });
    expect(refused).toMatchObject({ message: expect.stringContaining('db'), bootCount: 0 });
    await rival.delete();

    await expectToAnswerAroundMigration(vm, async () => [ON_LAN, ON_STORAGE]);
    await vm.delete();
  });

  test("has a static address beside its pod's, before and after a live migration", async () => {
    const vm = await create('web', { mode: 'Nat', extra: [{ attachment: 'lan', address: `${ON_LAN}/24` }] });
    await vm.waitForPhase('Running');
    await expectCloudInitToSucceed((command) => ssh(vm, ON_LAN, command));
    await expectToAnswerAroundMigration(vm, async () => [ON_LAN, (await vm.endpoint()).host]);
    expectNoForbiddenWrites(fixture.stack);
  });
});
