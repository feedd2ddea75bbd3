/** Checks a disk file before qemu opens it. The file can come from a user's claim, which no import has inspected. */
import { open, stat } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { AgentError, messageOf } from '../../agent-common/failure.ts';
import { inspectImage } from './inspect.ts';
import { claimDisk, type RootDisk } from './root-disk.ts';

const QCOW2_MAGIC = Buffer.from('QFI\xfb', 'latin1');

/**
 * @param wasBooted Whether this VM has run with the disk. Its guest may then have written anything to a raw disk.
 * @throws AgentError that names `field`.
 */
export async function checkDisk({ path, format }: RootDisk, field: string, wasBooted: boolean): Promise<void> {
  const refuse = (problem: string): never => {
    throw new AgentError('InvalidImage', `${field}: ${basename(path)} ${problem}`);
  };
  const stats = await stat(path);
  if (!stats.isFile()) refuse('is not a regular file');
  if (stats.size === 0) refuse('is empty');
  const isQcow2 = await hasQcow2Magic(path, field);
  if (format === 'qcow2') {
    if (!isQcow2) refuse('is not a qcow2 file. If it is a raw disk, rename it to root.raw');
    await inspectImage(path, field);
  } else if (isQcow2 && !wasBooted && path === claimDisk(dirname(path)).path) {
    refuse('must be a raw disk, but is a qcow2 file. Rename it to root.qcow2');
  }
}

/** Opens the file as qemu will, to report missing permissions. */
async function hasQcow2Magic(path: string, field: string): Promise<boolean> {
  const file = await open(path, 'r+').catch((error) => {
    throw new AgentError('StartFailed', `${field}: the disk cannot be opened for writing: ${messageOf(error)}`);
  });
  try {
    const { buffer } = await file.read(Buffer.alloc(QCOW2_MAGIC.length));
    return buffer.equals(QCOW2_MAGIC);
  } finally {
    await file.close();
  }
}
