/**
 * The rules with which the agent probes a guest in Bridge or Nat mode. The pod's network stack has no route to such a
 * guest, so the segments of a probe cross from the loopback device to the TAP device, and back.
 */

import { networkInterfaces } from 'node:os';
import { PROBE_SOURCE } from '../../../core/compute-node/pod-network.ts';
import { AGENT_PORTS, arpReplyRule, HAS_HEADER, rawMacAddresses, TABLE } from './nftables.ts';
import type { Neighbor } from './pod-interface.ts';
import { runProgram } from './run-program.ts';
import { NAT_GATEWAY_MAC, PROBE_DESTINATION, TAP_DEVICE } from './tap.ts';

/** Extends the table of the mode. It must run last, so that no other rule takes a probe for a client's connection. */
export async function setUpProbeRules(guest: Neighbor): Promise<void> {
  await runProgram('nft', [probeRules(guest)]);
  await runProgram('ip', ['route', 'replace', PROBE_DESTINATION, 'dev', 'lo']);
  await runProgram('ip', ['address', 'replace', PROBE_SOURCE, 'scope', 'host', 'dev', 'lo']);
}

/** A pod starts without them if they cannot be loaded. The address comes last, so it shows that all is there. */
export const hasProbeRules = (): boolean =>
  networkInterfaces().lo?.some(({ address }) => address === PROBE_SOURCE) === true;

/** The guest can answer the agent, but cannot open a connection to it. Some guests use ARP for link-local addresses. */
const probeRules = (guest: Neighbor): string => `
  table ${TABLE} {
    chain probes {
      type filter hook ingress device lo priority -1; policy accept;
      ip daddr ${PROBE_DESTINATION} ip daddr set ${guest.address} \
        ${rawMacAddresses(guest.mac, NAT_GATEWAY_MAC)} fwd to ${TAP_DEVICE}
      ip saddr ${PROBE_DESTINATION} meta pkttype set host
    }
  }
  insert rule ${TABLE} outbound arp operation request ${arpReplyRule({ address: PROBE_SOURCE, mac: NAT_GATEWAY_MAC }, guest)}
  insert rule ${TABLE} outbound ip saddr ${guest.address} ip daddr ${PROBE_SOURCE} ${HAS_HEADER} tcp dport ${AGENT_PORTS} \
    tcp flags & (syn | ack) != syn ip saddr set ${PROBE_DESTINATION} fwd to lo
`;
