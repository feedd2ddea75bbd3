/** What the nftables rules of the network modes share. */
import { RESERVED_PORTS } from '../../../core/compute-node/pod-network.ts';
import type { Neighbor } from './pod-interface.ts';
import { DHCP_CLIENT_PORT, DHCP_PEER_ADDRESS, DHCP_SERVER_ADDRESS, DHCP_SERVER_PORT, TAP_DEVICE } from './tap.ts';

export const TABLE = 'netdev holdfast';

export const AGENT_PORTS = `${RESERVED_PORTS.first}-${RESERVED_PORTS.last}`;
/**
 * Precedes each match on a port, a TCP flag or an ICMP type. Only the first fragment of a packet has those, but many
 * kernels would read them from the payload of a later one.
 */
export const HAS_HEADER = 'ip frag-off & 0x1fff == 0';
/** By number, so that the rules do not depend on /etc/protocols. */
export const TCP_OR_UDP = `${HAS_HEADER} ip protocol { 6, 17 }`;

/** An nft script that replaces any earlier rules of one card in one transaction. */
export function replaceTableOf(slot: number, chains: string[]): string {
  const table = slot === 0 ? TABLE : `${TABLE}${slot}`;
  return `
  add table ${table}
  delete table ${table}
  table ${table} {
    ${chains.join('\n')}
  }
`;
}

/**
 * Delivers the guest's DHCP requests to the agent. A renewal comes from the guest's address and is sent to the gateway,
 * so the kernel would discard it as it is.
 */
export const DHCP_RULE: string = [
  `${HAS_HEADER} udp sport ${DHCP_CLIENT_PORT} udp dport ${DHCP_SERVER_PORT}`,
  `ip saddr set ${DHCP_PEER_ADDRESS} ip daddr set ${DHCP_SERVER_ADDRESS} meta pkttype set host accept`,
].join(' ');

/** For a frame on the loopback device, which `ether` does not match. */
export const rawMacAddresses = (destination: string, source: string): string =>
  `@ll,0,48 set 0x${destination.replaceAll(':', '')} @ll,48,48 set 0x${source.replaceAll(':', '')}`;

/** Rewrites the guest's ARP request for `neighbor` into the reply. */
export const arpReplyRule = (neighbor: Neighbor, guest: Neighbor): string =>
  [
    `arp daddr ip ${neighbor.address} arp operation set reply`,
    `ether saddr set ${neighbor.mac} arp saddr ether set ${neighbor.mac} arp saddr ip set ${neighbor.address}`,
    `ether daddr set ${guest.mac} arp daddr ether set ${guest.mac} arp daddr ip set ${guest.address}`,
    `fwd to ${TAP_DEVICE}`,
  ].join(' ');
