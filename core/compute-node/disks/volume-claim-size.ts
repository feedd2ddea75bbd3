/** A claim is larger than its disk, so that a full disk still fits beside the qcow2 and file system metadata. */

const OVERHEAD_PERCENT = 8;
/** The most that `status` can store. */
const MAX_MIB = 2 ** 31 - 1;

export const volumeClaimGiBFor = (diskGiB: number): number => Math.ceil((diskGiB * (100 + OVERHEAD_PERCENT)) / 100);

export const volumeClaimMiBFor = (diskMiB: number): number => Math.ceil((diskMiB * (100 + OVERHEAD_PERCENT)) / 100);

export const diskSizeFor = (claimMiB: number): number =>
  Math.min(MAX_MIB, Math.max(1, Math.floor((claimMiB * 100) / (100 + OVERHEAD_PERCENT))));
