/** Finds the disk of each data disk's claim, and creates one in a file system that has none. */
import { constants, existsSync, statSync } from 'node:fs';
import { open, statfs } from 'node:fs/promises';
import { dataDiskPath } from '../../../core/compute-node/pod/layout.ts';
import { type DataDisk, DISK_MISSING } from '../../../core/compute-node/protocol.ts';
import { AgentError, messageOf } from '../../agent-common/failure.ts';
import { fsync } from '../files.ts';
import { checkDisk } from './check.ts';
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

/** @throws AgentError that names the disk. */
export async function prepareDataDisk(disk: DataDisk, parent: string, wasBooted: boolean): Promise<PreparedDisk> {
  const { name, volumeMode, sizeMiB } = disk;
  if (volumeMode === 'Block') return preparedDevice(name, parent);
  const path = dataDiskPath(name, parent);
  const field = diskField(name);
  try {
    if (!existsSync(path)) throw new Error('the pod has no volume for this disk. Stop the VM, then start it');
    const file = findRootDisk(path) ?? claimDisk(path);
    if (file.path === claimDisk(path).path && !statSync(file.path, { throwIfNoEntry: false })?.size) {
      if (wasBooted)
        throw new AgentError(
          DISK_MISSING,
          `${field}: claim ${disk.claimName} had a disk, but is empty now. Restore it, or start the VM once without this disk`,
        );
      await createDisk(path, field, sizeMiB);
    }
    await checkDisk(file, field, wasBooted);
    return { name, ...file, isDevice: false, useDirectIo: supportsDirectIo(file) };
  } catch (error) {
    throw error instanceof AgentError ? error : new AgentError('StartFailed', `${field}: ${messageOf(error)}`);
  }
}

/**
 * An empty file counts as no disk, so setting the size creates the disk atomically. A rename could replace the disk of
 * another pod that has the same claim, and would leave a temporary file if the agent is killed.
 */
async function createDisk(directory: string, field: string, maxMiB: number = Number.POSITIVE_INFINITY): Promise<void> {
  const { bavail, bsize } = await statfs(directory);
  const sizeMiB = Math.min(maxMiB, Math.floor((bavail * bsize * USABLE_FRACTION) / MIB));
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
