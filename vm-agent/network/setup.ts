/** The privileged part of Bridge mode. It runs in an init container, as root with NET_ADMIN. */
import { VM_USER } from '../../core/compute-node/pod/layout.ts';
import type { VmDefinition } from '../../core/compute-node/protocol.ts';
import { forwardingRules } from './forwarding-rules.ts';
import { readPodInterface } from './pod-interface.ts';
import { runProgram } from './run-program.ts';
import { DHCP_PEER_ADDRESS, DHCP_SERVER_ADDRESS, TAP_DEVICE } from './tap.ts';

/** Creates the TAP device and connects it to the pod's interface. It may run again, even while the guest runs. */
export async function setUpNetwork(network: VmDefinition['network']): Promise<void> {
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
