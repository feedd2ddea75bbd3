/** The server for /metrics, /healthz and /readyz. One port takes both HTTP, for the probes, and HTTPS, for tokens. */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { createSecureContext, type SecureContext, TLSSocket } from 'node:tls';
import { HOOK_REFUSAL, isHookRequest } from '../activities/hooks/http/hook-header.ts';
import { formatErrorLine, UserFacingError } from '../core/errors.ts';
import type { CheckAccess, Verdict } from './metrics/access.ts';

const TLS_HANDSHAKE = 0x16;
const IDLE_MS = 60_000;
const CERTIFICATE_MS = 3_650 * 86_400_000;
const REFUSALS: Record<Exclude<Verdict, 'allowed'>, [status: number, text: string]> = {
  unauthorized: [401, 'send a bearer token that the API server accepts'],
  forbidden: [403, 'this user may not get /metrics: bind the ClusterRole holdfast-metrics-reader'],
  busy: [429, 'other tokens are being checked: try again'],
  unknown: [503, 'the API server did not check the token: see the log of this pod'],
};

export interface HealthSource {
  /**
   * `unhealthy` and `unready` return the reasons why the liveness or readiness probe fails. Empty if it passes.
   * Anybody can read them, so they must name no namespace and no object.
   */
  unhealthy(): string[];
  unready(): string[];
  /** For /readyz/admission. Defaults to `unready`. */
  unreadyForAdmission?(): string[];
  metrics(): Promise<{ contentType: string; text: string }>;
}

interface HealthServer {
  /** `http://host:port`, with the port that was actually bound. */
  url: string;
  stop(): Promise<void>;
}

/** @throws UserFacingError if the address cannot be bound. */
export async function startHealthServer(
  listen: { host: string; port: number },
  source: HealthSource,
  checkAccess: CheckAccess,
): Promise<HealthServer> {
  const server = createServer((request, response) => {
    if (isHookRequest(request)) return sendText(response, 403, HOOK_REFUSAL);
    void handleRequest(request, response, source, checkAccess).catch((error: unknown) =>
      sendText(response, 500, formatErrorLine(error)),
    );
  });
  // The HTTP server gets a connection once its first byte has shown whether it needs TLS.
  const serve = server.listeners('connection')[0]!.bind(server);
  const sockets = new Set<Socket>();
  let context: Promise<SecureContext> | undefined;
  const route = async (socket: Socket): Promise<void> => {
    const start: Buffer | null = socket.read(1);
    if (start === null) return void socket.destroy();
    socket.unshift(start);
    if (start[0] !== TLS_HANDSHAKE) return void serve(socket);
    // Or a handshake that its client gives up would stay open.
    socket.allowHalfOpen = false;
    context ??= createSelfSigned();
    serve(new TLSSocket(socket, { isServer: true, secureContext: await context }));
  };
  server.removeAllListeners('connection').on('connection', (socket: Socket) => {
    const close = (): void => void socket.destroy();
    sockets.add(socket.on('error', close).once('close', () => sockets.delete(socket)));
    socket.setTimeout(IDLE_MS, close).once('readable', () => route(socket).catch(close));
  });
  const { promise: listening, resolve, reject } = Promise.withResolvers<void>();
  server.once('error', reject).listen(listen.port, listen.host || undefined, resolve);
  try {
    await listening;
  } catch (cause) {
    throw new UserFacingError(`Cannot listen on ${listen.host}:${listen.port} (--listen): ${formatErrorLine(cause)}`, {
      cause,
    });
  }
  const address = server.address();
  const port = typeof address === 'object' && address !== null ? address.port : listen.port;
  const host = listen.host || '0.0.0.0';
  return {
    url: `http://${host.includes(':') ? `[${host}]` : host}:${port}`,
    async stop() {
      for (const socket of sockets) socket.destroy();
      await new Promise((closed) => server.close(closed));
    },
  };
}

/** Like the default certificate of kube-controller-manager, it hides the token but proves nothing. */
async function createSelfSigned(): Promise<SecureContext> {
  // It stays out of the memory of a process that nobody scrapes.
  const { createAuthority } = await import('./temporal/built-in/x509.ts');
  const { certificate, key } = await createAuthority('holdfast', {
    fromMs: Date.now(),
    untilMs: Date.now() + CERTIFICATE_MS,
  });
  return createSecureContext({ cert: certificate, key });
}

async function handleRequest(
  { url = '/', headers, socket }: IncomingMessage,
  response: ServerResponse,
  source: HealthSource,
  checkAccess: CheckAccess,
): Promise<void> {
  switch (url.split('?', 1)[0]) {
    case '/healthz':
      return sendProbeResult(response, source.unhealthy());
    case '/readyz':
      return sendProbeResult(response, source.unready());
    case '/readyz/admission':
      return sendProbeResult(response, source.unreadyForAdmission?.() ?? source.unready());
    case '/metrics': {
      if (!(socket instanceof TLSSocket)) return sendText(response, 426, 'use https on this port, with a bearer token');
      const token = /^Bearer (\S+)$/i.exec(headers.authorization ?? '')?.[1];
      const verdict = token === undefined ? 'unauthorized' : await checkAccess(token, socket.remoteAddress);
      if (verdict !== 'allowed') return sendText(response, ...REFUSALS[verdict]);
      const { contentType, text } = await source.metrics();
      response.setHeader('content-type', contentType);
      response.end(text);
      return;
    }
    default:
      sendText(response, 404, 'not found: use /metrics, /healthz or /readyz');
  }
}

function sendProbeResult(response: ServerResponse, problems: string[]): void {
  if (problems.length === 0) sendText(response, 200, 'ok');
  else sendText(response, 503, problems.join('\n'));
}

function sendText(response: ServerResponse, status: number, text: string): void {
  if (!response.headersSent) response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' });
  response.end(`${text}\n`);
}
