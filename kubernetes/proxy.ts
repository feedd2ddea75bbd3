/**
 * Chooses a proxy from `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY` by the rules of Go's net/http. undici's own support
 * does not fit: it has no CIDRs in `NO_PROXY`, which clusters use for their pod and Service networks.
 */
import { BlockList, isIP } from 'node:net';

export type Environment = Readonly<Record<string, string | undefined>>;
type Matcher = (host: string, port: number) => boolean;

const NEVER_PROXIED: readonly string[] = ['127.0.0.0/8', '::1'];

/** The host of a URL, without the brackets of an IPv6 address. */
export const hostOf = ({ hostname }: URL): string => hostname.replace(/^\[|\]$/g, '');
export const portOf = ({ port, protocol }: URL): number => Number(port || (protocol === 'https:' ? 443 : 80));

export class ProxySettings {
  readonly #http: string | undefined;
  readonly #https: string | undefined;
  readonly #exceptions: Matcher[];

  constructor(env: Environment) {
    const read = (name: string): string => env[name] || env[name.toLowerCase()] || '';
    this.#http = parseProxy(read('HTTP_PROXY'));
    this.#https = parseProxy(read('HTTPS_PROXY'));
    const entries = [...NEVER_PROXIED, ...read('NO_PROXY').toLowerCase().split(',')].map((entry) => entry.trim());
    // The first `isIP` of an IPv6 address takes a twentieth of a short command's time.
    this.#exceptions = (this.#http ?? this.#https) ? entries.filter((entry) => entry !== '').map(parseException) : [];
  }

  /** Returns the URL of the proxy, or undefined for a direct connection. */
  for(url: URL): string | undefined {
    const proxy = url.protocol === 'https:' ? this.#https : this.#http;
    if (proxy === undefined || url.hostname === 'localhost') return undefined;
    return this.#exceptions.some((matches) => matches(hostOf(url), portOf(url))) ? undefined : proxy;
  }
}

/** The scheme defaults to http. Returns undefined for anything but an HTTP or HTTPS proxy. */
function parseProxy(text: string): string | undefined {
  const url = text.includes('://') ? text : `http://${text}`;
  return /^https?:/i.test(url) && URL.canParse(url) ? new URL(url).href : undefined;
}

/** An entry is `*`, a CIDR, or an address or domain with an optional port. A leading dot means subdomains only. */
function parseException(entry: string): Matcher {
  if (entry === '*') return () => true;
  const [, inBrackets, beforePort, port] = /^(?:\[(.+)\]|([^:]+)):(\d+)$/.exec(entry) ?? [];
  const name = inBrackets ?? beforePort ?? entry;
  const matchesHost = parseNetwork(name) ?? parseDomain(name.replace(/^\*\./, '.'));
  return (host, actual) => (port === undefined || Number(port) === actual) && matchesHost(host);
}

function parseNetwork(text: string): ((host: string) => boolean) | undefined {
  const [address = '', bits] = text.split('/');
  const maxBits = isIP(address) === 4 ? 32 : 128;
  if (isIP(address) === 0 || (bits !== undefined && !(/^\d+$/.test(bits) && Number(bits) <= maxBits))) return undefined;
  const network = new BlockList();
  network.addSubnet(address, Number(bits ?? maxBits), familyOf(address));
  return (host) => isIP(host) !== 0 && network.check(host, familyOf(host));
}

function parseDomain(domain: string): (host: string) => boolean {
  const suffix = domain.startsWith('.') ? domain : `.${domain}`;
  return (host) => isIP(host) === 0 && (host === domain || host.endsWith(suffix));
}

const familyOf = (address: string): 'ipv4' | 'ipv6' => (isIP(address) === 4 ? 'ipv4' : 'ipv6');
