/**
 * Keep-alive connection pools shared by all hooks in the process, one per TLS configuration and proxy. The guard checks
 * each new connection, after DNS resolution, to prevent DNS rebinding.
 */
import { isIP } from 'node:net';
import { Agent, buildConnector, type Dispatcher, Pool, ProxyAgent } from 'undici';
import { hostOf, ProxySettings } from '../../../kubernetes/proxy.ts';
import { AddressPolicy } from './addresses.ts';
import type { Endpoint } from './endpoints.ts';
import { ConnectionGuard, type LookUp } from './guard.ts';

/** TLS verification settings. Defaults to the system CAs. */
export interface TlsTrust {
  /** PEM-encoded CA certificates. */
  ca?: string;
  /** Skips certificate verification. */
  insecure?: boolean;
}

interface HookAgentOptions {
  policy?: AddressPolicy;
  deniedEndpoints?: readonly Endpoint[];
  /** Defaults to no proxy. */
  proxies?: ProxySettings;
  lookUp?: LookUp;
}

type TlsOptions = { ca?: string; rejectUnauthorized: boolean };

const CONNECT_TIMEOUT_MS = 10_000;
/** No per-host limit on connections: hanging requests would block those queued behind them. */
const POOL_OPTIONS = { allowH2: false, keepAliveTimeout: 10_000, connections: null } as const;
/** Above this limit, the least recently used agent is closed. */
const MAX_AGENTS = 32;

export class HookAgents {
  readonly guard: ConnectionGuard;
  readonly #proxies: ProxySettings;
  readonly #agents = new Map<string, Dispatcher>();

  constructor({ policy = new AddressPolicy(), deniedEndpoints = [], proxies, lookUp }: HookAgentOptions = {}) {
    this.guard = new ConnectionGuard(policy, deniedEndpoints, lookUp);
    this.#proxies = proxies ?? new ProxySettings({});
  }

  /** Returns the dispatcher for one request. @throws AddressDenied, or a DNS error. */
  async route(url: URL, { ca, insecure = false }: TlsTrust = {}): Promise<Dispatcher> {
    const proxy = this.#proxies.for(url);
    if (proxy !== undefined) await this.guard.checkProxied(url);
    const key = JSON.stringify([ca, insecure, proxy]);
    const tls = { ...(ca !== undefined && { ca }), rejectUnauthorized: !insecure };
    const agent = this.#agents.get(key) ?? this.#createAgent(tls, proxy);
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

  /** Applies the rules of a request without sending one. @throws AddressDenied, or a DNS error. */
  async check(url: URL): Promise<void> {
    if (this.#proxies.for(url) === undefined) await this.guard.resolve(url);
    else await this.guard.checkProxied(url);
  }

  /** Closes all connections, including those in use. */
  async close(): Promise<void> {
    const agents = [...this.#agents.values()];
    this.#agents.clear();
    await Promise.all(agents.map((agent) => agent.destroy()));
  }

  #createAgent(tls: TlsOptions, proxy: string | undefined): Dispatcher {
    if (proxy !== undefined) {
      return new ProxyAgent({ ...POOL_OPTIONS, uri: proxy, requestTls: tls, connectTimeout: CONNECT_TIMEOUT_MS });
    }
    // One connector per origin, because a lookup function is not told the port.
    const factory = (origin: string | URL): Pool =>
      new Pool(origin, { ...POOL_OPTIONS, connect: this.#createConnector(new URL(origin), tls) });
    return new Agent({ ...POOL_OPTIONS, factory });
  }

  #createConnector(origin: URL, tls: TlsOptions): buildConnector.connector {
    const lookup = this.guard.lookupFor(origin);
    const connect = buildConnector({ ...tls, timeout: CONNECT_TIMEOUT_MS, allowH2: false, lookup });
    if (isIP(hostOf(origin)) === 0) return connect;
    // Node does not call `lookup` for an IP address.
    return (options, callback) => {
      this.guard
        .resolve(origin)
        .then(() => connect(options, callback))
        .catch((error: Error) => callback(error, null));
    };
  }
}
