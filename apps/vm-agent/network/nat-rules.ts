/**
 * The nftables rules of Nat mode. They act as the guest's gateway, and swap its fixed address for the pod's. Like those
 * of Bridge mode, they keep no connection state and pass TSO frames on unsegmented. Setting an address also corrects the
 * TCP or UDP checksum, whether that is complete, left to offload, or in the first of several fragments.
 */
import { addressBytes, PRIVATE_NETWORK, type Route, subnetOf } from './addresses.ts';
import { AGENT_PORTS, arpReplyRule, DHCP_RULE, HAS_HEADER, replaceTableOf, TCP_OR_UDP } from './nftables.ts';
import type { PodInterface } from './pod-interface.ts';
import { DHCP_SERVER_ADDRESS, NAT_GATEWAY_MAC, TAP_DEVICE } from './tap.ts';

const { guest: GUEST, gateway: GATEWAY, subnet: SUBNET, prefixLength: PREFIX_LENGTH } = PRIVATE_NETWORK;

const ICMP_ERROR = `${HAS_HEADER} icmp type { destination-unreachable, time-exceeded, parameter-problem }`;

/** Fields as offset and length in bits. Setting one in this form corrects no checksum. */
export const OUTER = { checksum: '@nh,80,16', saddr: '@nh,96,32', daddr: '@nh,128,32' };
/** The packet that an ICMP error quotes. */
const QUOTED = {
  protocol: '@th,136,8',
  checksum: '@th,144,16',
  saddr: '@th,160,32',
  daddr: '@th,192,32',
  sport: '@th,224,16',
};
/** Part of the source MAC address, which is replaced afterwards. */
const SCRATCH = '@ll,48,16';

export const natRules = (pod: PodInterface, guestMac: string): string =>
  replaceTableOf(0, [inboundChain(pod, guestMac), outboundChain(pod, guestMac)]);

/** An accepted frame goes to the pod's own network stack, which does all ARP on this side. */
const inboundChain = ({ name, addresses: { address } }: PodInterface, guestMac: string): string => `
  chain inbound {
    type filter hook ingress device ${name} priority 0; policy accept;
    ether type != ip accept
    ip daddr != ${address} accept
    ${TCP_OR_UDP} th dport ${AGENT_PORTS} accept
    ${ICMP_ERROR} ${QUOTED.protocol} { 6, 17 } ${QUOTED.sport} ${AGENT_PORTS} accept

    ${translateQuote('inbound', address, GUEST)}
    ip daddr set ${GUEST} ${sendToGuest(guestMac)}
  }`;

const outboundChain = (pod: PodInterface, guestMac: string): string => {
  const { address } = pod.addresses;
  const answerArp = (wanted: string): string =>
    `arp operation request ${arpReplyRule({ address: wanted, mac: NAT_GATEWAY_MAC }, { address: GUEST, mac: guestMac })}`;
  return `
  chain outbound {
    type filter hook ingress device ${TAP_DEVICE} priority 0; policy drop;
    ${answerArp(GATEWAY)}
    # cloudbase-init asks the DHCP server at its own address, for which Windows sends ARP.
    ${answerArp(DHCP_SERVER_ADDRESS)}
    ether type != ip drop
    ${DHCP_RULE}
    ether daddr != ${NAT_GATEWAY_MAC} drop
    ip saddr != ${GUEST} drop
    ${TCP_OR_UDP} th sport ${AGENT_PORTS} drop

    ip daddr ${GATEWAY} ${HAS_HEADER} icmp type echo-request icmp type set echo-reply \
      ip saddr set ${GATEWAY} ip daddr set ${GUEST} ${sendToGuest(guestMac)}
    ip daddr ${SUBNET}/${PREFIX_LENGTH} drop

    # The guest reaches itself at the pod's address, as in Bridge mode. Swapping two addresses changes no checksum.
    ip daddr ${address} ${ICMP_ERROR} ${QUOTED.saddr} ${asNumber(address)} ${QUOTED.daddr} ${asNumber(GUEST)} \
      ${QUOTED.saddr} set ${asNumber(GUEST)} ${QUOTED.daddr} set ${asNumber(address)}
    ip daddr ${address} ip saddr set ${address} ip daddr set ${GUEST} ${sendToGuest(guestMac)}

    ${translateQuote('outbound', GUEST, address)}
    ip saddr set ${address}
    ${routeRules(pod).join('\n')}
  }`;
};

const sendToGuest = (guestMac: string): string =>
  `ether saddr set ${NAT_GATEWAY_MAC} ether daddr set ${guestMac} fwd to ${TAP_DEVICE}`;

const asNumber = (address: string): string => `0x${addressBytes(address).toString('hex')}`;

/**
 * Translates the packet that an ICMP error quotes, by which the receiver finds its socket.
 *
 * nftables has no arithmetic, and corrects only the checksum of the outer header. That header needs the same change of
 * address, so the rule puts the quoted checksum there, has it corrected, and restores the header. The changes of the
 * quoted address and checksum cancel out in the ICMP checksum.
 */
function translateQuote(direction: 'inbound' | 'outbound', from: string, to: string): string {
  const [outer, quoted] = direction === 'inbound' ? (['daddr', 'saddr'] as const) : (['saddr', 'daddr'] as const);
  return [
    `${ICMP_ERROR} ${QUOTED[quoted]} ${asNumber(from)} ${QUOTED[quoted]} set ${asNumber(to)}`,
    `${SCRATCH} set ${OUTER.checksum} ${OUTER.checksum} set ${QUOTED.checksum}`,
    `ip ${outer} set ${to}`,
    `${QUOTED.checksum} set ${OUTER.checksum}`,
    `${OUTER[outer]} set ${asNumber(from)} ${OUTER.checksum} set ${SCRATCH}`,
  ].join(' ');
}

/** The pod's routes, most specific first. This form of `fwd` finds the next hop in the pod's ARP table. */
function routeRules({ name, addresses: { address, prefixLength, routes } }: PodInterface): string[] {
  const subnet: Route = { destination: subnetOf(address, prefixLength), prefixLength };
  return [subnet, ...routes]
    .toSorted((a, b) => b.prefixLength - a.prefixLength)
    .map(
      (route) =>
        `ip daddr ${route.destination}/${route.prefixLength} fwd ip to ${route.gateway ?? 'ip daddr'} device ${name}`,
    );
}
