/** File operations of the agent. */
import { closeSync, constants, openSync, readFileSync, renameSync, writeFileSync, writeSync } from 'node:fs';
import { open, rename } from 'node:fs/promises';
import { dirname } from 'node:path';
import { hasCode } from '../agent-common/failure.ts';

/**
 * Opens a file in a directory that qemu can write, or returns undefined if there is none. Links are refused, because
 * a compromised qemu could point one at the agent's token.
 */
export function openShared(path: string, flags: number = constants.O_RDONLY): number | undefined {
  try {
    return openSync(path, flags | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  } catch (error) {
    // ENXIO is a FIFO without a reader.
    if (hasCode(error, 'ENOENT', 'ENXIO')) return undefined;
    throw error;
  }
}

export function readShared(path: string): Buffer | undefined {
  const file = openShared(path);
  if (file === undefined) return undefined;
  try {
    return readFileSync(file);
  } finally {
    closeSync(file);
  }
}

/** Never blocks. Returns how many bytes fitted, or undefined if no process has the FIFO open for reading. */
export function writeToFifo(path: string, data: Buffer): number | undefined {
  const fifo = openShared(path, constants.O_WRONLY);
  if (fifo === undefined) return undefined;
  try {
    return writeSync(fifo, data);
  } catch (error) {
    if (hasCode(error, 'EAGAIN', 'EPIPE')) return 0;
    throw error;
  } finally {
    closeSync(fifo);
  }
}

export function writeAtomically(path: string, content: string): void {
  writeFileSync(`${path}.tmp`, content);
  renameSync(`${path}.tmp`, path);
}

/** After a power loss, `to` is either as it was or complete. */
export async function renameDurably(from: string, to: string): Promise<void> {
  await fsync(from);
  await rename(from, to);
  await fsync(dirname(to));
}

export async function fsync(path: string): Promise<void> {
  const file = await open(path);
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}
