/**
 * A proxy between a controller and a real API server that injects faults: lost responses, late writes, stalled watches,
 * rejections with 429, and a kill between commit and response.
 * Supports HTTP/1.1 only. HTTP/2 clients fall back to it on a plain `http:` address. Connection upgrades (exec, attach)
 * are not supported.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ApiRequest, parseApiRequest } from './api-request.ts';
import {
  createUpstream,
  readUpstreamTarget,
  type Upstream,
  type UpstreamTarget,
  writeProxyKubeconfig,
} from './upstream.ts';
import { resetConnection, WatchFaults, type WatchStop } from './watch-faults.ts';
import { type HeldWrite, WriteFaults, type WriteRecord, type WriteSelector } from './write-faults.ts';

export interface FaultProxyOptions {
  /** The real API server: a kubeconfig file or its address and credentials. */
  target: { kubeconfigPath: string } | UpstreamTarget;
  /** Resources whose writes are recorded and can be selected for faults, e.g. `pods` or `pods/status`. */
  countedResources?: readonly string[];
}

export interface FaultProxy {
  readonly url: string;
  /** A kubeconfig that points at the proxy. `close` removes it. */
  readonly kubeconfigPath: string;
  /** The counted writes since the start or the last `reset`, in order of arrival. */
  readonly writes: readonly WriteRecord[];
  /** Counted writes that the API server accepted. */
  readonly commits: number;
  /** After the selected write commits, awaits `act` and drops the response. Fires once. A number counts commits. */
  afterCommit(selector: WriteSelector, act: (write: WriteRecord) => void | Promise<void>): void;
  /** Commits the selected write, then resets its connection without a response. Fires once. A number counts commits. */
  dropResponse(selector: WriteSelector): void;
  /** Holds the selected write until `release` or `releaseAfterMs`. Fires once. A number counts arrivals. */
  holdWrite(selector: WriteSelector, options?: { releaseAfterMs?: number }): HeldWrite;
  /** Delays every matching request before forwarding it, until `reset`. */
  delay(delayMs: number, matches?: (request: ApiRequest) => boolean): void;
  /** Rejects every matching request with 429 and `Retry-After: 1`, as API Priority and Fairness does, until `reset`. */
  throttle(matches: (request: ApiRequest) => boolean): void;
  /** Stops the watches of one resource until `resumeWatch` or `reset`. */
  stopWatch(resource: string, mode?: WatchStop): void;
  resumeWatch(resource: string): void;
  /** Returns the number of open watches on a resource. */
  countWatches(resource: string): number;
  /** Disarms all faults, discards held writes, resumes watches, and clears the log and the counters. */
  reset(): void;
  close(): Promise<void>;
}

/** The resources that the controller writes during a rollout. */
const DEFAULT_COUNTED_RESOURCES = [
  'pods',
  'pods/status',
  'controllerrevisions',
  'gamedeployments',
  'gamestatefulsets',
  'gamedeployments/status',
  'gamestatefulsets/status',
  'hookruns',
  'hookruns/status',
] as const;

/** Starts the proxy on a free loopback port. */
export async function startFaultProxy(options: FaultProxyOptions): Promise<FaultProxy> {
  const target = 'url' in options.target ? options.target : readUpstreamTarget(options.target.kubeconfigPath);
  const upstream = createUpstream(target);
  const core = new ProxyCore(upstream, options.countedResources ?? DEFAULT_COUNTED_RESOURCES);
  const server = createServer((request, response) => void core.serve(request, response));
  const url = await listen(server);
  const directory = await mkdtemp(join(tmpdir(), 'holdfast-fault-proxy-'));
  const kubeconfigPath = join(directory, 'kubeconfig');
  writeProxyKubeconfig(kubeconfigPath, url, target.token);
  const close = async () => {
    core.reset();
    upstream.close();
    await stopServer(server);
    await rm(directory, { recursive: true, force: true });
  };
  return exposeProxy(core, { url, kubeconfigPath, close });
}

function exposeProxy(core: ProxyCore, endpoint: Pick<FaultProxy, 'url' | 'kubeconfigPath' | 'close'>): FaultProxy {
  const { writes, watches } = core;
  return {
    ...endpoint,
    get writes() {
      return writes.records;
    },
    get commits() {
      return writes.records.filter((write) => write.commit !== undefined).length;
    },
    afterCommit: (selector, act) => writes.armCommit(selector, act),
    dropResponse: (selector) => writes.armCommit(selector, () => undefined),
    holdWrite: (selector, options) => writes.armHold(selector, options?.releaseAfterMs),
    delay: (delayMs, matches = () => true) => core.delays.push({ delayMs, matches }),
    throttle(matches) {
      core.isThrottled = matches;
    },
    stopWatch: (resource, mode = 'withhold') => watches.stop(resource, mode),
    resumeWatch: (resource) => watches.resume(resource),
    countWatches: (resource) => watches.countOpen(resource),
    reset: () => core.reset(),
  };
}

interface Delay {
  delayMs: number;
  matches: (request: ApiRequest) => boolean;
}

