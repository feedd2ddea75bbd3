/** Resolves the host of a hook's URL, and checks the result against the denied addresses and endpoints. */
import type { LookupAddress, LookupAllOptions } from 'node:dns';
import { lookup as lookUpName } from 'node:dns/promises';
import { isIP, type LookupFunction } from 'node:net';
import { hostOf, portOf } from '../../../kubernetes/proxy.ts';
import { type AddressPolicy, isSameMachine } from './addresses.ts';
import type { Endpoint } from './endpoints.ts';

export type LookUp = (hostname: string, options: LookupAllOptions) => Promise<LookupAddress[]>;

/** Hooks may not connect to the host. The message is safe to show to users. */
export class AddressDenied extends Error {
  override readonly name = 'AddressDenied';
}

export class ConnectionGuard {
  readonly #policy: AddressPolicy;
  readonly #deniedEndpoints: readonly Endpoint[];
  readonly #lookUp: LookUp;

  constructor(policy: AddressPolicy, deniedEndpoints: readonly Endpoint[], lookUp: LookUp = lookUpName) {
    this.#policy = policy;
    this.#deniedEndpoints = deniedEndpoints;
    this.#lookUp = dedupeLookups(lookUp);
  }

  /** Returns the addresses to connect to. @throws AddressDenied if any of them is denied, or a DNS error. */
  async resolve(url: URL, options: LookupAllOptions = { all: true }): Promise<LookupAddress[]> {
    const addresses = await this.#lookUp(hostOf(url), options);
    await this.#check(url, addresses);
    return addresses;
  }

  /** `resolve` as the `lookup` option of a socket. Node does not call it for an IP address. */
  lookupFor(url: URL): LookupFunction {
    return (_hostname, options, callback) => {
      this.resolve(url, { ...options, all: true }).then(
        (found) => (options.all ? callback(null, found) : callback(null, found[0]?.address ?? '', found[0]?.family)),
        (error: NodeJS.ErrnoException) => callback(error, []),
      );
    };
  }

  /**
   * A proxy resolves the host itself, and may know names that the controller does not. Such a name passes unless hooks
   * are restricted to an allow list.
   * @throws AddressDenied, or a DNS error.
   */
  async checkProxied(url: URL): Promise<void> {
    if (this.#policy.hasAllowList) await this.resolve(url);
    else await this.#check(url, await this.#lookUpIfKnown(hostOf(url)));
  }

  async #check(url: URL, addresses: readonly LookupAddress[]): Promise<void> {
    const denied = addresses.find(({ address }) => !this.#policy.permits(address));
    if (denied !== undefined) {
      throw new AddressDenied(
        `the host resolves to ${denied.address}, which hooks may not access (--hook-deny, --hook-allow)`,
      );
    }
    for (const { host, port } of this.#deniedEndpoints) {
      if (port !== portOf(url) || !(await this.#isHost(host, url, addresses))) continue;
      throw new AddressDenied(`hooks may not access port ${port} of this host (--hook-deny-endpoints)`);
    }
  }

  /** Resolves `host` for each connection, because its addresses can change. */
  async #isHost(host: string, url: URL, addresses: readonly LookupAddress[]): Promise<boolean> {
    if (host === '*' || host === hostOf(url).replace(/\.$/, '')) return true;
    const others = (await this.#lookUpIfKnown(host)).map(({ address }) => address);
    return addresses.some(({ address }) => isSameMachine(address, others));
  }

  /** Other DNS errors are thrown, so that an outage does not open the guard. */
  #lookUpIfKnown(host: string): Promise<LookupAddress[]> {
    return this.#lookUp(host, { all: true }).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOTFOUND') return [];
      throw error;
    });
  }
}

/** Shares concurrent lookups of a hostname, because each one occupies a thread of libuv's small pool. */
function dedupeLookups(lookUp: LookUp): LookUp {
  const inFlight = new Map<string, Promise<LookupAddress[]>>();
  return (hostname, options) => {
    if (isIP(hostname) !== 0) return Promise.resolve([{ address: hostname, family: isIP(hostname) }]);
    const key = JSON.stringify([hostname, options.family, options.hints]);
    const pending = inFlight.get(key) ?? lookUp(hostname, options).finally(() => inFlight.delete(key));
    inFlight.set(key, pending);
    return pending;
  };
}
