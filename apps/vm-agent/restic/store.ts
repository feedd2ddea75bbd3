/**
 * Stores the staged files as a snapshot that can be restored. restic does not upload data that its index has, even if the
 * bucket has lost it. So the files first become a draft, which no listing shows, and which is read back. Only then is the
 * same data stored under the tags of a backup. `restic tag` cannot do that, because it does not run beside other backups.
 */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../agent-common/failure.ts';
import { log } from '../../agent-common/log.ts';
import type { TaskContext } from '../../restic/context.ts';
import { blameIndex, lockFlagOf, readBack, repositoryDamaged } from '../../restic/draft.ts';
import { DRAFT } from '../../restic/repository.ts';
import { EXIT, errorOf, type Restic, type ResticResult } from '../../restic/restic.ts';
import { repairBesideBackups } from '../../restic/verify.ts';

interface Upload extends TaskContext {
  names: string[];
  totalBytes: number;
  lockFlag: string;
  /** The snapshots that this task has saved. */
  saved: string[];
}

type Draft = { id: string; damage?: undefined } | { damage: string };

/** `names` are files in the stage, and `flags` describe the snapshot. Returns its ID. */
export async function storeSnapshot(names: string[], flags: string[], context: TaskContext): Promise<string> {
  // This throws for an absent file, which restic would skip.
  const totalBytes = names.reduce((sum, name) => sum + statSync(join(context.directories.stage, name)).size, 0);
  const lockFlag = lockFlagOf(context);
  const upload: Upload = { ...context, names, totalBytes, lockFlag, saved: [] };
  let stored: string | undefined;
  try {
    // The files have not changed since the draft, so restic neither reads nor uploads them.
    const { id, result } = await runBackup(upload, [`--parent=${await storeIntactDraft(upload)}`, ...flags]);
    if (id === undefined) throw errorOf(result);
    stored = id;
    return id;
  } finally {
    const unwanted = upload.saved.filter((id) => id !== stored);
    await tryToForget(context.restic, unwanted);
  }
}

async function storeIntactDraft(upload: Upload): Promise<string> {
  const first = await storeDraft(upload);
  if (first.damage === undefined) return first.id;
  upload.reporter.set({ state: 'running', hasMetDamage: true });
  // Another backup may hold a lock, or may have made the same repair.
  await repairBesideBackups(upload, upload.lockFlag).catch((error: unknown) =>
    log('the repository was not repaired', { error: messageOf(error) }),
  );
  const second = await storeDraft(upload);
  if (second.damage === undefined) return second.id;
  throw repositoryDamaged(second.damage);
}

async function storeDraft(upload: Upload): Promise<Draft> {
  const { id, result } = await runBackup(upload, ['--force', `--tag=${DRAFT}`]);
  if (id === undefined) return { damage: await blameIndex(upload.restic, result) };
  const damage = await readBack(id, upload);
  return damage === undefined ? { id } : { damage };
}

/** `id` is set only if the snapshot has all files. */
async function runBackup(upload: Upload, flags: string[]): Promise<{ id?: string; result: ResticResult }> {
  const { restic, reporter, directories, names, totalBytes, lockFlag, saved } = upload;
  let id: string | undefined;
  const result = await restic.attempt(['backup', lockFlag, ...flags, '--', ...names], {
    cwd: directories.stage,
    onMessage({ message_type, percent_done = 0, snapshot_id }) {
      if (message_type === 'status') reporter.setProgress(percent_done * totalBytes, totalBytes);
      if (message_type === 'summary') id = snapshot_id;
    },
  });
  if (id !== undefined) saved.push(id);
  return { id: result.code === EXIT.ok ? id : undefined, result };
}

/** Another backup's lock can prevent this. Maintenance then removes a draft, and `lacksFiles` hides an incomplete snapshot. */
async function tryToForget(restic: Restic, ids: string[]): Promise<void> {
  if (ids.length === 0) return;
  await restic
    .attempt(['forget', ...ids], { limit: 'openMs' })
    .catch((error: unknown) => log('the draft was not removed', { error: messageOf(error) }));
}
