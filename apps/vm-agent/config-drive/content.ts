/** The files of an OpenStack config drive. */
import { randomBytes } from 'node:crypto';
import type { GuestConfig } from '../../../core/compute-node/protocol.ts';
import { defaultGateway, netmaskOf, UNSPECIFIED_ADDRESS } from '../network/addresses.ts';
import type { GuestInterface } from '../network/guest-network.ts';

export interface DriveInput {
  config: GuestConfig;
  userData?: Buffer;
  network: GuestInterface & { extra?: GuestInterface[] };
  /** Windows takes no MTU from DHCP. */
  isWindows?: boolean;
}

/** Files by name, and the directories that each have a copy of them. */
export interface FileSet {
  directories: string[];
  files: Record<string, string | Buffer>;
}

export const ROOT_DIRECTORY = 'openstack';

/** cloud-init reads the newest date that it knows, and cloudbase-init reads `latest`. */
const VERSIONS = [
  '2012-08-10',
  '2013-04-04',
  '2013-10-17',
  '2015-10-15',
  '2016-06-30',
  '2016-10-06',
  '2017-02-22',
  '2018-08-27',
  'latest',
];

export function driveContent({ config, userData, network, isWindows = false }: DriveInput): FileSet[] {
  const cards = [network, ...(network.extra ?? [])];
  const files = {
    'meta_data.json': JSON.stringify(metaData(config)),
    'network_data.json': JSON.stringify(networkData(cards, config.uuid, isWindows)),
    'vendor_data.json': '{}',
    'vendor_data2.json': '{}',
    ...(userData && { user_data: userData }),
  };
  return [
    { directories: VERSIONS.map((version) => `${ROOT_DIRECTORY}/${version}`), files },
    { directories: [`${ROOT_DIRECTORY}/content`], files: { '0000': interfacesFile(cards) } },
  ];
}

function metaData(config: GuestConfig): object {
  const keys = config.sshKeys.map((key, index) => ({ name: `key-${index}`, type: 'ssh', data: key.trim() }));
  return {
    uuid: config.uuid,
    name: config.name,
    hostname: config.hostname,
    project_id: config.namespace,
    availability_zone: config.availabilityZone,
    launch_index: 0,
    meta: Object.fromEntries(Object.entries(config.metadata).toSorted(([a], [b]) => (a < b ? -1 : 1))),
    public_keys: Object.fromEntries(keys.map(({ name, data }) => [name, data])),
    keys,
    // The status shows the drive's checksum. Without the seed, its readers could test guesses of the password.
    ...(config.password && { admin_pass: config.password, random_seed: randomBytes(32).toString('base64') }),
    devices: [],
    network_config: { content_path: '/content/0000' },
  };
}

// The guest's interfaces in the formats of an OpenStack config drive. cloud-init applies them only at the first boot, so
// with DHCP they contain nothing that depends on the pod, except the MTU for Windows.

/** The content of network_data.json. */
function networkData(cards: GuestInterface[], networkId: string, isWindows: boolean): object {
  const links = cards.map(({ mac, addressing, addresses, mtu = addresses?.mtu }, index) => ({
    id: `interface${index}`,
    type: 'phy',
    ethernet_mac_address: mac,
    ...((isWindows || addressing === 'Static') && { mtu }),
  }));
  const networks = cards.map((card, index) => ({
    id: `network${index}`,
    link: `interface${index}`,
    network_id: networkId,
    ...networkSettings(card),
  }));
  return { links, networks, services: networks.flatMap(({ services = [] }) => services) };
}

function networkSettings({ addressing, addresses }: GuestInterface): Record<string, unknown> & { services?: object[] } {
  if (addressing === 'DHCP' || !addresses) return { type: 'ipv4_dhcp' };
  const services = addresses.nameservers.map((address) => ({ type: 'dns', address }));
  return {
    type: 'ipv4',
    ip_address: addresses.address,
    netmask: netmaskOf(addresses.prefixLength),
    routes: addresses.routes.map(({ destination, prefixLength, gateway = UNSPECIFIED_ADDRESS }) => ({
      network: destination,
      netmask: netmaskOf(prefixLength),
      gateway,
    })),
    services,
    // OpenStack's format has no search domains. cloud-init reads these two additional keys.
    dns_nameservers: addresses.nameservers,
    dns_search: addresses.searchDomains,
    // With ifupdown, cloud-init cannot add a link route to the gateway. This additional key works without one.
    ...(addresses.prefixLength === 32 && { gateway: defaultGateway(addresses.routes) }),
  };
}

/** An /etc/network/interfaces file, for images that predate network_data.json. */
const interfacesFile = (cards: GuestInterface[]): string =>
  `auto lo\niface lo inet loopback\n${cards.map(interfaceStanza).join('')}`;

function interfaceStanza({ mac, addressing, addresses }: GuestInterface, index: number): string {
  const header = `\nauto eth${index}\niface eth${index} inet`;
  if (addressing === 'DHCP' || !addresses) return `${header} dhcp\n`;
  const settings = {
    'hwaddress ether': mac,
    address: addresses.address,
    netmask: netmaskOf(addresses.prefixLength),
    gateway: defaultGateway(addresses.routes),
    mtu: addresses.mtu,
    'dns-nameservers': addresses.nameservers.join(' '),
    'dns-search': addresses.searchDomains.join(' '),
  };
  const lines = Object.entries(settings).flatMap(([name, value]) => (value ? [`    ${name} ${value}\n`] : []));
  return `${header} static\n${lines.join('')}`;
}
