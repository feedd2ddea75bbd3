/** The disk file in a directory. Its name gives the format, because a guest controls a raw disk's content. */
import { closeSync, constants, openSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { hasCode } from '../../agent-common/failure.ts';

const FORMATS = ['qcow2', 'raw'] as const;
export type DiskFormat = (typeof FORMATS)[number];

export interface RootDisk {
  path: string;
  format: DiskFormat;
}

export const GIB = 2 ** 30;
/** qemu refuses direct I/O to a raw file that ends within a block of the storage. */
export const BLOCK_BYTES = 4096;

export const rootDisk = (stateDirectory: string, format: DiskFormat): RootDisk => ({
  path: join(stateDirectory, `root.${format}`),
  format,
});

/** How KubeVirt and CDI store a disk in a claim. */
export const claimDisk = (directory: string): RootDisk => ({ path: join(directory, 'disk.img'), format: 'raw' });

/** @throws Error if the storage fails, which must not be taken for a missing disk. */
export function findRootDisk(directory: string): RootDisk | undefined {
  const candidates = [...FORMATS.map((format) => rootDisk(directory, format)), claimDisk(directory)];
  return candidates.find(({ path }) => statSync(path, { throwIfNoEntry: false }));
}

export function supportsDirectIo({ path, format }: RootDisk): boolean {
  if (format === 'raw' && statSync(path).size % BLOCK_BYTES !== 0) return false;
  try {
    closeSync(openSync(path, constants.O_RDONLY | constants.O_DIRECT));
    return true;
  } catch (error) {
    if (hasCode(error, 'EINVAL')) return false;
    throw error;
  }
}
