/** The dashboard's HTTP server. It has a few fixed endpoints, and is no proxy for the Kubernetes API. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Duplex } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { WebSocketServer } from 'ws';
import { sendAudit } from '../pages/audit.ts';
import { sendCommand } from '../pages/commands.ts';
import type { PageContext } from '../pages/context.ts';
import { sendEdit } from '../pages/edits/request.ts';
import { streamPage } from '../pages/stream.ts';
import { AUDIT_PATH, COMMANDS_PATH, CONSOLE_PATH, EDITS_PATH, type Reply, STREAM_PATH } from '../protocol/api.ts';
import { CONSOLE_PROTOCOL, MAX_INPUT_BYTES } from '../protocol/console.ts';
import { type Access, type Caller, checkHostAndOrigin } from './access.ts';
import { bridgeConsole, endConsole } from './console.ts';
import { sendEvents } from './event-stream.ts';
import { COMMON_HEADERS, describeFailure, type Failure, HttpError, refuseUpgrade, sendReply } from './responses.ts';
import { type StaticFiles, serveStaticFile } from './static-files.ts';
import { StreamLimit } from './stream-limit.ts';

const MAX_BODY_BYTES = 16 * 1024;
/** A login proxy sends its session cookies beside the token, and both grow with the user's groups. */
const MAX_HEADER_BYTES = 64 * 1024;

const SENDERS = new Map([
  [COMMANDS_PATH, sendCommand],
  [EDITS_PATH, sendEdit],
  [AUDIT_PATH, sendAudit],
]);

export interface DashboardOptions {
  /** Defaults to all interfaces. */
  host?: string;
  /** 0 chooses a free port. */
  port: number;
  access: Access;
  /** Answers probes, which know neither the public host nor a token. */
  healthPath?: string;
  /** What every other path starts with, such as `/holdfast`. It has no final slash. */
  basePath?: string;
  files: StaticFiles;
  page: Omit<PageContext, 'client'>;
  /** Called for a fault of the dashboard itself. */
  onError: (error: unknown) => void;
}

export interface DashboardServer {
  port: number;
  /** Waits for the commands that are under way, then ends all streams and consoles. */
  close(): Promise<void>;
}

interface ServerState extends DashboardOptions {
  streams: StreamLimit;
  webSockets: WebSocketServer;
  /** An interrupted one could leave a Command behind that acts much later, or half of a rollback. */
  commands: Set<Promise<void>>;
}

/** @throws the error of `listen`, such as EADDRINUSE. */
export async function startDashboard(options: DashboardOptions): Promise<DashboardServer> {
  const webSockets = new WebSocketServer({
    noServer: true,
    maxPayload: MAX_INPUT_BYTES,
    // The default would choose the first subprotocol, which may be the token.
    handleProtocols: (offered) => offered.has(CONSOLE_PROTOCOL) && CONSOLE_PROTOCOL,
  });
  const state: ServerState = { ...options, streams: new StreamLimit(), webSockets, commands: new Set() };
  const server = createServer({ maxHeaderSize: MAX_HEADER_BYTES }, (request, response) => {
    response.setHeaders(COMMON_HEADERS);
    handleRequest(state, request, response).catch((error: unknown) => {
      const { status, message } = reportFailure(state, error);
      if (response.headersSent) response.destroy();
      else sendReply(response, status, { message });
    });
  });
  server.on('upgrade', (request, socket, head) => {
    // Node has removed its own listener, and a reset connection would crash the process.
    socket.on('error', () => socket.destroy());
    handleUpgrade(state, request, socket, head).catch((error: unknown) => {
      const { status, message } = reportFailure(state, error);
      refuseUpgrade(socket, status, { message });
    });
  });
  await once(server.listen(options.port, options.host), 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    async close(): Promise<void> {
      const closed = once(server.close(), 'close');
      while (state.commands.size > 0) await Promise.allSettled(state.commands);
      // Lets the replies to those commands be written.
      await setImmediate();
      server.closeAllConnections();
      webSockets.close();
      for (const webSocket of webSockets.clients) webSocket.terminate();
      await closed;
    },
  };
}

function reportFailure({ onError }: ServerState, error: unknown): Failure {
  const failure = describeFailure(error);
  if (failure.status === 500) onError(error);
  return failure;
}

