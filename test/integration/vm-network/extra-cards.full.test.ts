import { expect, it } from 'vitest';
import { queryNetwork } from '../../../apps/vm-agent/health/queries.ts';
import { QmpClient } from '../../../apps/vm-agent/qemu/qmp.ts';
import type { VmDefinition } from '../../../core/compute-node/protocol.ts';
import type { Namespaces } from '../../../tools/devstack/real-nodes/namespaces.ts';
import { GUEST_PORTS } from '../../../tools/devstack/vm/guest.ts';
import { eventually } from '../../support/eventually.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { BRIDGE } from './cni-plugins.ts';
import { attach, LAN, LAN_PREREQUISITE, LAN_SETUP } from './lan.ts';
import { monitorOf, movable, waitForStatus } from './monitor.ts';
import { createPod, openNamespaces, TEST_POD_PREREQUISITES, type TestPod } from './test-pod.ts';

type Network = Partial<VmDefinition['network']>;

const [ALLOWED_MAC, OTHER_MAC] = ['00:00:5e:00:01:07', '00:00:5e:00:01:08'];
/** It gets its address, and a default route, from `LAN`. */
const DHCP_CARD = { slot: 1, attachment: 'lan', mac: '06:00:00:00:00:01' };
const STATIC_CARD = {
  slot: 3,
  attachment: 'storage',
  mac: '06:00:00:00:00:03',
  address: '10.51.0.9/24',
  allowedMACs: [ALLOWED_MAC],
};
const STORAGE = { server: '10.51.0.1', mtu: 1300 };

/** Each network has a host of its own, so that none answers for the other. */
async function openNetworks(): Promise<[lan: Namespaces, storage: Namespaces]> {
  const [lan, storage] = [await openNamespaces(), await openNamespaces()];
  await lan.shell(LAN_SETUP);
  await storage.shell(`ip link add ${LAN.bridge} address 02:00:00:00:51:01 mtu ${STORAGE.mtu} up type bridge
    ip address add ${STORAGE.server}/24 dev ${LAN.bridge}`);
  return [lan, storage];
}

async function createPodOn([lan, storage]: [Namespaces, Namespaces], network: Network): Promise<TestPod> {
  const pod = await createPod(BRIDGE, { ...network, extra: [DHCP_CARD, STATIC_CARD] });
  await attach(lan, pod.sandbox, {}, DHCP_CARD.slot);
  await attach(storage, pod.sandbox, { mtu: STORAGE.mtu }, STATIC_CARD.slot);
  return pod;
}

/** The test guest configures only its first card. The default route of the second replaces that card's. */
const CONFIGURE = `
  ip link set eth1 up; udhcpc -q -i eth1 -s /etc/dhcp-event >/dev/null 2>&1
  ip route replace default via ${LAN.server} dev eth1
  ip link set eth2 up; ip address add ${STATIC_CARD.address} dev eth2`;

const answersArp = async (pod: TestPod, card: string, address: string): Promise<boolean> =>
  (await pod.inGuest(`arping -f -w 3 -I ${card} ${address}; true`)).includes('reply from');

describeWith([...TEST_POD_PREREQUISITES, LAN_PREREQUISITE], 'extra cards', () => {
  it("reach their own networks, from allowed MAC addresses, and leave the pod's clients to the first card", async () => {
    const pod = await createPodOn(await openNetworks(), { mode: 'Nat' });
    await pod.boot(movable(pod));
    // The other cards are still down.
    expect(await queryNetwork(new QmpClient(monitorOf(pod)))).toBe('up');
    await pod.runInitContainer();
    await pod.inGuest(CONFIGURE);
    // This reply goes to the node, which no subnet of the guest has.
    expect(await pod.inGuest('ip route')).toContain(`default via ${LAN.server} dev eth1`);
    expect(await pod.inGuest('ip address show eth1')).toContain(`inet ${LAN.guest}/24`);
    expect(await pod.inGuest('cat /sys/class/net/eth2/mtu; readlink -f /sys/class/net/eth2')).toMatch(
      /^1300\n.*:1b\.0/,
    );
    expect(await answersArp(pod, 'eth1', LAN.server)).toBe(true);
    expect(await answersArp(pod, 'eth2', STORAGE.server)).toBe(true);
    expect(await answersArp(pod, 'eth1', STORAGE.server)).toBe(false);
    expect(await answersArp(pod, 'eth2', LAN.server)).toBe(false);
    // Windows asks for the DHCP server in this way.
    expect(await answersArp(pod, 'eth0', '169.254.67.1')).toBe(true);
    for (const mac of [OTHER_MAC, ALLOWED_MAC]) {
      await pod.inGuest(`ip link set eth2 down; ip link set eth2 address ${mac} up`);
      expect(await answersArp(pod, 'eth2', STORAGE.server), mac).toBe(mac === ALLOWED_MAC);
    }
  });

  it.each(['Virtio', 'E1000'] as const)(
    'of %s attract traffic only once the target of a live move runs',
    async (model) => {
      const networks = await openNetworks();
      const network = { mode: 'Nat', model } as const;
      const [source, target] = [await createPodOn(networks, network), await createPodOn(networks, network)];
      await source.boot(movable(source));
      const [from, to] = [new QmpClient(monitorOf(source)), new QmpClient(monitorOf(target))];
      expect(await queryNetwork(from)).toBe('up');
      await source.inGuest(CONFIGURE);
      const [lan, storage] = networks;
      const echo = (host: Namespaces, address: string): Promise<string> =>
        host.shell(`echo hello | busybox nc ${address} ${GUEST_PORTS.echo}`);
      const echoOnBoth = async (): Promise<string[]> =>
        (await Promise.all([echo(lan, LAN.guest), echo(storage, '10.51.0.9')])).map((reply) => reply.trim());
      const portOf = (host: Namespaces, mac: string): Promise<string> =>
        host.shell(`bridge fdb show br ${LAN.bridge} | grep ${mac}`);
      const readPorts = (): Promise<string[]> =>
        Promise.all([portOf(lan, DHCP_CARD.mac), portOf(storage, STATIC_CARD.mac)]);
      expect(await echoOnBoth()).toEqual(['hello', 'hello']);
      const sourcePorts = await readPorts();

      const uri = `unix:${target.directory}/migration.sock`;
      await target.launch([...movable(target), '-S', '-incoming', uri]);
      await waitForStatus(to, 'inmigrate');
      await from.execute('migrate', { uri });
      await waitForStatus(to, 'paused');
      expect(await readPorts()).toEqual(sourcePorts);

      await to.execute('cont');
      await to.execute('announce-self', { initial: 50, max: 550, rounds: 5, step: 100 });
      await eventually('both bridges have learned the new ports', readPorts, {
        until: (ports) => ports.every((port, index) => port !== sourcePorts[index]),
      });
      expect(await echoOnBoth()).toEqual(['hello', 'hello']);
    },
  );

  it('name the card whose interface the pod lacks', async () => {
    const pod = await createPod(BRIDGE, { mode: 'User', extra: [STATIC_CARD] });
    await expect(pod.runInitContainer()).rejects.toThrow(
      'spec.network.extra (storage): the pod has no interface attached3',
    );
  });
});
