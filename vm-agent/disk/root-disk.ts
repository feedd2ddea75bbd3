/** The root disk in the state directory. Its name gives the format, because a guest controls a raw disk's content. */
import { closeSync, constants, openSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { hasCode } from '../failure.ts';

const FORMATS = ['qcow2', 'raw'] as const;
export type DiskFormat = (typeof FORMATS)[number];

export interface RootDisk {
  path: string;
  format: DiskFormat;
}

export const GIB = 2 ** 30;

export const rootDisk = (stateDirectory: string, format: DiskFormat): RootDisk => ({
  path: join(stateDirectory, `root.${format}`),
  format,
});

/** @throws Error if the storage fails, which must not be taken for a missing disk. */
export function findRootDisk(stateDirectory: string): RootDisk | undefined {
  const candidates = FORMATS.map((format) => rootDisk(stateDirectory, format));
  return candidates.find(({ path }) => statSync(path, { throwIfNoEntry: false }));
}

export function supportsDirectIo({ path }: RootDisk): boolean {
  try {
    closeSync(openSync(path, constants.O_RDONLY | constants.O_DIRECT));
    return true;
  } catch (error) {
    if (hasCode(error, 'EINVAL')) return false;
    throw error;
  }
}
