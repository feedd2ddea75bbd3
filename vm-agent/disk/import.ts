/**
 * Turns `spec.image` into the root disk. The file is renamed after each step, so an import can be killed and repeated:
 * import.partial, import.received, import.verified, root.<format>. An init container receives a containerDisk.
 */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { createReadStream, existsSync } from 'node:fs';
import { rename, rm, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { VmDefinition } from '../../core/compute-node/protocol.ts';
import { hasCode, VmError } from '../failure.ts';
import { renameDurably } from '../files.ts';
import { download } from './download.ts';
import { inspectImage } from './inspect.ts';
import { type DiskFormat, findRootDisk, GIB, rootDisk } from './root-disk.ts';

export type ImageSource = Pick<VmDefinition, 'image' | 'sizeGiB'>;

const STALL_MS = 60_000;
/** Limits the download if `sizeGiB` does not. */
const DEFAULT_MAX_GIB = 64;
/** A fully allocated qcow2 file is a little larger than its disk. */
const METADATA_ALLOWANCE = 1.05;
/** qemu refuses direct I/O to a raw file that ends within a block of the storage. */
const BLOCK_BYTES = 4096;

const qemuImg = (...args: string[]): Promise<unknown> =>
  promisify(execFile)('qemu-img', args, { timeout: 600_000, maxBuffer: 2 ** 24 });

/** The caller must hold the directory's lock. @throws VmError, and leaves no file, if the image is refused. */
export async function importDisk(directory: string, source: ImageSource): Promise<void> {
  if (findRootDisk(directory)) return;
  const partial = join(directory, 'import.partial');
  const received = join(directory, 'import.received');
  const verified = join(directory, 'import.verified');
  const remove = (...paths: string[]) => Promise.all(paths.map((path) => rm(path, { force: true })));
  const { url, sha256 } = source.image;
  try {
    if (url !== undefined && !existsSync(verified)) {
      const maxBytes = Math.ceil((source.sizeGiB ?? DEFAULT_MAX_GIB) * GIB * METADATA_ALLOWANCE);
      await remove(received);
      await download(url, partial, { maxBytes, stallMs: STALL_MS });
      await rename(partial, received);
    }
    if (existsSync(received)) {
      if (sha256 !== undefined) await verifyChecksum(received, sha256);
      await renameDurably(received, verified);
    }
    const format = await checkAndResize(verified, source);
    await renameDurably(verified, rootDisk(directory, format).path);
  } catch (error) {
    // After a storage error the received file is kept, because a containerDisk is copied only when the pod starts.
    await (error instanceof VmError ? remove(partial, received, verified) : remove(partial));
    if (hasCode(error, 'ENOSPC', 'EDQUOT'))
      throw new VmError('NoSpace', 'The storage of spec.root has no space for the image');
    throw error;
  }
}

async function verifyChecksum(path: string, expected: string): Promise<void> {
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(path)) hash.update(chunk);
  const actual = hash.digest('hex');
  if (actual !== expected)
    throw new VmError('ChecksumMismatch', `spec.image.sha256 is ${expected}, but the image has the checksum ${actual}`);
}

async function checkAndResize(path: string, { image, sizeGiB }: ImageSource): Promise<DiskFormat> {
  const field = image.url === undefined ? 'spec.image.containerDisk' : 'spec.image.url';
  const { format, virtualBytes } = await inspectImage(path, field);
  const bytes = sizeGiB === undefined ? virtualBytes : sizeGiB * GIB;
  if (bytes < virtualBytes) {
    const needed = Math.ceil(virtualBytes / GIB);
    throw new VmError('DiskTooSmall', `spec.root.sizeGiB is ${sizeGiB}, but the image needs at least ${needed}`);
  }
  if (format === 'raw') {
    await truncate(path, Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES);
    return format;
  }
  await checkQcow2(path, field);
  if (bytes > virtualBytes) await qemuImg('resize', '-f', 'qcow2', path, String(bytes));
  return format;
}

async function checkQcow2(path: string, field: string): Promise<void> {
  try {
    await qemuImg('check', '-q', '-f', 'qcow2', path);
  } catch (error) {
    if (hasCode(error, '1', '2', 'ERR_CHILD_PROCESS_STDIO_MAXBUFFER'))
      throw new VmError('InvalidImage', `${field}: the qcow2 image is truncated or damaged. See qemu-img check`);
    // Exit code 3 reports leaked clusters, which only waste space.
    if (!hasCode(error, '3')) throw error;
  }
}
