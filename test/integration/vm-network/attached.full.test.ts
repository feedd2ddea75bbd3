import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { QmpClient } from '../../../apps/vm-agent/qemu/qmp.ts';
import { AGENT_PORT, attachedInterface } from '../../../core/compute-node/pod-network.ts';
import type { NetworkModel } from '../../../crds/compute/machine.ts';
import type { Namespaces } from '../../../tools/devstack/real-nodes/namespaces.ts';
import { eventually } from '../../support/eventually.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { BRIDGE, POD_ADDRESS } from './cni-plugins.ts';
import { attach, EchoConnection, LAN, LAN_PREREQUISITE, LAN_SETUP } from './lan.ts';
import { monitorOf, movable, waitForStatus } from './monitor.ts';
import { createPod, GUEST_MAC, httpGet, SERVER_ADDRESS, TEST_POD_PREREQUISITES, type TestPod } from './test-pod.ts';

/** Without `lan`, the network is created on the pod's own node. */
async function createAttachedPod(config: object = {}, lan?: Namespaces, model?: NetworkModel): Promise<TestPod> {
  const pod = await createPod(BRIDGE, { mode: 'Attached', model });
  if (lan === undefined) await pod.node.shell(LAN_SETUP);
  await attach(lan ?? pod.node, pod.sandbox, config);
  return pod;
}

describeWith([...TEST_POD_PREREQUISITES, LAN_PREREQUISITE], 'Attached mode', () => {
  it("gives the guest the network's address and MTU, and leaves the pod network to the agent", async () => {
    const ipam = { type: 'static', addresses: [{ address: '10.50.0.99/24', gateway: LAN.server }] };
    const pod = await createAttachedPod({ ipam: { ...ipam, routes: [{ dst: `${SERVER_ADDRESS}/32` }] } });
    await pod.boot();
    await pod.runInitContainer();
    const link = await pod.inGuest('ip address show eth0', LAN.guest);
    expect(link).toContain(`inet ${LAN.guest}/24`);
    expect(link).toContain(`mtu ${LAN.mtu}`);
    expect(await pod.node.shell(`ip neighbor show ${LAN.guest}`)).toContain(GUEST_MAC);
    expect(await pod.sandbox.shell(`ip address show ${attachedInterface(0)}`)).not.toContain('inet');
    expect(await httpGet(pod.sandbox, 'http://files')).toBe('files');
    expect(await httpGet(pod.node, `${POD_ADDRESS}:${AGENT_PORT}`)).toBe('agent');
  });

  it.each(['Virtio', 'E1000'] as const)(
    'keeps a connection of %s through a live move, and attracts traffic only once the target runs',
    async (model) => {
      const source = await createAttachedPod({}, undefined, model);
      const lan = source.node;
      const target = await createAttachedPod({}, lan, model);
      const portOfGuest = (): Promise<string> => lan.shell(`bridge fdb show br ${LAN.bridge} | grep ${GUEST_MAC}`);
      await source.boot(movable(source));
      const connection = new EchoConnection(lan.enter);
      onTestFinished(() => connection.close());
      expect(await connection.echo('before')).toBe('before');
      const sourcePort = await portOfGuest();

      const uri = `unix:${join(target.directory, 'migration.sock')}`;
      await target.launch([...movable(target), '-S', '-incoming', uri]);
      const [from, to] = [new QmpClient(monitorOf(source)), new QmpClient(monitorOf(target))];
      await waitForStatus(to, 'inmigrate');
      expect(await connection.echo('while the target waits')).toBe('while the target waits');
      await from.execute('migrate', { uri });
      await waitForStatus(to, 'paused');
      expect(await portOfGuest()).toBe(sourcePort);

      await to.execute('cont');
      await eventually('the bridge has learned the new port', portOfGuest, { until: (port) => port !== sourcePort });
      expect(await connection.echo('after')).toBe('after');
    },
  );

  it('names the field if the pod has no second interface', async () => {
    const pod = await createPod(BRIDGE, { mode: 'Attached' });
    await expect(pod.runInitContainer()).rejects.toThrow('spec.network.attachment: the pod has no interface attached0');
  });

  it('refuses macvlan', async () => {
    const pod = await createAttachedPod({ type: 'macvlan', master: LAN.bridge });
    await expect(pod.runInitContainer()).rejects.toThrow('spec.network.attachment: macvlan does not deliver');
  });
});
