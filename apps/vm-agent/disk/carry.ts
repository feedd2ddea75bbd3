/** Copies data disk files from the storage of one root disk to that of another. No guest runs on either meanwhile. */
import { constants, existsSync, readdirSync, statSync } from 'node:fs';
import { copyFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { storageOf } from '../../../core/compute-node/disks/data-disk-kinds.ts';
import { DISK_MISSING } from '../../../core/compute-node/protocol.ts';
import { AgentError } from '../../agent-common/failure.ts';
import { fsync, renameDurably } from '../files.ts';
import { readBootedDataDisks, tryLock } from '../state-store.ts';
import { findShortage, measureSpace } from '../transfer/target/space.ts';
import { diskField } from './data-disks.ts';
import { allocatedBytes, dataFile } from './data-files.ts';
import { findRootDisk } from './root-disk.ts';

/** The pod that keeps a deleted VM's disk removes `import.*`. */
const PARTIAL_FILE = 'import.carried';

/** The storage of a rebuild whose import has failed has only what was carried to it. */
const isIntact = (directory: string): boolean =>
  findRootDisk(directory) !== undefined || readdirSync(directory).some((name) => name.startsWith('carried.'));

/** It can be killed and repeated. Once it has succeeded for an `id` it does nothing, because a guest may have the disks. */
export async function carryDataFiles(from: string, to: string, id: string, names: readonly string[]): Promise<void> {
  const marker = join(to, `carried.${id}`);
  if (existsSync(marker)) return;
  if (!tryLock(join(to, `${PARTIAL_FILE}.lock`))) throw new Error('Another pod is still copying the disks');
  // The pod that had the lock may just have ended.
  if (existsSync(marker)) return;
  const partial = join(to, PARTIAL_FILE);
  for (const name of names) {
    const [source, target] = [dataFile(from, name).path, dataFile(to, name).path];
    const size = statSync(source, { throwIfNoEntry: false })?.size;
    if (size === undefined) {
      // A disk gets its file at its first boot, so a name may have none.
      if (isIntact(from) && !readBootedDataDisks(from).includes(storageOf({ name }))) continue;
      throw new AgentError(DISK_MISSING, `${diskField(name)}: the earlier storage has lost its file`);
    }
    await rm(partial, { force: true });
    const space = measureSpace(to);
    const shortage = findShortage({ ...space, freeBytes: space.freeBytes + allocatedBytes(target) }, size);
    if (shortage) throw new AgentError('NoSpace', `${diskField(name)}: ${shortage.message}`);
    // The older version goes first only if the storage has no room for both.
    if (findShortage(space, size)) await rm(target, { force: true });
    await copyFile(source, partial, constants.COPYFILE_FICLONE);
    await renameDurably(partial, target);
  }
  await writeFile(marker, '');
  await fsync(to);
}
