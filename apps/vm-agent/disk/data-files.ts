/** The files of the data disks that have no claim. They are beside the root disk, also after their entries were removed. */
import { constants, statSync } from 'node:fs';
import { open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { DataDiskFile } from '../../../core/compute-node/protocol.ts';
import { dataDiskFile } from '../../../core/restic/record.ts';
import { findRootDisk, GIB, type RootDisk } from './root-disk.ts';

const DATA_FILE = /^data-([a-z0-9-]{1,20})\.qcow2$/;
const QCOW2_SIZE_OFFSET = 24;
const REFRESH_MS = 2000;

export const dataFile = (directory: string, name: string): RootDisk => ({
  path: join(directory, dataDiskFile(name)),
  format: 'qcow2',
});

/** The name of the disk. Undefined for another file. */
export const dataDiskOfFile = (file: string): string | undefined => DATA_FILE.exec(file)?.[1];

/** The names of the disks, sorted. */
export const listDataFiles = async (directory: string): Promise<string[]> =>
  (await readdir(directory)).flatMap((file) => dataDiskOfFile(file) ?? []).toSorted();

/** qemu-img would cost a process for each look. */
async function readVirtualBytes({ path, format }: RootDisk): Promise<number> {
  if (format === 'raw') return statSync(path).size;
  const file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    const { buffer } = await file.read(Buffer.alloc(8), 0, 8, QCOW2_SIZE_OFFSET);
    return Number(buffer.readBigUInt64BE());
  } finally {
    await file.close();
  }
}

/** 0 for a file that does not exist. */
export const allocatedBytes = (path: string): number => (statSync(path, { throwIfNoEntry: false })?.blocks ?? 0) * 512;

/** How much more space the root disk and the files beside it take once a guest has filled them. */
export async function measureUnallocatedBytes(directory: string): Promise<number> {
  const files = (await listDataFiles(directory)).map((name) => dataFile(directory, name));
  let bytes = 0;
  for (const disk of files.concat(findRootDisk(directory) ?? []))
    bytes += Math.max(0, (await readVirtualBytes(disk)) - allocatedBytes(disk.path));
  return bytes;
}

/** A restic pod or a user can add and remove files at any time. */
export class DataFileWatch {
  /** Undefined until the directory has been read. */
  files?: DataDiskFile[];
  readonly #directory: string;
  #nextAtMs = 0;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Reads in the background, because the power of a running guest must not depend on its storage, which can hang. */
  poll(): void {
    if (performance.now() >= this.#nextAtMs) this.refresh().catch(() => {});
  }

  async refresh(): Promise<void> {
    this.#nextAtMs = Number.POSITIVE_INFINITY;
    try {
      const files: DataDiskFile[] = [];
      // A file that cannot be read is still there. The boot that needs it says what is wrong.
      for (const name of await listDataFiles(this.#directory)) {
        const bytes = await readVirtualBytes(dataFile(this.#directory, name)).catch(() => 0);
        files.push({ name, sizeGiB: Math.ceil(bytes / GIB) });
      }
      this.files = files;
    } finally {
      this.#nextAtMs = performance.now() + REFRESH_MS;
    }
  }
}
