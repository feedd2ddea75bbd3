/** The `WorldRestore` task. It takes no lock, so it works with read-only keys. */
import { execFile } from 'node:child_process';
import { chmod, chown, lstat, readdir, rmdir, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { WorldRestoreTask } from '../../../core/restic/protocol.ts';
import { LOST_AND_FOUND, WORLD_FOLDER } from '../../../core/restic/record.ts';
import { parseJson } from '../../../core/util/parse-json.ts';
import { AgentError, messageOf } from '../../agent-common/failure.ts';
import { log } from '../../agent-common/log.ts';
import type { TaskContext } from '../context.ts';
import { mismatch, readRecord } from '../record.ts';
import { readAgain } from '../repository.ts';
import { EXIT, errorOf, type ResticResult } from '../restic.ts';
import { isFull } from '../space.ts';

export async function restoreWorld({ snapshot }: WorldRestoreTask, context: TaskContext): Promise<void> {
  const { restic, directories, signal } = context;
  const world = join(directories.temporary, WORLD_FOLDER);
  if (!('world' in (await readRecord(restic, snapshot)))) throw mismatch(snapshot, 'is not of a claim');
  let result = await download(snapshot, world, context);
  if (result.code === EXIT.failed) {
    await readAgain(restic, snapshot, WORLD_FOLDER, 0);
    // The present files were in the way: restic deletes them last, and cannot change those of another user.
    await removeContent(Buffer.from(world), LOST_AND_FOUND);
    result = await download(snapshot, world, context);
  }
  if (result.code === EXIT.failed && (await isFull(world)))
    throw new AgentError('NoSpace', "The claim has no space for the files of the backup. Raise the claim's size");
  if (result.code !== EXIT.ok) throw errorOf(result, 'RestoreFailed');
  await restoreRootFolder(snapshot, world, context);
  // restic leaves the files in the page cache.
  await promisify(execFile)('sync', ['--file-system', world], { signal });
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
async function restoreRootFolder(snapshot: string, world: string, { restic }: TaskContext): Promise<void> {
  const folder = (await restic.run(['ls', '--no-lock', snapshot, '/']))
    .split('\n')
    .map((line) => parseJson<{ path?: string; uid: number; gid: number; mode: number }>(line))
    .find((entry) => entry?.path === `/${WORLD_FOLDER}`);
  if (!folder) throw mismatch(snapshot, `has no folder ${WORLD_FOLDER}`);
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
