/** Serves the SDK over HTTP, and its watch also as a WebSocket. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { unescape as decodeName } from 'node:querystring';
import type { Duplex } from 'node:stream';
import { type DescMessage, type MessageShape, toJsonString } from '@bufbuild/protobuf';
import { Code, ConnectError } from '@connectrpc/connect';
import { parseObject } from '../../core/util/plain-json.ts';
import { readBody, send, sendError } from '../agones-protocol/http.ts';
import { parseMessage } from '../agones-protocol/json.ts';
import { DurationSchema, type GameServer, GameServerSchema, KeyValueSchema } from './generated/sdk_pb.ts';
import { CounterSchema, CounterUpdateSchema, ListSchema, ListValueSchema } from './generated/values_pb.ts';
import { describeUnimplemented } from './grpc.ts';
import type { Sidecar } from './sidecar.ts';

const WATCH_PATH = '/watch/gameserver';
const NAMED_PATH = /^\/v1beta1\/(counters|lists)\/([^/:]+)/;

const format = <T extends DescMessage>(schema: T, message: MessageShape<T>): string =>
  toJsonString(schema, message, { useProtoFieldName: true, alwaysEmitImplicit: true });

const formatChange = (server: GameServer): string => `{"result":${format(GameServerSchema, server)}}`;

const pathOf = ({ url = '' }: IncomingMessage): string => url.split('?', 1)[0] ?? '';

/** The parameter has two spellings. Without it, the keys of the body are the mask. */
function readMask({ url = '' }: IncomingMessage, body: string): string[] {
  const query = new URLSearchParams(url.replace(/^[^?]*/, ''));
  const mask = query.get('updateMask') || query.get('update_mask');
  return mask ? mask.split(',') : Object.keys(parseObject(body) ?? {});
}

/** Some HTTP clients offer an upgrade to HTTP/2 with every request, and expect it to be ignored. */
const shouldUpgradeCallback = ({ headers }: IncomingMessage): boolean => headers.upgrade?.toLowerCase() === 'websocket';

export function createRestServer(sidecar: Sidecar): Server {
  // A connection that the sidecar closes as idle could lose the game's next call.
  const server = createServer(
    { keepAliveTimeout: 0, requestTimeout: 0, noDelay: true, shouldUpgradeCallback },
    (request, response) => {
      serve(sidecar, request, response).catch((error: unknown) => {
        if (!response.headersSent) sendError(response, ConnectError.from(error, Code.Internal));
      });
    },
  );
  return server.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
    socket.on('error', () => socket.destroy());
    upgrade(sidecar, request, socket, head).catch(() => socket.destroy());
  });
}

async function serve(sidecar: Sidecar, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const call = `${request.method} ${pathOf(request)}`;
  if (call === `GET ${WATCH_PATH}`) return await watch(sidecar, response);
  if (call !== 'POST /health')
    return send(response, 200, (await answer(sidecar, request, await readBody(request))) ?? '{}');
  // A client may send all its pings in one body.
  sidecar.ping();
  for await (const _ of request) sidecar.ping();
  send(response, 200, '{}');
}

/** Returns the body of the response, unless that is empty. */
async function answer(sidecar: Sidecar, request: IncomingMessage, body: string): Promise<string | undefined> {
  const path = pathOf(request);
  const name = decodeName(NAMED_PATH.exec(path)?.[2] ?? '');
  const value = (): string => parseMessage(ListValueSchema, body).value;
  const set = (field: 'labels' | 'annotations'): void => {
    const { key, value } = parseMessage(KeyValueSchema, body);
    sidecar.set(field, key, value);
  };
  const calls: Record<string, () => unknown> = {
    'POST /ready': () => sidecar.ready(),
    'POST /allocate': () => sidecar.allocate(),
    'POST /reserve': () => sidecar.reserve(parseMessage(DurationSchema, body).seconds),
    'POST /shutdown': () => sidecar.shutdown(),
    'PUT /metadata/label': () => set('labels'),
    'PUT /metadata/annotation': () => set('annotations'),
    'GET /gameserver': () => format(GameServerSchema, sidecar.get()),
    'GET counters': () => format(CounterSchema, sidecar.getCounter(name)),
    'PATCH counters': async () =>
      format(CounterSchema, await sidecar.updateCounter({ ...parseMessage(CounterUpdateSchema, body), name })),
    'GET lists': () => format(ListSchema, sidecar.getList(name)),
    'PATCH lists': async () =>
      format(
        ListSchema,
        await sidecar.updateList({ ...parseMessage(ListSchema, body), name }, readMask(request, body)),
      ),
    'POST lists:addValue': async () => format(ListSchema, await sidecar.addListValue(name, value())),
    'POST lists:removeValue': async () => format(ListSchema, await sidecar.removeListValue(name, value())),
  };
  const call = calls[`${request.method} ${path.replace(NAMED_PATH, '$1')}`];
  if (call === undefined)
    throw new ConnectError(describeUnimplemented(`${request.method} ${path}`), Code.Unimplemented);
  return (await call()) as string | undefined;
}

async function watch(sidecar: Sidecar, response: ServerResponse): Promise<void> {
  const closed = new AbortController();
  response.once('close', () => closed.abort()).setHeader('content-type', 'application/json');
  for await (const server of sidecar.watch(closed.signal))
    if (!response.write(`${formatChange(server)}\n`)) await once(response, 'drain', { signal: closed.signal });
}

/** Only games of Unreal need the library, so the others do not load it. */
async function upgrade(sidecar: Sidecar, request: IncomingMessage, socket: Duplex, head: Buffer): Promise<void> {
  if (pathOf(request) !== WATCH_PATH)
    return void socket.end('HTTP/1.1 501 Not Implemented\r\nconnection: close\r\n\r\n');
  const { WebSocketServer } = await import('ws');
  // Unreal can send this header empty, which the library refuses. The watch has no subprotocol.
  if (!request.headers['sec-websocket-protocol']?.trim()) delete request.headers['sec-websocket-protocol'];
  const server = new WebSocketServer({ noServer: true, maxPayload: 1024 });
  // Otherwise a game that never learns of its matches would leave no trace.
  server.on('wsClientError', ({ message }) => {
    sidecar.log('a WebSocket handshake was refused', { problem: message });
    socket.end('HTTP/1.1 400 Bad Request\r\nconnection: close\r\n\r\n');
  });
  server.handleUpgrade(request, socket, head, async (client) => {
    const closed = new AbortController();
    client.on('error', () => client.terminate()).once('close', () => closed.abort());
    for await (const server of sidecar.watch(closed.signal))
      await new Promise((sent) => client.send(formatChange(server), sent));
  });
}
