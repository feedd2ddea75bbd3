/** Reads the interface that the CNI plugin created. */

import type { NetworkMode } from '../../../core/compute-node/pod-network.ts';
import { type InterfaceAddresses, type Route, subnetOf, UNSPECIFIED_ADDRESS } from './addresses.ts';
import { runProgram } from './run-program.ts';

export const POD_INTERFACE = 'eth0';
export const NO_IPV4_MESSAGE = 'spec.network: the pod has no IPv4 address, and VMs support only IPv4';

export interface Neighbor {
  address: string;
  mac: string;
}

export interface PodInterface {
  name: string;
  mac: string;
  addresses: InterfaceAddresses;
  /** Permanent ARP entries. Some CNI plugins add one for a gateway that does not answer ARP. */
  neighbors: Neighbor[];
}

/** The output of `ip -json`. */
interface IpLink {
  address?: string;
  flags: string[];
  mtu: number;
  addr_info: { family: string; scope: string; local: string; prefixlen: number }[];
}

interface IpRoute {
  dst: string;
  gateway?: string;
  metrics?: { mtu?: number }[];
  flags: string[];
}

export async function readPodInterface(mode: NetworkMode): Promise<PodInterface> {
  const [[link], ipRoutes, neighbors] = await Promise.all([
    queryIp<[IpLink]>('address', 'show'),
    queryIp<IpRoute[]>('-4', 'route', 'show'),
    queryIp<{ dst: string; lladdr: string }[]>('-4', 'neighbor', 'show', 'nud', 'permanent'),
  ]);
  const ipv4 = link.addr_info.find(({ family, scope }) => family === 'inet' && scope === 'global');
  if (!ipv4) throw new Error(NO_IPV4_MESSAGE);
  if (link.address === undefined || link.flags.includes('NOARP')) {
    throw new Error(`spec.network.mode: ${mode} needs Ethernet with ARP on the pod's ${POD_INTERFACE}; use mode User`);
  }
  const routes = toRoutes(ipRoutes);
  const subnet = subnetOf(ipv4.local, ipv4.prefixlen);
  const subnetRoute = routes.find(
    ({ destination, prefixLength, gateway }) => !gateway && destination === subnet && prefixLength === ipv4.prefixlen,
  );
  return {
    name: POD_INTERFACE,
    mac: link.address,
    addresses: {
      address: ipv4.local,
      // The ptp plugin deletes the subnet's link route. A guest with the same prefix length would add it back.
      prefixLength: subnetRoute?.prefixLength ?? 32,
      // Cilium subtracts its tunnel overhead on the default route, and DHCP has only one MTU.
      mtu: Math.min(link.mtu, ...ipRoutes.map(({ metrics }) => metrics?.[0]?.mtu ?? link.mtu)),
      routes: routes.filter((route) => route !== subnetRoute),
    },
    neighbors: neighbors.map(({ dst, lladdr }) => ({ address: dst, mac: lladdr })),
  };
}

async function queryIp<T>(...args: string[]): Promise<T> {
  return JSON.parse(await runProgram('ip', ['-json', ...args, 'dev', POD_INTERFACE]));
}

function toRoutes(ipRoutes: readonly IpRoute[]): Route[] {
  // DHCP has no `onlink` flag. A link route to the gateway has the same effect.
  const onLink = ipRoutes.flatMap(({ dst, gateway, flags }) => {
    if (gateway === undefined) return [dst];
    return flags.includes('onlink') ? [gateway] : [];
  });
  return [
    ...[...new Set(onLink)].map(parseDestination),
    ...ipRoutes.filter(({ gateway }) => gateway).map(({ dst, gateway }) => ({ ...parseDestination(dst), gateway })),
  ];
}

function parseDestination(text: string): Route {
  if (text === 'default') return { destination: UNSPECIFIED_ADDRESS, prefixLength: 0 };
  const [destination = text, prefixLength = '32'] = text.split('/');
  return { destination, prefixLength: Number(prefixLength) };
}