async function handleRequest(state: ServerState, request: IncomingMessage, response: ServerResponse): Promise<void> {
  if (state.healthPath !== undefined && request.url === state.healthPath) {
    sendReply(response, 200, { message: 'ok' });
    return;
  }
  checkHostAndOrigin(state.access, request);
  const { pathname, searchParams } = parseUrl(request, state.basePath);
  if (!pathname.startsWith('/api/')) {
    requireMethod(request, response, 'GET', 'HEAD');
    serveStaticFile(state, pathname, request, response);
    return;
  }
  const ended = new AbortController();
  response.once('close', () => ended.abort());
  const caller = await state.access.authenticate(request);
  const send = SENDERS.get(pathname);
  try {
    if (pathname === STREAM_PATH) {
      requireMethod(request, response, 'GET');
      await serveStream(state, caller, searchParams, response, ended);
    } else if (send !== undefined) {
      requireMethod(request, response, 'POST');
      await serveCommand(state, send(caller.client, await readJsonBody(request)), response);
    } else throw new HttpError(404, 'There is no such endpoint');
  } finally {
    await caller.release();
  }
}

async function serveCommand({ commands }: ServerState, sent: Promise<Reply>, response: ServerResponse): Promise<void> {
  const command = sent.then((reply) => sendReply(response, 200, reply));
  commands.add(command);
  await command.finally(() => commands.delete(command));
}

async function serveStream(
  { access, streams, page }: ServerState,
  { client, user }: Caller,
  query: URLSearchParams,
  response: ServerResponse,
  ended: AbortController,
): Promise<void> {
  const { signal } = ended;
  // The API server checks a watch only when it starts. The page reconnects, with the user's current token.
  const lifetime = access.recheckMs === undefined ? undefined : setTimeout(() => ended.abort(), access.recheckMs);
  try {
    await streams.run(user, () => sendEvents(response, streamPage({ ...page, client }, query, signal), signal));
  } finally {
    clearTimeout(lifetime);
  }
}

/** A browser hides why a handshake failed, so a caller who has access gets every other refusal as a message. */
async function handleUpgrade(
  state: ServerState,
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
): Promise<void> {
  const { access, streams, webSockets } = state;
  checkHostAndOrigin(access, request);
  const { pathname, searchParams } = parseUrl(request, state.basePath);
  const closed = new Promise((resolve) => socket.once('close', resolve));
  const caller = await access.authenticate(request);
  try {
    if (pathname !== CONSOLE_PATH) throw new HttpError(404, 'There is no such WebSocket');
    webSockets.handleUpgrade(request, socket, head, (webSocket) => {
      // The library closes the connection after an error, such as a message that is too large.
      webSocket.on('error', () => undefined);
      streams
        .run(caller.user, () => bridgeConsole(webSocket, caller.client, searchParams, access.recheckMs))
        .catch((error: unknown) => endConsole(webSocket, reportFailure(state, error).message));
    });
    await closed;
  } finally {
    await caller.release();
  }
}

/** The result has no `basePath`. */
function parseUrl({ url = '' }: IncomingMessage, basePath = ''): Pick<URL, 'pathname' | 'searchParams'> {
  // An absolute URL would name a host of its own.
  if (!url.startsWith('/')) throw new HttpError(400, 'The request target must be a path');
  const { pathname, searchParams } = new URL(`http://dashboard${url}`);
  if (!`${pathname}/`.startsWith(`${basePath}/`))
    throw new HttpError(404, `The path must start with ${basePath}. The login proxy must pass it on`);
  return { pathname: pathname.slice(basePath.length), searchParams };
}

function requireMethod({ method = '' }: IncomingMessage, response: ServerResponse, ...allowed: string[]): void {
  if (allowed.includes(method)) return;
  response.setHeader('allow', allowed.join(', '));
  throw new HttpError(405, `The method must be ${allowed.join(' or ')}`);
}

/** Reads the body of a POST request. @throws HttpError unless the body is a small JSON document. */
async function readJsonBody(request: IncomingMessage): Promise<unknown> {
  if (!/^application\/json\s*(;|$)/i.test(request.headers['content-type'] ?? ''))
    throw new HttpError(415, 'The Content-Type header must be application/json');
  try {
    return JSON.parse(await readText(request));
  } catch (error) {
    // A request that was cut off is the caller's fault too.
    throw error instanceof HttpError ? error : new HttpError(400, 'The request is not valid JSON');
  }
}

async function readText(request: IncomingMessage): Promise<string> {
  let body = Buffer.alloc(0);
  // The connection must stay open for the refusal.
  for await (const chunk of request.iterator({ destroyOnReturn: false })) {
    body = Buffer.concat([body, chunk as Buffer]);
    if (body.length > MAX_BODY_BYTES) throw new HttpError(413, `The request is larger than ${MAX_BODY_BYTES} bytes`);
  }
  return body.toString();
}
