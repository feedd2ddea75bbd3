/** The `WorldRestore` task. It takes no lock, so it works with read-only keys. */
import { execFile } from 'node:child_process';
import { chmod, chown, lstat, readdir, rmdir, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { DAMAGED, type WorldRestoreTask } from '../../../core/restic/protocol.ts';
import { LOST_AND_FOUND, WORLD_FOLDER } from '../../../core/restic/record.ts';
import { parseJson } from '../../../core/util/parse-json.ts';
import { AgentError, messageOf } from '../../agent-common/failure.ts';
import { log } from '../../agent-common/log.ts';
import type { TaskContext } from '../context.ts';
import { mismatch, readRecord } from '../record.ts';
import { checkFolders, readAgain, shortId } from '../repository.ts';
import { EXIT, errorOf, type Restic, type ResticResult } from '../restic.ts';
import { isFull } from '../space.ts';

/** A line of `restic ls`. The first one describes the snapshot, and has no path. */
interface Entry {
  path?: string;
  uid: number;
  gid: number;
  mode: number;
}

export async function restoreWorld({ snapshot }: WorldRestoreTask, context: TaskContext): Promise<void> {
  const { restic, directories, signal } = context;
  const world = join(directories.temporary, WORLD_FOLDER);
  if (!('world' in (await readRecord(restic, snapshot)))) throw mismatch(snapshot, 'is not of a claim');
  const damage = await checkFolders(restic, [snapshot], '--no-lock');
  if (damage !== undefined) throw new AgentError(DAMAGED, `Snapshot ${shortId(snapshot)} is damaged: ${damage}`);
  const { folder, isEmpty } = await readRootFolder(snapshot, restic);
  const removeAll = (): Promise<void> => removeContent(Buffer.from(world), LOST_AND_FOUND);
  // restic deletes nothing if it restores nothing.
  if (isEmpty) await removeAll();
  let result = await download(snapshot, world, context);
  if (result.code === EXIT.failed) {
    await readAgain(restic, snapshot, WORLD_FOLDER, 0);
    // The present files were in the way: restic deletes them last, and cannot change those of another user.
    await removeAll();
    result = await download(snapshot, world, context);
  }
  if (result.code === EXIT.failed && (await isFull(world)))
    throw new AgentError('NoSpace', "The claim has no space for the files of the backup. Raise the claim's size");
  if (result.code !== EXIT.ok) throw errorOf(result, 'RestoreFailed');
  const [left] = isEmpty ? (await readdir(world)).filter((name) => name !== LOST_AND_FOUND) : [];
  if (left !== undefined)
    throw new AgentError(
      'RestoreFailed',
      `${JSON.stringify(`/${left}`)} of the claim cannot be deleted as user ${process.getuid?.()}`,
    );
  await restoreRootFolder(world, folder);
  // restic leaves the files in the page cache.
  await promisify(execFile)('sync', ['--file-system', world], { signal });
}

async function readRootFolder(snapshot: string, restic: Restic): Promise<{ folder: Entry; isEmpty: boolean }> {
  const root = `/${WORLD_FOLDER}`;
  const lines = (await restic.run(['ls', '--no-lock', snapshot, root])).split('\n');
  const entries = lines.map((line) => parseJson<Entry>(line));
  const folder = entries.find((entry) => entry?.path === root);
  if (!folder) throw mismatch(snapshot, `has no folder ${root}`);
  return { folder, isEmpty: !entries.some((entry) => entry?.path?.startsWith(`${root}/`)) };
}

/** Leaves out the volume's root folder, because restic would fail if that belongs to another user. */
function download(snapshot: string, world: string, { restic, reporter }: TaskContext): Promise<ResticResult> {
  // `always` compares the content of each file. The other extended attributes include the SELinux label of a pod.
  const flags = [
    '--no-lock',
    '--sparse',
    '--verify',
    '--overwrite=always',
    '--include-xattr=user.*',
    '--include-xattr=system.posix_acl_*',
  ];
  const target = [`--target=${world}`, '--delete', `--exclude=/${LOST_AND_FOUND}`];
  return restic.attempt(['restore', `${snapshot}:/${WORLD_FOLDER}`, ...flags, ...target], {
    onMessage({ percent_done = 0, total_bytes = 0 }) {
      if (total_bytes > 0) reporter.setProgress(percent_done * total_bytes, total_bytes);
    },
  });
}

/** Go's `FileMode` has the setgid and sticky bits in other places. */
const toUnixMode = (mode: number): number =>
  (mode & 0o777) | (mode & (1 << 22) && 0o2000) | (mode & (1 << 20) && 0o1000);

/** As far as the user may. A game that drops its privileges could not write to the root folder of a new volume. */
async function restoreRootFolder(world: string, folder: Entry): Promise<void> {
  try {
    await chown(world, folder.uid, folder.gid);
    await chmod(world, toUnixMode(folder.mode));
  } catch (error) {
    log("the volume's root folder keeps its owner and mode", { error: messageOf(error) });
  }
}

/** Also empties read-only folders. It skips what it may not remove, which restic then reports. Names are bytes. */
async function removeContent(folder: Buffer, except?: string): Promise<void> {
  const skip = (): undefined => undefined;
  for (const name of (await readdir(folder, 'buffer').catch(skip)) ?? []) {
    if (String(name) === except) continue;
    const path = Buffer.concat([folder, Buffer.from('/'), name]);
    if ((await lstat(path).catch(skip))?.isDirectory()) {
      await chmod(path, 0o700).catch(skip);
      await removeContent(path);
      await rmdir(path).catch(skip);
    } else await unlink(path).catch(skip);
  }
}
