/** Tells when the disks of deleted VMs should give way. */
import { type StatsFs, statfsSync, statSync } from 'node:fs';

/** By default, a kubelet evicts pods and refuses the pod that erases a disk once less than 15% is free. */
const MIN_FREE = { besideKubelet: 0.2, alone: 0.1 };

/** Counts like `df`, which leaves out the blocks that are reserved for root. */
export function isLow(
  { bavail, bfree, blocks }: Pick<StatsFs, 'bavail' | 'bfree' | 'blocks'>,
  isShared: boolean,
): boolean {
  return bavail < (blocks - bfree + bavail) * (isShared ? MIN_FREE.besideKubelet : MIN_FREE.alone);
}

/** False if the space cannot be measured, because true erases disks. */
export function isShortOfSpace(diskRoot: string, kubeletDirectory: string): boolean {
  try {
    return isLow(statfsSync(diskRoot), statSync(diskRoot).dev === statSync(kubeletDirectory).dev);
  } catch {
    return false;
  }
}
