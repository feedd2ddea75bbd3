/** The files in which qemu keeps what the guest overwrites during a snapshot. They share the storage of the VM's disks. */
import { open, rm, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { dataDiskPath, type VmDirectories } from '../../../core/compute-node/pod/layout.ts';
import type { VmDefinition } from '../../../core/compute-node/protocol.ts';
import { AgentError } from '../../agent-common/failure.ts';
import { diskField } from '../disk/data-disks.ts';
import { supportsDirectIo } from '../disk/root-disk.ts';
import { dataDiskOfNode } from '../qemu/data-disks.ts';
import type { Space } from '../transfer/target/space.ts';
import { Qcow2Writer } from './qcow2-writer.ts';

export interface DiskUsage {
  node: string;
  virtualBytes: number;
  allocatedBytes: number;
}

export interface Scratch {
  node: string;
  virtualBytes: number;
  directory: string;
  /** The field of the disk whose storage has `directory`. */
  field: string;
  /** qemu enforces this, also while there is no agent. */
  limitBytes: number;
  /** With less free space in `directory`, the agent gives up the snapshot. */
  minFreeBytes: number;
}

export interface VmStorage {
  directories: VmDirectories;
  definition: Pick<VmDefinition, 'dataDisks'>;
}

const MIB = 2 ** 20;
const SCRATCH_FILE = 'holdfast-snapshot.scratch';
/** Holds the tables of an empty qcow2 file of any size, and a few clusters. */
const MIN_LIMIT_MIB = 2;
/** By default, a kubelet evicts pods when less than a tenth of its file system is free. */
const EVICTION_MARGIN = { appliesAbove: 0.12, keepsFree: 0.11 };

/**
 * Divides one file system among its disks. Together they get half of what would be left if the guest filled them. Thin
 * disks can be larger than their storage, so they get at least a tenth of the free space, which `minFreeBytes` takes back.
 */
export function shareSpace<Disk extends DiskUsage>(
  { freeBytes, totalBytes }: Space,
  disks: readonly Disk[],
): (Disk & Pick<Scratch, 'limitBytes' | 'minFreeBytes'>)[] {
  const growthBytes = disks.reduce((sum, disk) => sum + Math.max(0, disk.virtualBytes - disk.allocatedBytes), 0);
  const { appliesAbove, keepsFree } = EVICTION_MARGIN;
  const minFreeBytes = Math.max(freeBytes / 4, freeBytes > totalBytes * appliesAbove ? totalBytes * keepsFree : 0);
  // Some network file systems report no size.
  let leftBytes = totalBytes === 0 ? Number.POSITIVE_INFINITY : Math.max((freeBytes - growthBytes) / 2, freeBytes / 10);
  return disks
    .toSorted((left, right) => left.virtualBytes - right.virtualBytes)
    .map((disk, index) => {
      const wholeDiskBytes = disk.virtualBytes * 1.001 + MIN_LIMIT_MIB * MIB;
      const limitBytes = Math.floor(Math.min(wholeDiskBytes, leftBytes / (disks.length - index)) / MIB) * MIB;
      leftBytes -= limitBytes;
      return { ...disk, limitBytes, minFreeBytes };
    });
}

async function measure(directory: string): Promise<Space> {
  const { bavail, blocks, bsize } = await statfs(directory);
  return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
}

type LocatedDisk = DiskUsage & Pick<Scratch, 'directory' | 'field'>;

/** A block volume has no room for a file. It uses the root disk's storage, in which it never grows. */
function locate(disk: DiskUsage, { directories, definition }: VmStorage): LocatedDisk {
  const dataDisk = definition.dataDisks?.find(({ name }) => name === dataDiskOfNode(disk.node));
  if (dataDisk?.volumeMode === 'Filesystem' && dataDisk.claimName !== undefined)
    return { ...disk, directory: dataDiskPath(dataDisk.name, directories.dataDisks), field: diskField(dataDisk.name) };
  const allocatedBytes = dataDisk?.volumeMode === 'Block' ? disk.virtualBytes : disk.allocatedBytes;
  return { ...disk, allocatedBytes, directory: directories.state, field: diskField(undefined) };
}

/** @throws AgentError if a file system has no room. */
export async function planScratches(disks: readonly DiskUsage[], storage: VmStorage): Promise<Scratch[]> {
  const byFileSystem = new Map<number, LocatedDisk[]>();
  for (const disk of disks.map((each) => locate(each, storage))) {
    const { dev } = await stat(disk.directory);
    byFileSystem.set(dev, [...(byFileSystem.get(dev) ?? []), disk]);
  }
  const scratches: Scratch[] = [];
  for (const group of byFileSystem.values()) scratches.push(...shareSpace(await measure(group[0]!.directory), group));
  const tooSmall = scratches.find(({ limitBytes }) => limitBytes < MIN_LIMIT_MIB * MIB);
  if (tooSmall) throw storageLow(tooSmall);
  return scratches;
}

/** The file has a name only until `use` has had qemu open it. Its space is therefore freed however qemu ends. */
export async function withScratchFile(
  { directory, virtualBytes, limitBytes }: Scratch,
  use: (path: string, useDirectIo: boolean) => Promise<void>,
): Promise<void> {
  const path = join(directory, SCRATCH_FILE);
  await rm(path, { force: true });
  const file = await open(path, 'wx');
  try {
    await new Qcow2Writer(file, virtualBytes).finish();
    await file.truncate(limitBytes);
    await use(path, supportsDirectIo({ path, format: 'qcow2' }));
  } finally {
    await file.close();
    await rm(path, { force: true });
  }
}

/** For an agent that was killed within `withScratchFile`. It leaves only an empty image, so a failure here is harmless. */
export async function removeScratchFiles({ directories, definition: { dataDisks = [] } }: VmStorage): Promise<void> {
  const all = [directories.state, ...dataDisks.map(({ name }) => dataDiskPath(name, directories.dataDisks))];
  await Promise.allSettled(all.map((directory) => rm(join(directory, SCRATCH_FILE))));
}

/** @throws AgentError if the guest may soon need the space. */
export async function checkFreeSpace(scratches: readonly Scratch[]): Promise<void> {
  for (const scratch of scratches)
    if ((await measure(scratch.directory)).freeBytes < scratch.minFreeBytes) throw storageLow(scratch);
}

const storageLow = ({ field }: Scratch): AgentError =>
  new AgentError(
    'ScratchFull',
    `The storage of ${field} has too little free space for both the guest and a snapshot. Free some space, or enlarge it`,
  );

export const scratchFull = ({ node, field, limitBytes }: Scratch): AgentError =>
  new AgentError(
    'ScratchFull',
    `The guest overwrote more of ${diskField(dataDiskOfNode(node))} than fits in the snapshot's ${limitBytes / MIB} MiB of scratch space. Back up when it writes less, or enlarge the storage of ${field}`,
  );
