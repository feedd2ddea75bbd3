/** Tells from the arguments of a qemu process, which an earlier agent may have started, why it cannot migrate live. */

import type { PowerStatus } from '../../../core/compute-node/protocol.ts';
import { diskField } from '../disk/data-disks.ts';
import { findUnsafeMemory } from '../old-formats.ts';
import { isBesideRoot, readDataDisks } from './data-disks.ts';

export const NO_DIRECT_IO = 'NoDirectIo';

/** The values of an option that may be repeated. */
export const valuesOf = (qemuArguments: readonly string[], option: string): string[] =>
  qemuArguments.filter((_, index) => qemuArguments[index - 1] === option);

export function findLiveBlocker(qemuArguments: readonly string[]): PowerStatus['liveBlocker'] {
  const disks = readDataDisks(valuesOf(qemuArguments, '-blockdev'));
  const cached = disks.find((disk) => !disk.useDirectIo && !isBesideRoot(disk));
  if (cached)
    return {
      reason: NO_DIRECT_IO,
      message: `The disk of ${diskField(cached.name)} is open without direct I/O, so two nodes could see different data. Its storage must support O_DIRECT, and the size of a raw disk must be a multiple of 4 KiB`,
    };
  return findUnsafeMemory(valuesOf(qemuArguments, '-accel')[0], valuesOf(qemuArguments, '-m')[0]);
}