/** Forwards requests and responses, applying the currently armed faults. */
class ProxyCore {
  readonly writes = new WriteFaults();
  readonly watches = new WatchFaults();
  delays: Delay[] = [];
  isThrottled: ((request: ApiRequest) => boolean) | undefined;
  readonly #upstream: Upstream;
  readonly #counted: ReadonlySet<string>;

  constructor(upstream: Upstream, counted: readonly string[]) {
    this.#upstream = upstream;
    this.#counted = new Set(counted);
  }

  reset(): void {
    this.delays = [];
    this.isThrottled = undefined;
    this.writes.reset();
    this.watches.resumeAll();
  }

  /** Never throws. Any error resets the client's connection. */
  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    response.on('error', () => undefined);
    try {
      await this.#route(parseApiRequest(request.method ?? 'GET', request.url ?? '/'), request, response);
    } catch {
      resetConnection(response);
    }
  }

  async #route(apiRequest: ApiRequest, request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (this.isThrottled?.(apiRequest))
      return void response.writeHead(429, { 'retry-after': '1' }).end('Too many requests, please try again later.\n');
    if (apiRequest.kind === 'watch') return this.#serveWatch(apiRequest, request, response);
    if (apiRequest.kind === 'write' && this.#counted.has(apiRequest.resource))
      return this.#serveWrite(apiRequest, request, response);
    await this.#applyDelays(apiRequest);
    const upstreamResponse = await this.#forward(request, await buffer(request));
    response.writeHead(upstreamResponse.statusCode ?? 502, endToEndHeaders(upstreamResponse.headers));
    await pipeline(upstreamResponse, response);
  }

  async #serveWatch(apiRequest: ApiRequest, request: IncomingMessage, response: ServerResponse): Promise<void> {
    await this.#applyDelays(apiRequest);
    if (this.watches.isCut(apiRequest.resource)) return resetConnection(response);
    const upstreamResponse = await this.#forward(request, Buffer.alloc(0));
    if (response.destroyed || this.watches.isCut(apiRequest.resource)) {
      upstreamResponse.destroy();
      return resetConnection(response);
    }
    response.writeHead(upstreamResponse.statusCode ?? 502, endToEndHeaders(upstreamResponse.headers));
    response.flushHeaders();
    this.watches.attach(apiRequest.resource, upstreamResponse, response);
  }

  /** Buffers the whole body before forwarding, so a client killed while sending writes nothing. */
  async #serveWrite(apiRequest: ApiRequest, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = await buffer(request);
    const write = this.writes.recordArrival(apiRequest, request.headers['user-agent'] ?? '');
    await this.#applyDelays(apiRequest);
    if ((await this.writes.waitIfHeld(write)) === 'discard') {
      write.outcome = 'discarded';
      return resetConnection(response);
    }
    const upstreamResponse = await this.#deliver(write, request, body);
    const fault = this.writes.takeCommitFault(write);
    if (fault) await fault.act(write);
    if (fault || response.destroyed) {
      write.outcome = 'dropped';
      return resetConnection(response);
    }
    response.writeHead(upstreamResponse.status, upstreamResponse.headers).end(upstreamResponse.body);
    write.outcome = 'responded';
  }

  async #deliver(write: WriteRecord, request: IncomingMessage, body: Buffer) {
    try {
      const upstreamResponse = await this.#forward(request, body);
      const received = await buffer(upstreamResponse);
      this.writes.recordResponse(write, upstreamResponse.statusCode ?? 502);
      return {
        status: upstreamResponse.statusCode ?? 502,
        headers: endToEndHeaders(upstreamResponse.headers),
        body: received,
      };
    } catch (error) {
      write.outcome = 'unreachable';
      throw error;
    }
  }

  #forward(request: IncomingMessage, body: Buffer): Promise<IncomingMessage> {
    const headers: Record<string, string | string[] | undefined> = endToEndHeaders(request.headers);
    delete headers.host;
    if (body.length > 0 || request.method !== 'GET') headers['content-length'] = String(body.length);
    if (headers.authorization === undefined && this.#upstream.token !== undefined) {
      headers.authorization = `Bearer ${this.#upstream.token}`;
    }
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
    const upstreamRequest = this.#upstream.request({ method: request.method, path: request.url, headers });
    upstreamRequest.once('response', resolve).on('error', reject).end(body);
    return promise;
  }

  async #applyDelays(apiRequest: ApiRequest): Promise<void> {
    const delayMs = this.delays
      .filter(({ matches }) => matches(apiRequest))
      .reduce((sum, delay) => sum + delay.delayMs, 0);
    if (delayMs > 0) await sleep(delayMs);
  }
}

/** Removes hop-by-hop headers (RFC 9110 §7.6.1). */
function endToEndHeaders<T extends Record<string, unknown>>(headers: T): T {
  const copy = { ...headers };
  for (const name of ['connection', 'keep-alive', 'transfer-encoding', 'te', 'trailer', 'upgrade']) delete copy[name];
  return copy;
}

async function listen(server: Server): Promise<string> {
  // Disable timeouts: a connection closed by the proxy would look like an injected fault.
  server.keepAliveTimeout = 0;
  server.requestTimeout = 0;
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  server.once('error', reject).listen(0, '127.0.0.1', resolve);
  await promise;
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function stopServer(server: Server): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  server.close(() => resolve());
  server.closeAllConnections();
  await promise;
}
