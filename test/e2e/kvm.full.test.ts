/** VMs under KVM, on two nodes with systemd and cgroup v2. Emulated nodes are slow, so the cases share one guest. */
import { beforeAll, expect, test } from 'vitest';
import { KVM_NODE_PREREQUISITES } from '../../devstack/kvm-nodes/prerequisites.ts';
import type { GuestVm } from '../../devstack/vm/guest-vm.ts';
import { VM_PREREQUISITES } from '../../devstack/vm/operator.ts';
import { describeWith } from '../support/prerequisites.ts';
import { bootVm, useVmFixture } from './vm/fixture.ts';
import { NAT } from './vm/transfers.ts';

const QEMU_PID = '$(pidof qemu-system-x86_64)';

describeWith([...VM_PREREQUISITES, ...KVM_NODE_PREREQUISITES], 'on two KVM nodes', () => {
  const fixture = useVmFixture({ kvmNodes: 2 });
  let vm: GuestVm;
  const currentNode = async () => fixture.stack.realCluster().kvmNode((await vm.status()).placement!.node);
  const cleanShutdowns = () => vm.run('cat /data/clean-shutdowns || true');

  async function expectAcceleration(): Promise<void> {
    const command = await (await currentNode()).run(`xargs -0 </proc/${QEMU_PID}/cmdline`);
    for (const argument of ['-accel kvm', '-cpu host', 'vhost=on']) expect(command).toContain(argument);
    expect(await vm.run('cat /sys/devices/system/clocksource/*/available_clocksource')).toContain('kvm-clock');
  }

  beforeAll(async () => {
    vm = await bootVm(fixture, 'db', NAT);
  });

  test('a guest boots with KVM and vhost-net, in a qemu without privileges', async () => {
    await expectAcceleration();
    const node = await currentNode();
    const status = await node.run(`cd /proc/${QEMU_PID} && cat status cgroup attr/current`);
    for (const line of [/^Uid:\t1000\t/m, /^CapEff:\t0+$/m, /^Seccomp:\t2$/m, /^0::\/kubepods\.slice/m, /\(enforce\)/])
      expect(status).toMatch(line);
  });

  test('a guest stops cleanly, and starts with vhost-net after systemd has reloaded its units', async () => {
    const bootId = await vm.waitForBoot();
    await vm.patchSpec({ powerState: 'Stopped' });
    await vm.waitForPhase('Stopped');
    await (await currentNode()).run('systemctl daemon-reload');
    await vm.patchSpec({ powerState: 'Running' });
    await vm.waitForBoot(bootId);
    expect(await cleanShutdowns()).toContain(bootId);
    await expectAcceleration();
  });
});
