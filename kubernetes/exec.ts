/** Runs a command through `pods/exec` and collects its output. */
import { on } from 'node:events';
import type { WebSocket } from 'ws';
import type { RestConfig } from './credentials.ts';
import { errorFromStatus, type KubernetesStatus } from './error-classification.ts';
import { ApiError } from './errors.ts';
import { CHANNEL, connectExec, type ExecCommand, PROTOCOL_V4, rejectOnRefusal } from './exec-socket.ts';

export interface ExecOptions extends ExecCommand {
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

/** Uses a connection of its own, which is closed on return. `options.signal` must enforce the timeout. */
export async function runCommand(config: RestConfig, path: string, options: ExecOptions): Promise<ExecResult> {
  options.signal?.throwIfAborted();
  const socket = connectExec(config, path, options, [PROTOCOL_V4]);
  try {
    return await Promise.race([readResult(socket, options), rejectOnRefusal(socket)]);
  } finally {
    socket.terminate();
  }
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
