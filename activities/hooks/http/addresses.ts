/**
 * SSRF protection: restricts the addresses that hooks may connect to. A HookTemplate author must not reach endpoints
 * meant for the node, such as a cloud metadata service that issues credentials.
 */
import { BlockList, isIP } from 'node:net';
import { networkInterfaces } from 'node:os';

/** Link-local ranges, plus the cloud metadata services outside them. */
export const DENIED_BY_DEFAULT: readonly string[] = [
  '169.254.0.0/16',
  'fe80::/10',
  'fd00:ec2::254/128',
  'fd20:ce::254/128',
  '100.100.100.200/32',
  '168.63.129.16/32',
  '192.0.0.192/32',
];

/** The well-known and local-use NAT64 prefixes. The last 32 bits hold an IPv4 address. */
const NAT64 = buildBlockList(['64:ff9b::/96', '64:ff9b:1::/48']);

/** Each entry is a CIDR (`10.0.0.0/8`, `fd00::/8`) or a single address. */
export interface AddressRules {
  /** Takes precedence over `allow`. */
  deny: readonly string[];
  /** If empty, every address that is not denied is allowed. */
  allow: readonly string[];
}

/** Returns true for a valid CIDR or IP address. */
export function isNetwork(text: string): boolean {
  const [address = '', bits, ...more] = text.split('/');
  const version = isIP(address);
  if (version === 0 || more.length > 0) return false;
  return bits === undefined || (/^\d{1,3}$/.test(bits) && Number(bits) <= addressBits(version));
}

export class AddressPolicy {
  readonly #denied: BlockList;
  readonly #allowed: BlockList | undefined;

  /** Every network must pass `isNetwork`. */
  constructor({ deny, allow }: AddressRules = { deny: DENIED_BY_DEFAULT, allow: [] }) {
    this.#denied = buildBlockList(deny);
    this.#allowed = allow.length === 0 ? undefined : buildBlockList(allow);
  }

  get hasAllowList(): boolean {
    return this.#allowed !== undefined;
  }

  /** IPv4-mapped and NAT64 addresses are also checked as the IPv4 address that they embed. */
  permits(address: string): boolean {
    const forms = getEquivalentAddresses(address);
    if (forms.some((form) => has(this.#denied, form))) return false;
    return this.#allowed === undefined || forms.some((form) => has(this.#allowed as BlockList, form));
  }
}

/** Whether `address` leads to the same machine as one of `others`. All addresses of this machine count as one. */
export function isSameMachine(address: string, others: readonly string[]): boolean {
  const interfaces = Object.values(networkInterfaces()).flatMap((each) => each ?? []);
  const local = buildBlockList(['127.0.0.0/8', '::1', '0.0.0.0', '::', ...interfaces.map((each) => each.address)]);
  const lists = [buildBlockList(others), ...(others.some((other) => has(local, other)) ? [local] : [])];
  return getEquivalentAddresses(address).some((form) => lists.some((list) => has(list, form)));
}

const has = (list: BlockList, address: string) => list.check(address, isIP(address) === 4 ? 'ipv4' : 'ipv6');

function getEquivalentAddresses(address: string): string[] {
  return isIP(address) === 6 && has(NAT64, address) ? [address, getEmbeddedIpv4(address)] : [address];
}

/** Formats the last 32 bits of an IPv6 address as IPv4. Parsing it as a URL normalizes the notation. */
function getEmbeddedIpv4(address: string): string {
  const normalized = new URL(`http://[${address.replace(/%.*$/, '')}]`).hostname.slice(1, -1);
  const [head = '', tail] = normalized.split('::');
  const groups = (tail === undefined ? head : `0:0:${tail}`).split(':').slice(-2);
  return groups
    .map((group) => Number.parseInt(group || '0', 16))
    .flatMap((bits) => [bits >> 8, bits & 0xff])
    .join('.');
}

function buildBlockList(networks: readonly string[]): BlockList {
  const list = new BlockList();
  for (const network of networks) {
    const [address = '', bits] = network.split('/');
    const version = isIP(address);
    list.addSubnet(address, bits === undefined ? addressBits(version) : Number(bits), version === 4 ? 'ipv4' : 'ipv6');
  }
  return list;
}

const addressBits = (version: number) => (version === 4 ? 32 : 128);
