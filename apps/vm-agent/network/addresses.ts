/** The IPv4 settings of a guest, as DHCP and the config drive pass them on. */

export interface Route {
  destination: string;
  prefixLength: number;
  /** Absent if the destination is on the link. */
  gateway?: string;
}

export interface InterfaceAddresses {
  address: string;
  prefixLength: number;
  mtu: number;
  /** Excludes the interface's own subnet. A route to a gateway precedes the routes through it. */
  routes: Route[];
}

export interface DnsSettings {
  nameservers: string[];
  searchDomains: string[];
}

export type GuestAddresses = InterfaceAddresses & DnsSettings;

export const UNSPECIFIED_ADDRESS = '0.0.0.0';

export const addressBytes = (address: string): Buffer => Buffer.from(address.split('.').map(Number));

export function netmaskOf(prefixLength: number): string {
  const mask = Buffer.alloc(4);
  mask.writeUInt32BE(2 ** 32 - 2 ** (32 - prefixLength));
  return mask.join('.');
}

export function subnetOf(address: string, prefixLength: number): string {
  const mask = addressBytes(netmaskOf(prefixLength));
  return addressBytes(address)
    .map((byte, index) => byte & mask.readUInt8(index))
    .join('.');
}

export const defaultGateway = (routes: readonly Route[]): string | undefined =>
  routes.find(({ prefixLength }) => prefixLength === 0)?.gateway;

/**
 * Repeats the default route as two halves, which win over the default route that another card gets from DHCP. Replies to
 * the clients of a Service would otherwise leave through that card.
 */
export const withPreferredDefault = (routes: readonly Route[]): Route[] =>
  routes.flatMap((route) =>
    route.prefixLength === 0
      ? [
          route,
          ...[UNSPECIFIED_ADDRESS, '128.0.0.0'].map((destination) => ({ ...route, destination, prefixLength: 1 })),
        ]
      : route,
  );

/** Where the agent connects to probe a guest in User mode. No other client uses it, unlike 127.0.0.1. */
export const PROBE_ADDRESS = '127.0.0.2';

/**
 * The guest's network in User and Nat mode. The guest cannot reach real hosts in this subnet. qemu's default,
 * 10.0.2.0/24, is often a pod subnet.
 */
export const PRIVATE_NETWORK = { subnet: '192.0.2.0', prefixLength: 24, gateway: '192.0.2.2', guest: '192.0.2.15' };

export function privateAddresses(mtu: number): InterfaceAddresses {
  const { guest, prefixLength, gateway } = PRIVATE_NETWORK;
  const routes = [{ destination: UNSPECIFIED_ADDRESS, prefixLength: 0, gateway }];
  return { address: guest, prefixLength, mtu, routes };
}
