/** Finds each data disk, in its claim or beside the root disk, and creates a file that a new disk lacks. */
import { constants, existsSync, statSync } from 'node:fs';
import { chmod, open, statfs } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { dataDiskPath, type VmDirectories } from '../../../core/compute-node/pod/layout.ts';
import { type DataDisk, DISK_MISSING } from '../../../core/compute-node/protocol.ts';
import { AgentError, messageOf } from '../../agent-common/failure.ts';
import { fsync, renameDurably } from '../files.ts';
import { runProgram } from '../network/run-program.ts';
import { checkDisk } from './check.ts';
import { dataFile, measureUnallocatedBytes } from './data-files.ts';
import { claimDisk, findRootDisk, type RootDisk, supportsDirectIo } from './root-disk.ts';

export interface PreparedDisk extends RootDisk {
  name: string;
  isDevice: boolean;
  useDirectIo: boolean;
}

const MIB = 2 ** 20;
/** The rest of the free space is for the file system's own records of a full disk file. */
const USABLE_FRACTION = 0.98;

/** The field of a data disk, or of the root disk, for messages. An index could differ from that in the current spec. */
export const diskField = (dataDisk: string | undefined): string =>
  dataDisk === undefined ? 'spec.root' : `spec.dataDisks[${dataDisk}]`;

/** Only qemu's container has the device, so the agent cannot check it. */
export const preparedDevice = (name: string, parent: string): PreparedDisk => ({
  name,
  path: dataDiskPath(name, parent),
  format: 'raw',
  isDevice: true,
  useDirectIo: true,
});

type Directories = Pick<VmDirectories, 'state' | 'dataDisks'>;

export const preparedFile = (name: string, file: RootDisk): PreparedDisk => ({
  name,
  ...file,
  isDevice: false,
  useDirectIo: supportsDirectIo(file),
});

/** @throws AgentError that names the disk. */
export async function prepareDataDisk(
  disk: DataDisk,
  directories: Directories,
  wasBooted: boolean,
): Promise<PreparedDisk> {
  const { name, volumeMode, claimName } = disk;
  if (volumeMode === 'Block') return preparedDevice(name, directories.dataDisks);
  try {
    const file = await (claimName === undefined ? ensureBesideRoot : ensureInClaim)(disk, directories, wasBooted);
    await checkDisk(file, diskField(name), wasBooted);
    return preparedFile(name, file);
  } catch (error) {
    throw error instanceof AgentError
      ? error
      : new AgentError('StartFailed', `${diskField(name)}: ${messageOf(error)}`);
  }
}

const lostDisk = (name: string, problem: string): AgentError =>
  new AgentError(DISK_MISSING, `${diskField(name)}: ${problem}. Restore it, or start the VM once without this disk`);

async function ensureBesideRoot(disk: DataDisk, { state }: Directories, wasBooted: boolean): Promise<RootDisk> {
  const file = dataFile(state, disk.name);
  if (statSync(file.path, { throwIfNoEntry: false })) return file;
  if (wasBooted)
    throw lostDisk(disk.name, `the storage of spec.root had the file ${basename(file.path)}, which is gone`);
  const partial = join(state, 'import.data-disk');
  // Without `growToMiB`, the claim is too small for all disks, and a full one pauses the guest. The rest comes as growth.
  const roomMiB = disk.growToMiB ?? (await measureFreeMiB(state, await measureUnallocatedBytes(state)));
  await createQcow2(partial, Math.min(disk.sizeMiB ?? 0, Math.max(1, roomMiB)) * MIB);
  await renameDurably(partial, file.path);
  return file;
}

async function measureFreeMiB(directory: string, reservedBytes = 0): Promise<number> {
  const { bavail, bsize } = await statfs(directory);
  return Math.floor((bavail * bsize * USABLE_FRACTION - reservedBytes) / MIB);
}

/** Replaces a file that exists. */
export async function createQcow2(path: string, bytes: number): Promise<void> {
  await runProgram('qemu-img', ['create', '-q', '-f', 'qcow2', path, String(bytes)]);
  // Other pods get access to a claim through their fsGroup.
  await chmod(path, 0o660);
}

async function ensureInClaim(disk: DataDisk, { dataDisks }: Directories, wasBooted: boolean): Promise<RootDisk> {
  const path = dataDiskPath(disk.name, dataDisks);
  if (!existsSync(path)) throw new Error('the pod has no volume for this disk. Stop the VM, then start it');
  const file = findRootDisk(path) ?? claimDisk(path);
  if (file.path === claimDisk(path).path && !statSync(file.path, { throwIfNoEntry: false })?.size) {
    if (wasBooted) throw lostDisk(disk.name, `claim ${disk.claimName} had a disk, but is empty now`);
    await createDisk(path, diskField(disk.name), disk.sizeMiB);
  }
  return file;
}

/**
 * An empty file counts as no disk, so setting the size creates the disk atomically. A rename could replace the disk of
 * another pod that has the same claim, and would leave a temporary file if the agent is killed.
 */
async function createDisk(directory: string, field: string, maxMiB: number = Number.POSITIVE_INFINITY): Promise<void> {
  const sizeMiB = Math.min(maxMiB, await measureFreeMiB(directory));
  if (sizeMiB < 1) throw new AgentError('NoSpace', `${field}: the claim has no space for a disk`);
  const file = await open(claimDisk(directory).path, constants.O_RDWR | constants.O_CREAT | constants.O_NOFOLLOW);
  try {
    // Other pods get access to a claim through their fsGroup.
    if ((await file.stat()).uid === process.getuid?.()) await file.chmod(0o660);
    if ((await file.stat()).size === 0) await file.truncate(sizeMiB * MIB);
    await file.sync();
  } finally {
    await file.close();
  }
  await fsync(directory);
}
