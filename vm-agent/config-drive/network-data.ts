/**
 * The guest's interface in the formats of an OpenStack config drive. cloud-init applies them only at the first boot, so
 * with DHCP they contain nothing that depends on the pod.
 */
import { defaultGateway, netmaskOf, UNSPECIFIED_ADDRESS } from '../network/addresses.ts';
import type { GuestInterface } from '../network/guest-network.ts';

/** The content of network_data.json. */
export function networkData({ mac, addressing, addresses }: GuestInterface, networkId: string): object {
  const link = { id: 'interface0', type: 'phy', ethernet_mac_address: mac };
  const network = { id: 'network0', link: link.id, network_id: networkId };
  if (addressing === 'DHCP' || !addresses)
    return { links: [link], networks: [{ ...network, type: 'ipv4_dhcp' }], services: [] };
  const services = addresses.nameservers.map((address) => ({ type: 'dns', address }));
  const staticNetwork = {
    ...network,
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
  return { links: [{ ...link, mtu: addresses.mtu }], networks: [staticNetwork], services };
}

/** An /etc/network/interfaces file, for images that predate network_data.json. */
export function interfacesFile({ mac, addressing, addresses }: GuestInterface): string {
  const header = 'auto lo\niface lo inet loopback\n\nauto eth0\n';
  if (addressing === 'DHCP' || !addresses) return `${header}iface eth0 inet dhcp\n`;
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
  return `${header}iface eth0 inet static\n${lines.join('')}`;
}
