/** The privileged part of Bridge mode. It runs in an init container, as root with NET_ADMIN. */
import { open, stat } from 'node:fs/promises';
import type { VmDefinition } from '../../core/compute-node/protocol.ts';
import { forwardingRules } from './forwarding-rules.ts';
import { readPodInterface } from './pod-interface.ts';
import { runProgram } from './run-program.ts';
import { DHCP_PEER_ADDRESS, DHCP_SERVER_ADDRESS, TAP_DEVICE, writeTapSettings } from './tap.ts';

/** The user and group ID of qemu. */
const VM_USER = 1000;
const VHOST_NET = '/dev/vhost-net';

/** Creates the TAP device and connects it to the pod's interface. It may run again, even while the guest runs. */
export async function setUpNetwork(network: VmDefinition['network'], runDirectory: string): Promise<void> {
  if (network.mode !== 'Bridge') return;
  const pod = await readPodInterface();
  const rules = forwardingRules(pod, network.mac);
  try {
    await createTap(pod.addresses.mtu);
    await runProgram('nft', [rules]);
  } catch (error) {
    const requirement = 'Bridge needs /dev/net/tun and the nftables netdev family on the node';
    throw new Error(`spec.network.mode: ${requirement}: ${(error as Error).message}`, { cause: error });
  }
  await writeTapSettings(runDirectory, { addresses: pod.addresses, hasVhostNet: await canQemuOpen(VHOST_NET) });
}

async function createTap(mtu: number): Promise<void> {
  const ip = (...args: string[]): Promise<string> => runProgram('ip', args);
  const links: { ifname: string }[] = JSON.parse(await ip('-json', 'link', 'show'));
  if (!links.some(({ ifname }) => ifname === TAP_DEVICE)) {
    await ip('tuntap', 'add', 'dev', TAP_DEVICE, 'mode', 'tap', 'user', String(VM_USER), 'vnet_hdr');
  }
  await ip('address', 'replace', DHCP_SERVER_ADDRESS, 'peer', DHCP_PEER_ADDRESS, 'scope', 'link', 'dev', TAP_DEVICE);
  await ip('link', 'set', 'dev', TAP_DEVICE, 'mtu', String(mtu), 'up');
}

/** Opening the device tests the driver and the device cgroup. The mode decides for qemu, which is another user. */
async function canQemuOpen(device: string): Promise<boolean> {
  try {
    await (await open(device, 'r+')).close();
  } catch {
    return false;
  }
  const { mode, gid } = await stat(device);
  const readWrite = gid === VM_USER ? 0o060 : 0o006;
  return (mode & readWrite) === readWrite;
}
