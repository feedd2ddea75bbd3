/** Copies data disk files from the storage of one root disk to that of another. No guest runs on either meanwhile. */
import { constants, existsSync } from 'node:fs';
import { copyFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { AgentError } from '../../agent-common/failure.ts';
import { fsync, renameDurably } from '../files.ts';
import { tryLock } from '../state-store.ts';
import { findShortage, measureSpace } from '../transfer/target/space.ts';
import { diskField } from './data-disks.ts';
import { dataFile, listDataFiles } from './data-files.ts';

/** The pod that keeps a deleted VM's disk removes `import.*`. */
const PARTIAL_FILE = 'import.carried';

/** It can be killed and repeated. Once it has succeeded for an `id` it does nothing, because a guest may have the disks. */
export async function carryDataFiles(from: string, to: string, id: string, names: readonly string[]): Promise<void> {
  const marker = join(to, `carried.${id}`);
  if (existsSync(marker)) return;
  if (!tryLock(join(to, `${PARTIAL_FILE}.lock`))) throw new Error('Another pod is still copying the disks');
  // The pod that had the lock may just have ended.
  if (existsSync(marker)) return;
  const partial = join(to, PARTIAL_FILE);
  // A disk gets its file at its first boot, so a name may have none.
  for (const name of (await listDataFiles(from)).filter((each) => names.includes(each))) {
    const [source, target] = [dataFile(from, name).path, dataFile(to, name).path];
    // The storage need not have room for two versions of a disk. The source has the newer one.
    for (const path of [partial, target]) await rm(path, { force: true });
    const shortage = findShortage(measureSpace(to), (await stat(source)).size);
    if (shortage) throw new AgentError('NoSpace', `${diskField(name)}: ${shortage.message}`);
    await copyFile(source, partial, constants.COPYFILE_FICLONE);
    await renameDurably(partial, target);
  }
  await writeFile(marker, '');
  await fsync(to);
}
