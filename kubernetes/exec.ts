/**
 * Runs a command through `pods/exec` and collects its output. The Exec class of `@kubernetes/client-node` does not fit:
 * it cannot cancel a handshake, and it discards the server's reason for a refusal.
 */
import { on } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { WebSocket } from 'ws';
import type { RestConfig } from './credentials.ts';
import { errorFromResponse, errorFromStatus, type KubernetesStatus } from './error-classification.ts';
import { ApiError } from './errors.ts';

export interface ExecOptions {
  container: string;
  /** The argument vector. No shell is involved. */
  command: readonly string[];
  /** Includes the time to connect. */
  timeoutMs: number;
  /** For standard output and standard error together. */
  maxOutputBytes: number;
  signal?: AbortSignal;
}

export interface ExecResult {
  exitCode: number;
  stdout: string;
  stderr: string;
}

/**
 * The API server relays v4 unchanged, so the exit status comes from the container runtime itself. It translates v5,
 * which only adds a way to close standard input.
 */
const PROTOCOL = 'v4.channel.k8s.io';
/** The first byte of each message. */
const CHANNEL = { stdout: 1, stderr: 2, status: 3 } as const;
/** Load balancers close idle connections, often after a minute. */
const PING_INTERVAL_MS = 20_000;

/** Uses a connection of its own, which is closed on return. `options.signal` must enforce the timeout. */
export async function runCommand(config: RestConfig, path: string, options: ExecOptions): Promise<ExecResult> {
  options.signal?.throwIfAborted();
  const socket = connect(config, path, options);
  const pings = setInterval(() => {
    if (socket.readyState === WebSocket.OPEN) socket.ping();
  }, PING_INTERVAL_MS);
  try {
    return await Promise.race([readResult(socket, options), rejectOnRefusal(socket)]);
  } finally {
    clearInterval(pings);
    // Terminating during the handshake emits an error, which would crash the process without a listener.
    socket.on('error', () => undefined).terminate();
  }
}

function connect(config: RestConfig, path: string, { container, command }: ExecOptions): WebSocket {
  const query = new URLSearchParams({ container, stdout: 'true', stderr: 'true' });
  for (const argument of command) query.append('command', argument);
  return new WebSocket(`${config.origin}${config.basePath}${path}?${query}`, PROTOCOL, {
    ...config.tls,
    agent: config.proxyAgent,
    headers: config.headers,
    perMessageDeflate: false,
  });
}

async function rejectOnRefusal(socket: WebSocket): Promise<never> {
  const response = await new Promise<IncomingMessage>((resolve) => {
    socket.once('unexpected-response', (_request, refusal) => resolve(refusal));
  });
  throw errorFromResponse(response.statusCode ?? 0, await text(response));
}

async function readResult(socket: WebSocket, { maxOutputBytes, signal }: ExecOptions): Promise<ExecResult> {
  const stdout: Buffer[] = [];
  const stderr: Buffer[] = [];
  let outputBytes = 0;
  const messages = on(socket, 'message', { signal, close: ['close'] }) as AsyncIterable<[Buffer]>;
  for await (const [message] of messages) {
    const data = message.subarray(1);
    if (data.length === 0) continue;
    if (message[0] === CHANNEL.status) {
      const exitCode = parseExitCode(data);
      return { exitCode, stdout: Buffer.concat(stdout).toString(), stderr: Buffer.concat(stderr).toString() };
    }
    outputBytes += data.length;
    if (outputBytes > maxOutputBytes) {
      throw new ApiError(`the output is larger than ${maxOutputBytes} bytes`, { reason: 'other', sent: true });
    }
    (message[0] === CHANNEL.stdout ? stdout : stderr).push(data);
  }
  throw new ApiError('the connection closed before the command exited', { reason: 'network', sent: true });
}

/** @throws ApiError if the command could not be started. */
function parseExitCode(data: Buffer): number {
  const status = JSON.parse(data.toString()) as KubernetesStatus & { status?: string };
  if (status.status === 'Success') return 0;
  const exitCode = Number(status.details?.causes?.find(({ reason }) => reason === 'ExitCode')?.message);
  if (Number.isInteger(exitCode) && exitCode !== 0) return exitCode;
  throw errorFromStatus(status, status.code ?? 500);
}
