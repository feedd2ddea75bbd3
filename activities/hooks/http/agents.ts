/**
 * Keep-alive connection pools shared by all hooks in the process, one per TLS configuration. The address policy is
 * checked for each new connection, after DNS resolution, to prevent DNS rebinding.
 */
import type { LookupAddress, LookupAllOptions } from 'node:dns';
import { lookup as lookUpName } from 'node:dns/promises';
import { isIP, type LookupFunction } from 'node:net';
import { Agent, buildConnector, type Dispatcher } from 'undici';
import { AddressPolicy } from './addresses.ts';

/** TLS verification settings. Defaults to the system CAs. */
export interface TlsTrust {
  /** PEM-encoded CA certificates. */
  ca?: string;
  /** Skips certificate verification. */
  insecure?: boolean;
}

/** The host resolves to an address that the policy denies. */
export class AddressDenied extends Error {
  override readonly name = 'AddressDenied';

  constructor(address: string) {
    super(`the host resolves to ${address}, which hooks may not access (--hook-deny, --hook-allow)`);
  }
}

const CONNECT_TIMEOUT_MS = 10_000;
const KEEP_ALIVE_MS = 10_000;
/** Above this limit, the least recently used agent is closed. */
const MAX_AGENTS = 32;

export class HookAgents {
  readonly #policy: AddressPolicy;
  readonly #lookUp: LookUp;
  readonly #agents = new Map<string, Agent>();

  constructor(policy = new AddressPolicy(), lookUp: LookUp = lookUpName) {
    this.#policy = policy;
    this.#lookUp = dedupeLookups(lookUp);
  }

  for({ ca, insecure = false }: TlsTrust = {}): Dispatcher {
    const key = JSON.stringify([ca, insecure]);
    const agent = this.#agents.get(key) ?? this.#createAgent({ ca, insecure });
    // Reinsert to keep the map in LRU order.
    this.#agents.delete(key);
    this.#agents.set(key, agent);
    const [oldest, old] = this.#agents.entries().next().value ?? [];
    if (this.#agents.size > MAX_AGENTS && oldest !== undefined) {
      this.#agents.delete(oldest);
      void old?.close();
    }
    return agent;
  }

  /** Closes all connections, including those in use. */
  async close(): Promise<void> {
    const agents = [...this.#agents.values()];
    this.#agents.clear();
    await Promise.all(agents.map((agent) => agent.destroy()));
  }

  #createAgent({ ca, insecure }: TlsTrust): Agent {
    const connect = buildConnector({
      timeout: CONNECT_TIMEOUT_MS,
      allowH2: false,
      lookup: createCheckedLookup(this.#policy, this.#lookUp),
      ...(ca !== undefined && { ca }),
      rejectUnauthorized: insecure !== true,
    });
    return new Agent({
      allowH2: false,
      keepAliveTimeout: KEEP_ALIVE_MS,
      // No per-host limit: hanging requests would block those queued behind them.
      connections: null,
      connect: (options, callback) => {
        // IP literals skip DNS resolution, so check them here.
        const host = options.hostname.replace(/^\[|\]$/g, '');
        if (isIP(host) !== 0 && !this.#policy.permits(host)) callback(new AddressDenied(host), null);
        else connect(options, callback);
      },
    });
  }
}

type LookUp = (hostname: string, options: LookupAllOptions) => Promise<LookupAddress[]>;

/** Shares concurrent lookups of a hostname, because each one occupies a thread of libuv's small pool. */
function dedupeLookups(lookUp: LookUp): LookUp {
  const inFlight = new Map<string, Promise<LookupAddress[]>>();
  return (hostname, options) => {
    const key = JSON.stringify([hostname, options.family, options.hints]);
    const pending = inFlight.get(key) ?? lookUp(hostname, options).finally(() => inFlight.delete(key));
    inFlight.set(key, pending);
    return pending;
  };
}

/** Rejects a hostname if any of its addresses is denied. */
function createCheckedLookup(policy: AddressPolicy, lookUp: LookUp): LookupFunction {
  return (hostname, options, callback) => {
    const check = (addresses: LookupAddress[]) => {
      const denied = addresses.find(({ address }) => !policy.permits(address));
      if (denied !== undefined) return callback(new AddressDenied(denied.address), []);
      if (options.all) return callback(null, addresses);
      return callback(null, addresses[0]?.address ?? '', addresses[0]?.family);
    };
    lookUp(hostname, { ...options, all: true }).then(check, (error: NodeJS.ErrnoException) => callback(error, []));
  };
}
