/** Connects a serial console to the standard streams of this process. */
import { checkConsoleStatus } from '../../client/compute-node/pod-session.ts';
import type { ExecSession } from '../../kubernetes/exec-session.ts';

/** Ctrl-] */
const ESCAPE_BYTE = 0x1d;
/** A serial port has no end of output, so silence stands in for it once piped input has ended. */
const SILENCE_MS = 2_000;
/** On a terminal, Ctrl-] must work even if the connection hangs. This is the time left to send the last input. */
const DETACH_TIMEOUT_MS = 250;

export async function printOutput(session: ExecSession): Promise<void> {
  session.output.pipe(process.stdout);
  checkConsoleStatus(await session.closed);
}

/** Returns when the command exits, the user presses Ctrl-] or piped input is finished. Only a terminal gets `banner`. */
export async function attach(session: ExecSession, banner: string): Promise<void> {
  const { stdin, stderr } = process;
  const { input } = session;
  session.output.pipe(process.stdout);
  const detach = (): void => {
    stdin.pause();
    if (stdin.isTTY) void session.close(DETACH_TIMEOUT_MS);
    else input.end();
  };
  if (stdin.isTTY) {
    // Raw mode passes Ctrl-C and line editing to the guest.
    stdin.setRawMode(true);
    stderr.write(`${banner}\n`);
  }
  stdin.on('data', (chunk: Buffer) => {
    const escapeAt = chunk.indexOf(ESCAPE_BYTE);
    input.write(escapeAt === -1 ? chunk : chunk.subarray(0, escapeAt));
    if (escapeAt !== -1) detach();
  });
  stdin.once('end', () => {
    const silence = setTimeout(detach, SILENCE_MS).unref();
    session.output.on('data', () => silence.refresh());
  });
  const status = await session.closed;
  if (stdin.isTTY) {
    stdin.setRawMode(false);
    stderr.write('\n');
  }
  stdin.destroy();
  if (status !== undefined || !input.writableEnded) checkConsoleStatus(status);
}
