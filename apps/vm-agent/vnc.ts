/** VNC sessions: the bytes of one viewer, carried between `pods/exec` and qemu's socket. */
import { once } from 'node:events';
import { connect } from 'node:net';
import type { Readable, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { hasCode } from '../agent-common/failure.ts';
import { vncSocket } from './qemu/arguments.ts';
import { Launcher } from './qemu/launcher.ts';

/** Returns when the viewer or qemu has closed the connection. */
export async function attachVnc(runDirectory: string, input: Readable, output: Writable): Promise<void> {
  const socket = connect(vncSocket(runDirectory));
  await once(socket, 'connect').catch((cause: unknown) => {
    if (!hasCode(cause, 'ENOENT', 'ECONNREFUSED')) throw cause;
    throw new Error(explainMissingSocket(new Launcher(runDirectory)), { cause });
  });
  input.pipe(socket);
  try {
    await pipeline(socket, output);
  } catch (error) {
    // qemu exited with input unread.
    if (!hasCode(error, 'ECONNRESET', 'EPIPE')) throw error;
  } finally {
    input.destroy();
  }
}

const explainMissingSocket = (launcher: Launcher): string =>
  launcher.hasVnc()
    ? 'qemu is not running, or was started without VNC. Start or restart the VM'
    : "The pod's qemu image has no VNC. Upgrade that image, then stop and start the VM";
