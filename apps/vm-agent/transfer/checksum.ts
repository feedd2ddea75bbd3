/** The checksum of a backup in a claim. It is stored with the backup, so its definition must not change. */

import { spawn } from 'node:child_process';
import { createHash, type Hash } from 'node:crypto';
import { once } from 'node:events';
import { constants, existsSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { DISK_DAMAGED } from '../../../core/compute-node/transfer.ts';
import { AgentError } from '../../agent-common/failure.ts';
import { findRootDisk } from '../disk/root-disk.ts';
import { checkWithoutChecksum } from '../old-formats.ts';
import { VARIABLES_FILE } from '../qemu/firmware.ts';

const BLOCK_BYTES = 2 ** 16;
const READ_BYTES = 16 * BLOCK_BYTES;
const ZEROS = Buffer.alloc(BLOCK_BYTES);

/** Covers the root disk's file and the UEFI variables. Blocks of zeros are left out, so a copy without holes has the same sum. */
export async function computeChecksum(directory: string, signal: AbortSignal): Promise<string> {
  const disk = findRootDisk(directory);
  if (!disk) throw new Error('The root disk was removed');
  const hash = createHash('sha256');
  await addFile(hash, disk.format, disk.path, signal);
  const variables = join(directory, VARIABLES_FILE);
  if (existsSync(variables)) await addFile(hash, 'variables', variables, signal);
  return hash.digest('hex');
}

async function addFile(hash: Hash, label: string, path: string, signal: AbortSignal): Promise<void> {
  const file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW);
  try {
    const { size } = await file.stat();
    hash.update(`${label} ${size}\n`);
    const buffer = Buffer.alloc(READ_BYTES);
    let position = 0;
    for await (const { start, length } of listDataExtents(path, signal)) {
      position = Math.max(position, start - (start % BLOCK_BYTES));
      const end = Math.min(size, Math.ceil((start + length) / BLOCK_BYTES) * BLOCK_BYTES);
      while (position < end) {
        signal.throwIfAborted();
        const wanted = Math.min(READ_BYTES, end - position);
        const { bytesRead } = await file.read(buffer, 0, wanted, position);
        if (bytesRead !== wanted) throw new Error(`The storage returned too little of ${path}`);
        addBlocks(hash, buffer.subarray(0, wanted), position);
        position += wanted;
      }
    }
  } finally {
    await file.close();
  }
}

function addBlocks(hash: Hash, data: Buffer, position: number): void {
  for (let offset = 0; offset < data.length; offset += BLOCK_BYTES) {
    const block = data.subarray(offset, offset + BLOCK_BYTES);
    if (!block.equals(ZEROS.subarray(0, block.length))) hash.update(`${position + offset}\n`).update(block);
  }
}

interface Extent {
  start: number;
  length: number;
  zero: boolean;
}

/** Node cannot seek holes. The list is streamed, because that of a fragmented disk would not fit in the agent's memory. */
async function* listDataExtents(path: string, signal: AbortSignal): AsyncGenerator<Extent> {
  const args = ['map', '--force-share', '--output=json', '-f', 'raw', path];
  const child = spawn('qemu-img', args, { signal, stdio: ['ignore', 'pipe', 'inherit'] });
  const closed = once(child, 'close');
  // The result is awaited only if the caller reads to the end.
  closed.catch(() => undefined);
  try {
    for await (const line of createInterface({ input: child.stdout })) {
      const extent: Extent | null = JSON.parse(/\{.*\}/.exec(line)?.[0] ?? 'null');
      if (extent !== null && !extent.zero) yield extent;
    }
    const [code, cause] = await closed;
    if (code !== 0) throw new Error(`qemu-img map ended with ${cause ?? `exit code ${code}`}`);
  } finally {
    child.kill();
  }
}

/** @throws AgentError with `DISK_DAMAGED`. Other errors are those of the storage, which may recover. */
export async function verifyDisk(directory: string, expected: string | undefined, signal: AbortSignal): Promise<void> {
  // Even without a checksum the disk is read first, because qemu-img check has one exit code for damage and for read errors.
  const actual = await computeChecksum(directory, signal);
  if (expected === undefined) return await checkWithoutChecksum(directory, signal);
  if (actual !== expected) throw new AgentError(DISK_DAMAGED, 'The disk does not have the checksum of the backup');
}
