/**
 * The nftables rules of Bridge mode, which forward Ethernet frames between the pod's interface and the TAP device.
 *
 * A Linux bridge would take the address away from the agent, and would show the guest's MAC address to CNI plugins that
 * accept only the pod's. These rules leave the interface as it is, and translate the MAC address in both directions.
 * They keep no connection state, and pass TSO frames on unsegmented.
 */
import { AGENT_PORTS, arpReplyRule, DHCP_RULE, HAS_HEADER, replaceTableOf, TCP_OR_UDP } from './nftables.ts';
import type { PodInterface } from './pod-interface.ts';
import { TAP_DEVICE } from './tap.ts';

export const bridgeRules = (pod: PodInterface, guestMac: string): string =>
  replaceTableOf(0, [inboundChain(pod, guestMac), outboundChain(pod, guestMac)]);

/** An accepted frame goes to the pod's own network stack, which ignores a rewritten destination MAC address. */
const inboundChain = ({ name, mac, addresses }: PodInterface, guestMac: string): string => `
  chain inbound {
    type filter hook ingress device ${name} priority 0; policy accept;
    ether type != { ip, arp } accept
    ${TCP_OR_UDP} th dport ${AGENT_PORTS} accept

    # A bridge in hairpin mode returns the pod's own broadcasts. The guest would see an address conflict.
    arp saddr ip ${addresses.address} accept

    ether daddr ${mac} ether daddr set ${guestMac}
    arp daddr ether ${mac} arp daddr ether set ${guestMac}

    # The agent and the guest both need ARP and path MTU discovery.
    ether type arp dup to ${TAP_DEVICE} accept
    ${HAS_HEADER} icmp type destination-unreachable dup to ${TAP_DEVICE} accept
    fwd to ${TAP_DEVICE}
  }`;

/** Like a container without NET_RAW, the guest can send only from the pod's address. */
const outboundChain = ({ name, mac, addresses: { address }, neighbors }: PodInterface, guestMac: string): string => `
  chain outbound {
    type filter hook ingress device ${TAP_DEVICE} priority 0; policy drop;
    ether type != { ip, arp } drop
    ${DHCP_RULE}

    ${TCP_OR_UDP} th sport ${AGENT_PORTS} drop
    ip saddr ${address} ether saddr set ${mac} fwd to ${name}

    # The pod's network stack answers ARP for the address. Proxy ARP would answer the guest's conflict detection.
    arp operation != request drop
    arp daddr ip ${address} drop
    ${neighbors.map((neighbor) => arpReplyRule(neighbor, { address, mac: guestMac })).join('\n')}
    arp saddr ip ${address} ether saddr set ${mac} arp saddr ether set ${mac} fwd to ${name}
  }`;
