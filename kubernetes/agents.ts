/**
 * Connection pools for one API server. Watches have their own pool so that they cannot starve other requests. The pools
 * are recreated only when the endpoint or TLS credentials change.
 */

import { subscribe } from 'node:diagnostics_channel';
import type { ClientHttp2Stream } from 'node:http2';
import type { LookupFunction } from 'node:net';
import { Agent, type Dispatcher, ProxyAgent } from 'undici';
import type { RestConfig } from './credentials.ts';

/** An HTTP/2 connection that misses a ping is dropped one interval later, so detection takes at most 4 s. */
const PING_INTERVAL_MS = 2_000;
export const CONNECT_TIMEOUT_MS = 5_000;
export const KEEP_ALIVE_MS = 30_000;
/** Not from `node:http2`, which a command that only reads need not load. */
const NGHTTP2_CANCEL = 8;
const MEBIBYTE = 1024 * 1024;

interface Agents {
  readonly calls: Dispatcher;
  readonly watches: Dispatcher;
}

/** Caches the pools and replaces them when the fingerprint of the config changes. */
export class AgentPools {
  readonly #callConnections: number;
  readonly #lookup: LookupFunction | undefined;
  #current: (Agents & { fingerprint: string }) | undefined;
  #isClosed = false;

  constructor(callConnections: number, lookup?: LookupFunction) {
    this.#lookup = lookup;
    this.#callConnections = callConnections;
    cancelAbandonedStreams();
  }

  for(config: RestConfig): Agents {
    if (this.#isClosed) throw new Error('the client is closed');
    if (this.#current?.fingerprint === config.fingerprint) return this.#current;
    // Requests and watches in flight finish on the old connections.
    if (this.#current !== undefined) void Promise.all([this.#current.calls.close(), this.#current.watches.close()]);
    this.#current = {
      fingerprint: config.fingerprint,
      calls: openPool(config, callOptions(this.#callConnections), this.#lookup),
      watches: openPool(config, watchOptions(), this.#lookup),
    };
    return this.#current;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const current = this.#current;
    this.#current = undefined;
    if (current !== undefined) await Promise.all([current.calls.destroy(), current.watches.destroy()]);
  }
}

/** Uses HTTP/1.1. It measured as fast as HTTP/2, and an aborted request cannot affect others. */
function callOptions(connections: number): Agent.Options {
  return {
    connections,
    allowH2: false,
    keepAliveTimeout: KEEP_ALIVE_MS,
  };
}

/** Uses HTTP/2 if the server supports it, otherwise one HTTP/1.1 connection per watch, with TCP keep-alive. */
function watchOptions(): Agent.Options {
  return {
    allowH2: true,
    // A paused stream must not exhaust the connection's flow-control window.
    h2Options: {
      pingInterval: PING_INTERVAL_MS,
      connectionWindowSize: 32 * MEBIBYTE,
      settings: { initialWindowSize: MEBIBYTE },
    },
  };
}

function openPool(config: RestConfig, options: Agent.Options, lookup: LookupFunction | undefined): Dispatcher {
  const connect = { ...config.tls, timeout: CONNECT_TIMEOUT_MS, lookup };
  if (config.proxyUrl === undefined) return new Agent({ ...options, connect });
  if (!/^https?:/.test(config.proxyUrl)) throw new Error('only http and https proxies are supported (proxy-url)');
  return new ProxyAgent({ ...options, uri: config.proxyUrl, requestTls: config.tls, proxyTls: { lookup } });
}

/**
 * Works around a bug in undici 8.13. If an HTTP/2 request is aborted in the tick in which it was sent, undici destroys
 * the stream before Node has sent RST_STREAM, so the server still responds. Node takes that response for a server push
 * and creates a new stream, which nobody listens to. That stream keeps the watch open on the server, and its 'error'
 * event crashes the process when the connection breaks or is closed.
 */
let isSubscribed = false;

/** Applies to all HTTP/2 clients in the process, because undici does not expose its sessions. None uses server push. */
function cancelAbandonedStreams(): void {
  if (isSubscribed) return;
  isSubscribed = true;
  subscribe('http2.client.stream.created', (message) => {
    const { stream } = message as { stream: ClientHttp2Stream };
    const wasRequested = stream.sentHeaders !== undefined;
    if (wasRequested) return;
    // The connection can still fail before the stream has closed.
    stream.on('error', () => {});
    stream.close(NGHTTP2_CANCEL);
  });
}
