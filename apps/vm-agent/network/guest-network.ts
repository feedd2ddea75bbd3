/** The guest's network interface, as the unprivileged agent provides it. */
import { existsSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { findPortConflict } from '../../../core/compute-node/pod-network.ts';
import type { AttachedCard, VmDefinition } from '../../../core/compute-node/protocol.ts';
import {
  type GuestAddresses,
  PRIVATE_NETWORK,
  PROBE_ADDRESS,
  privateAddresses,
  type Route,
  UNSPECIFIED_ADDRESS,
  withPreferredDefault,
} from './addresses.ts';
import { listAttachedCards, readAttachedMtu } from './attached.ts';
import { GuestConnections } from './connections.ts';
import { startDhcpServer } from './dhcp-server.ts';
import { NO_IPV4_MESSAGE, POD_INTERFACE, readPodInterface } from './pod-interface.ts';
import { readPodDns } from './resolv-conf.ts';
import { tapDevice } from './tap.ts';

type Network = VmDefinition['network'];

/** What the config drive says about the interface. */
export interface GuestInterface extends Pick<Network, 'mac' | 'addressing'> {
  /** Absent on an attached network that has its own DHCP server. */
  addresses?: GuestAddresses;
  mtu?: number;
}

export type ExtraInterface = GuestInterface & { slot: number; mtu: number };

export interface GuestNetwork extends GuestInterface {
  readonly mtu: number;
  readonly extra: ExtraInterface[];
  /** The type and the options of a card's `-netdev`. Call it once the launcher is ready: it depends on that container's devices. */
  readonly netdev: (slot?: number) => string[];
  /** Only in Nat mode. In User mode they end with qemu, and in Attached mode they survive a migration. */
  readonly connections?: GuestConnections;
  /** Only in Bridge and Nat mode. */
  readonly podAddress?: string;
  /** Stops serving DHCP. A running guest keeps its address and its connections. */
  close(): Promise<void>;
}

type Backend = Omit<GuestNetwork, 'mac' | 'addressing' | 'extra'>;

const USER_MODE_DNS = '192.0.2.3';
const USER_MODE_MTU = 1500;

/** Except in User mode, `setUpNetwork` must have run. */
export async function openGuestNetwork(
  { network, readinessProbe }: Pick<VmDefinition, 'network' | 'readinessProbe'>,
  runDirectory: string,
): Promise<GuestNetwork> {
  const conflict = findPortConflict(network);
  if (conflict) throw new Error(conflict);
  const { mode, mac, addressing } = network;
  const probePort = (readinessProbe?.httpGet ?? readinessProbe?.tcpSocket)?.port;
  const tap = (slot = 0): string[] => tapNetdev(runDirectory, slot);
  const attached = await Promise.all(listAttachedCards(network).map(readAttachedCard));
  const extra = attached.filter(({ slot }) => slot > 0);
  if (mode === 'Attached') return { ...attached[0]!, extra, netdev: tap, close: async () => {} };
  const backend = await (mode === 'User' ? openUserNetwork(network, probePort) : openTap(network, runDirectory));
  return { mac, addressing, ...backend, extra, netdev: (slot) => (slot ? tap(slot) : backend.netdev()) };
}

async function readAttachedCard(card: AttachedCard): Promise<ExtraInterface> {
  const { slot, mac, gateway, nameservers = [] } = card;
  const mtu = await readAttachedMtu(card);
  const [address, length] = card.address?.split('/') ?? [];
  if (address === undefined) return { slot, mac, mtu, addressing: 'DHCP' };
  const routes: Route[] = gateway ? [{ destination: UNSPECIFIED_ADDRESS, prefixLength: 0, gateway }] : [];
  if (gateway !== undefined && length === '32') routes.unshift({ destination: gateway, prefixLength: 32 });
  const addresses = { address, prefixLength: Number(length), mtu, routes, nameservers, searchDomains: [] };
  return { slot, mac, mtu, addressing: 'Static', addresses };
}

export const tapOptions = (slot: number): string[] => [
  'tap',
  `ifname=${tapDevice(slot)}`,
  'script=no',
  'downscript=no',
  'vnet_hdr=on',
];

function tapNetdev(runDirectory: string, slot: number): string[] {
  // scripts/launcher.sh creates the file if it can open /dev/vhost-net.
  return [...tapOptions(slot), `vhost=${existsSync(join(runDirectory, 'has-vhost-net')) ? 'on' : 'off'}`];
}

async function openTap({ mode, extra = [] }: Network, runDirectory: string): Promise<Backend> {
  const netdev = (): string[] => tapNetdev(runDirectory, 0);
  const pod = await readPodInterface(mode);
  const { mtu } = pod.addresses;
  const own = mode === 'Nat' ? privateAddresses(mtu) : pod.addresses;
  const routes = extra.some(({ address }) => address === undefined) ? withPreferredDefault(own.routes) : own.routes;
  const addresses = { ...own, routes, ...(await readPodDns()) };
  const stopDhcpServer = await startDhcpServer(addresses);
  const connections = mode === 'Nat' ? await GuestConnections.open(runDirectory) : undefined;
  const close = async (): Promise<void> => void (await Promise.all([stopDhcpServer(), connections?.close()]));
  return { netdev, mtu, addresses, connections, podAddress: pod.addresses.address, close };
}

/** qemu itself serves DHCP, and relays DNS queries to the pod's first server. */
async function openUserNetwork({ ports = [] }: Network, probePort?: number): Promise<Backend> {
  if (networkInterfaces()[POD_INTERFACE]?.every(({ family }) => family === 'IPv6')) throw new Error(NO_IPV4_MESSAGE);
  const { subnet, prefixLength, gateway, guest } = PRIVATE_NETWORK;
  const { searchDomains } = await readPodDns();
  const needsProbeForward =
    probePort !== undefined && !ports.some(({ port, protocol }) => port === probePort && protocol === 'TCP');
  return {
    netdev: () => [
      ...['user', 'ipv6=off', `net=${subnet}/${prefixLength}`, `host=${gateway}`],
      ...[`dns=${USER_MODE_DNS}`, `dhcpstart=${guest}`],
      ...searchDomains.map((domain) => `dnssearch=${domain}`),
      ...ports.map(({ port, protocol }) => `hostfwd=${protocol.toLowerCase()}::${port}-${guest}:${port}`),
      ...(needsProbeForward ? [`hostfwd=tcp:${PROBE_ADDRESS}:${probePort}-${guest}:${probePort}`] : []),
    ],
    mtu: USER_MODE_MTU,
    addresses: { ...privateAddresses(USER_MODE_MTU), nameservers: [USER_MODE_DNS], searchDomains },
    close: async () => {},
  };
}
