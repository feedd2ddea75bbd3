/** A proxy on loopback that serves some collections itself, and passes all other requests to the stack's API server. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createSecureServer, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { Agent } from 'undici';
import type { Pod } from '../../../crds/kubernetes.ts';
import { readCredentials } from '../../devstack/credentials.ts';
import type { Devstack } from '../../devstack/stack.ts';
import { type Collection, type Filter, parseFilter } from './collection.ts';

export interface Simulation {
  /** By the plural name of the resource. */
  collections: Record<string, Collection>;
  /** Returns the JSON of the stored pod. */
  createPod(pod: Pod): string;
  /** If false, watch-lists are declined, and the controller lists in pages. */
  hasWatchList: boolean;
}

export interface SimulatedApiServer {
  url: string;
  /** The successful writes to a Lease, timed by `performance.now()`. */
  leaseWrites: { atMs: number; isRelease: boolean }[];
  /** Requests for the simulated collections that the simulation does not cover. They invalidate a measurement. */
  unsupported: string[];
  close(): Promise<void>;
}

const PATH =
  /^\/(?:api\/v1|apis\/(?:apps|discovery\.k8s\.io)\/v1)(?:\/namespaces\/(?<namespace>[^/]+))?\/(?<plural>[^/]+)(?<rest>.*)$/;
const NOT_FOUND = JSON.stringify({ kind: 'Status', status: 'Failure', reason: 'NotFound', code: 404 });
const JSON_CONTENT = { 'content-type': 'application/json' };

export async function startSimulatedApiServer(stack: Devstack, simulation: Simulation): Promise<SimulatedApiServer> {
  const { certDir, caFile, server: origin } = readCredentials(stack.dir, stack.ports.apiserver);
  const cert = readFileSync(caFile);
  const upstream = new Agent({ connect: { ca: cert }, bodyTimeout: 0 });
  const leaseWrites: SimulatedApiServer['leaseWrites'] = [];
  const unsupported: string[] = [];
  const handle = async (request: Http2ServerRequest, response: Http2ServerResponse): Promise<void> => {
    const url = new URL(request.url, origin);
    const closed = new AbortController();
    response.once('close', () => closed.abort());
    const { namespace, plural = '', rest = '' } = PATH.exec(url.pathname)?.groups ?? {};
    const collection = simulation.collections[plural];
    const filter = parseFilter(namespace, url.searchParams.get('labelSelector'));
    if (collection === undefined) {
      const body = await forward(upstream, url, request, response, closed.signal);
      const isLeaseWrite =
        request.method === 'PATCH' && url.pathname.includes('/leases/') && !url.searchParams.has('dryRun');
      if (isLeaseWrite && response.statusCode === 200)
        leaseWrites.push({ atMs: performance.now(), isRelease: JSON.parse(body ?? '').spec.holderIdentity === '' });
    } else if (request.method === 'GET' && rest === '' && filter !== undefined) {
      await read(collection, { filter, query: url.searchParams, signal: closed.signal }, simulation, response);
    } else if (request.method === 'GET' && rest !== '') {
      const found = collection.find(rest.slice(1));
      response.writeHead(found === undefined ? 404 : 200, JSON_CONTENT).end(found ?? NOT_FOUND);
    } else if (request.method === 'POST' && plural === 'pods' && rest === '' && !url.searchParams.has('dryRun')) {
      const created = simulation.createPod(JSON.parse(await text(request)) as Pod);
      response.writeHead(201, JSON_CONTENT).end(created);
    } else {
      unsupported.push(`${request.method} ${request.url}`);
      response.writeHead(405).end();
    }
  };
  const tls = { cert, key: readFileSync(join(certDir, 'apiserver.key')), allowHTTP1: true, maxSessionMemory: 1_000 };
  // A handler fails whenever the controller ends a watch.
  const server = createSecureServer(tls, (request, response) => {
    handle(request, response).catch(() => response.destroy());
  });
  const sockets = new Set<Socket>();
  server.on('connection', (socket: Socket) => sockets.add(socket));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const close = async (): Promise<void> => {
    server.close();
    for (const socket of sockets) socket.destroy();
    await upstream.destroy();
  };
  return { url: `https://127.0.0.1:${(server.address() as AddressInfo).port}`, leaseWrites, unsupported, close };
}

async function read(
  collection: Collection,
  { filter, query, signal }: { filter: Filter; query: URLSearchParams; signal: AbortSignal },
  { hasWatchList }: Simulation,
  response: Http2ServerResponse,
): Promise<void> {
  const isWatchList = query.has('sendInitialEvents');
  if (query.get('includeObject') === 'None') {
    // No simulated pod ends, so the field selector selects them all.
    response.writeHead(200, JSON_CONTENT).end(collection.listTable(filter));
  } else if (!query.has('watch')) {
    const page = collection.listPage(filter, Number(query.get('limit') ?? Infinity), query.get('continue'));
    response.writeHead(200, JSON_CONTENT).end(page);
  } else if (isWatchList && !hasWatchList) {
    response.writeHead(422).end();
  } else {
    const from = isWatchList ? 'watch-list' : Number(query.get('resourceVersion'));
    await pipeline(collection.watch(filter, from, signal), response.writeHead(200, JSON_CONTENT));
  }
}

/** Returns the body of the request. */
async function forward(
  upstream: Agent,
  { origin, pathname, search }: URL,
  request: Http2ServerRequest,
  response: Http2ServerResponse,
  signal: AbortSignal,
): Promise<string | undefined> {
  const names = ['accept', 'authorization', 'content-type', 'user-agent'];
  const headers = Object.fromEntries(names.map((name) => [name, request.headers[name]]));
  const body = request.method === 'GET' ? undefined : await text(request);
  const path = pathname + search;
  const answer = await upstream.request({ origin, path, method: request.method, headers, body, signal });
  await pipeline(answer.body, response.writeHead(answer.statusCode, JSON_CONTENT));
  return body;
}
