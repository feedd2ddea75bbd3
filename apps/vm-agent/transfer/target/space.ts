/** Keeps a copy from filling the target's file system, which would pause the other guests on it. */
import { statfsSync } from 'node:fs';
import type { Cause } from '../../../agent-common/failure.ts';
import { GIB } from '../../disk/root-disk.ts';

export interface Space {
  freeBytes: number;
  totalBytes: number;
}

const MAX_RESERVE_BYTES = GIB;
const RESERVE_FRACTION = 0.02;

export function measureSpace(directory: string): Space {
  const { bavail, blocks, bsize } = statfsSync(directory);
  return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
}

const inMiB = (bytes: number): string => `${Math.ceil(bytes / 2 ** 20)} MiB`;

/** `neededBytes` is 0 during the copy, because the guest and other writers change what is left. */
export function findShortage({ freeBytes, totalBytes }: Space, neededBytes: number): Cause | undefined {
  const reserve = Math.min(MAX_RESERVE_BYTES, totalBytes * RESERVE_FRACTION);
  // Some network file systems report no size.
  if (totalBytes === 0 || freeBytes >= neededBytes + reserve) return undefined;
  const need = neededBytes > 0 ? `the disk needs ${inMiB(neededBytes)} and ` : '';
  return {
    reason: 'TargetFull',
    message: `The target's storage has ${inMiB(freeBytes)} free, but ${need}${inMiB(reserve)} must stay free. Free some space, or choose other storage`,
  };
}
