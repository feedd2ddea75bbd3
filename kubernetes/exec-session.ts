/** An interactive command through `pods/exec`, with backpressure in both directions. */
import { once } from 'node:events';
import { Readable, Writable } from 'node:stream';
import type { WebSocket } from 'ws';
import type { RestConfig } from './credentials.ts';
import { CHANNEL, connectExec, type ExecCommand, PROTOCOL_V4, PROTOCOL_V5, rejectOnRefusal } from './exec-socket.ts';

export interface ExecSessionOptions extends ExecCommand {
  /** Whether the command gets a standard input. */
  stdin: boolean;
  onStderr: (data: Buffer) => void;
  /** Cancels only the handshake. */
  signal?: AbortSignal;
}

export interface ExecStatus {
  status?: string;
  message?: string;
}

export interface ExecSession {
  input: Writable;
  /** Ends when the connection closes. */
  output: Readable;
  /** Resolves when the connection closes, with the command's exit status if that has arrived. */
  closed: Promise<ExecStatus | undefined>;
  /** Ends the input, and gives the command `graceMs` to take the rest of it and exit. */
  close(graceMs: number): Promise<void>;
}

/** There is no TTY in the pod. `options.signal` must enforce the timeout of the handshake. */
export async function openSession(config: RestConfig, path: string, options: ExecSessionOptions): Promise<ExecSession> {
  options.signal?.throwIfAborted();
  const socket = connectExec(config, path, options, [PROTOCOL_V5, PROTOCOL_V4]);
  // Output can arrive together with the handshake, so the listeners come first.
  const session = createSession(socket, options);
  try {
    await Promise.race([once(socket, 'open', { signal: options.signal }), rejectOnRefusal(socket)]);
    return session;
  } catch (error) {
    socket.terminate();
    throw error;
  }
}

function createSession(socket: WebSocket, { onStderr }: ExecSessionOptions): ExecSession {
  let status: ExecStatus | undefined;
  const input = createInput(socket);
  const output = new Readable({ read: () => socket.resume() });
  socket.on('message', (message: Buffer) => {
    const data = message.subarray(1);
    if (data.length === 0) return;
    if (message[0] === CHANNEL.stdout && !output.push(data)) socket.pause();
    if (message[0] === CHANNEL.stderr) onStderr(data);
    if (message[0] !== CHANNEL.status) return;
    status = parseStatus(data);
    socket.terminate();
  });
  const closed = new Promise<ExecStatus | undefined>((resolve) => {
    socket.once('close', () => {
      output.push(null);
      resolve(status);
    });
  });
  async function close(graceMs: number): Promise<void> {
    input.end();
    const timeout = setTimeout(() => socket.terminate(), graceMs);
    await closed;
    clearTimeout(timeout);
  }
  return { input, output, closed, close };
}

/** Writes never fail: `closed` reports a lost connection. */
function createInput(socket: WebSocket): Writable {
  return new Writable({
    write: (data: Buffer, _encoding, done) =>
      socket.send(Buffer.concat([Buffer.of(CHANNEL.stdin), data]), () => done()),
    final(done): void {
      if (socket.protocol === PROTOCOL_V5) socket.send(Buffer.of(CHANNEL.close, CHANNEL.stdin));
      else socket.close();
      done();
    },
  });
}

function parseStatus(data: Buffer): ExecStatus {
  try {
    return JSON.parse(data.toString()) as ExecStatus;
  } catch {
    return { status: 'Failure', message: data.toString() };
  }
}
