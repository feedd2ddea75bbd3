/**
 * The WebSocket of `pods/exec`. The Exec class of `@kubernetes/client-node` does not fit: it cannot cancel a handshake,
 * has no backpressure, and discards the server's reason for a refusal.
 */
import type { IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { WebSocket } from 'ws';
import type { RestConfig } from './credentials.ts';
import { errorFromResponse } from './error-classification.ts';

export interface ExecCommand {
  container: string;
  /** The argument vector. No shell is involved. */
  command: readonly string[];
}

/** The API server relays v4 unchanged, so the exit status comes from the container runtime itself. */
export const PROTOCOL_V4 = 'v4.channel.k8s.io';
/** Only adds a way to close standard input. The API server translates it. */
export const PROTOCOL_V5 = 'v5.channel.k8s.io';
/** The first byte of each message. */
export const CHANNEL = { stdin: 0, stdout: 1, stderr: 2, status: 3, close: 255 } as const;
/** Load balancers close idle connections, often after a minute. */
const PING_INTERVAL_MS = 20_000;

export function connectExec(
  config: RestConfig,
  path: string,
  { container, command, stdin }: ExecCommand & { stdin?: boolean },
  protocols: string[],
): WebSocket {
  const query = new URLSearchParams({ container, stdout: 'true', stderr: 'true', ...(stdin && { stdin: 'true' }) });
  for (const argument of command) query.append('command', argument);
  const socket = new WebSocket(`${config.origin}${config.basePath}${path}?${query}`, protocols, {
    ...config.tls,
    agent: config.proxyAgent,
    headers: config.headers,
    perMessageDeflate: false,
  });
  keepAlive(socket);
  // Terminating during the handshake emits an error, which would crash the process without a listener.
  return socket.on('error', () => undefined);
}

/** Sends pings until the socket closes. */
export function keepAlive(socket: WebSocket): void {
  const pings = setInterval(() => {
    if (socket.readyState === WebSocket.OPEN) socket.ping();
  }, PING_INTERVAL_MS);
  socket.once('close', () => clearInterval(pings));
}

/** Rejects with an ApiError if the server refuses the handshake, and otherwise never settles. */
export async function rejectOnRefusal(socket: WebSocket): Promise<never> {
  const response = await new Promise<IncomingMessage>((resolve) => {
    socket.once('unexpected-response', (_request, refusal) => resolve(refusal));
  });
  throw errorFromResponse(response.statusCode ?? 0, await text(response));
}
