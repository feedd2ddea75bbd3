/**
 * The cards on attached networks: the first in Attached mode, and the extra ones. Each joins a TAP device to a further
 * interface of the pod.
 *
 * No device of the pod has the guest's MAC address. Switches therefore learn it only from the frames of a running guest,
 * and never from the other pod of a migration.
 */
import { attachedInterface } from '../../../core/compute-node/pod-network.ts';
import type { AttachedCard, VmDefinition } from '../../../core/compute-node/protocol.ts';
import { replaceTableOf } from './nftables.ts';
import { runProgram } from './run-program.ts';
import { tapDevice } from './tap.ts';

/** The output of `ip -json -details link`. */
interface IpLink {
  ifname: string;
  link_type: string;
  mtu: number;
  linkinfo?: { info_kind?: string; info_data?: { mode?: string } };
}

export const listAttachedCards = (network: VmDefinition['network']): AttachedCard[] => [
  ...(network.mode === 'Attached' ? [{ ...network, slot: 0 }] : []),
  ...(network.extra ?? []),
];

export const fieldOfCard = ({ slot, attachment }: AttachedCard): string =>
  slot === 0 ? 'spec.network.attachment' : `spec.network.extra (${attachment})`;

/** Returns the MTU of the network. @throws Error if the pod has no interface that can carry the guest's frames. */
export async function readAttachedMtu(card: AttachedCard): Promise<number> {
  const [field, name] = [fieldOfCard(card), attachedInterface(card.slot)];
  const links: IpLink[] = JSON.parse(await runProgram('ip', ['-json', '-details', 'link', 'show']));
  const link = links.find(({ ifname }) => ifname === name);
  if (!link) throw new Error(`${field}: the pod has no interface ${name}. Check that the node runs Multus`);
  if (link.link_type !== 'ether') throw new Error(`${field}: the network is not Ethernet`);
  const { info_kind: kind, info_data: options } = link.linkinfo ?? {};
  if (kind === 'ipvlan' || (kind === 'macvlan' && options?.mode !== 'passthru'))
    throw new Error(`${field}: ${kind} does not deliver frames for the guest's MAC address. Use the bridge plugin`);
  return link.mtu;
}

/** The guest gets all frames, so an address or route that the CNI plugin added would only misdirect the agent. */
export async function releaseAttachedInterface({ slot }: AttachedCard): Promise<void> {
  const name = attachedInterface(slot);
  await runProgram('ip', ['address', 'flush', 'dev', name]);
  await runProgram('ip', ['route', 'flush', 'dev', name]);
  await runProgram('ip', ['link', 'set', 'dev', name, 'promisc', 'on', 'up']);
}

/** VRRP and CARP, and HSRP. */
const VIRTUAL_ROUTER = /^00:00:(5e:00:0[12]|0c:07:ac|0c:9f:f)/;

/**
 * A waiting target receives the broadcasts of the guest that still runs on the source. They would stay queued, and the
 * guest would take them for those of another host with its address. Frames from a virtual router's address do come in,
 * because a standby router hears the active one from the address that they share.
 */
export const attachedRules = ({ slot, mac, allowedMACs = [] }: AttachedCard): string =>
  replaceTableOf(slot, [
    `chain inbound {
      type filter hook ingress device ${attachedInterface(slot)} priority 0; policy drop;
      ${[mac, ...allowedMACs.filter((each) => !VIRTUAL_ROUTER.test(each))].map((source) => `ether saddr ${source} drop`).join('\n')}
      fwd to ${tapDevice(slot)}
    }`,
    `chain outbound {
      type filter hook ingress device ${tapDevice(slot)} priority 0; policy drop;
      ${[mac, ...allowedMACs].map((source) => `ether saddr ${source} fwd to ${attachedInterface(slot)}`).join('\n')}
    }`,
  ]);
