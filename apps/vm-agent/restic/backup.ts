/** The `Backup` task: copies a VM's disks to the stage, and uploads them as one snapshot. */
import { existsSync, readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { SnapshotSource } from '../../../core/compute-node/snapshot.ts';
import { type BackupTask, type ListedSnapshot, SOURCE_FILE } from '../../../core/restic/protocol.ts';
import {
  RECORD_FILE,
  RECORD_VERSION,
  type SnapshotRecord,
  snapshotHost,
  snapshotTags,
} from '../../../core/restic/record.ts';
import { parseJson } from '../../../core/util/parse-json.ts';
import { AgentError } from '../../agent-common/failure.ts';
import type { TaskContext } from '../../restic/context.ts';
import { timeFlag } from '../../restic/draft.ts';
import { findMismatchedDisks, parseRecord, toListed } from '../../restic/record.ts';
import { watchProgress } from '../../restic/stall.ts';
import { stageDisks } from '../snapshot/reader.ts';
import { createKey, publicKeyOf } from '../transfer/keys.ts';
import { storeSnapshot } from './store.ts';

export type StageDisks = typeof stageDisks;

const POLL_MS = 100;

export async function backUp(
  task: BackupTask,
  context: TaskContext,
  stage: StageDisks = stageDisks,
): Promise<ListedSnapshot> {
  // Each run of restic first derives its key, which takes half a second. The upload reports any lock that is left.
  const unlocked = context.restic.attempt(['unlock']);
  unlocked.catch(() => {});
  const copied = await copyFromVm(task.id, context, stage);
  const record: SnapshotRecord = { ...task.record, version: RECORD_VERSION, attempt: task.id, ...copied };
  const mismatched = findMismatchedDisks(record);
  if (mismatched.length > 0)
    throw new AgentError(
      'DiskMissing',
      `The VM's export and its status differ in ${mismatched.join(', ')}. If spec.dataDisks has changed, stop and start the VM`,
    );
  const text = JSON.stringify(record, undefined, 2);
  if (!parseRecord(text))
    throw new AgentError('InvalidRecord', "The VM's labels and spec are too large for the record of a backup");
  await writeFile(join(context.directories.stage, RECORD_FILE), text, { mode: 0o600 });
  context.reporter.set({ state: 'running' });
  await unlocked;
  return toListed(await upload(record, context), record);
}

async function copyFromVm(id: string, context: TaskContext, stage: StageDisks): ReturnType<StageDisks> {
  const { reporter, directories, limits, signal } = context;
  const privateKey = createKey();
  const readerKey = publicKeyOf(privateKey);
  reporter.set({ state: 'waiting', readerKey });
  const source = await waitForSource(context);
  reporter.set({ state: 'staging', readerKey });
  let stagedBytes = 0;
  const { stalled, stop } = watchProgress(
    () => stagedBytes,
    () => limits.stallMs,
  );
  try {
    return await stage({
      id,
      privateKey,
      source,
      stage: directories.stage,
      temporary: directories.temporary,
      onProgress(doneBytes, totalBytes) {
        stagedBytes = doneBytes;
        reporter.setProgress(doneBytes, totalBytes);
      },
      signal: AbortSignal.any([signal, stalled]),
    });
  } catch (error) {
    if (!stalled.aborted) throw error;
    throw new AgentError(
      'Stalled',
      `The copy of the disks from the VM made no progress for ${limits.stallMs / 1000} s`,
    );
  } finally {
    stop();
  }
}

/** Has no time limit, because the VM may be busy with a migration or another backup. */
async function waitForSource({ directories, signal }: TaskContext): Promise<SnapshotSource> {
  const path = join(directories.podInfo, SOURCE_FILE);
  for (;;) {
    const source = existsSync(path) && parseJson<SnapshotSource>(readFileSync(path, 'utf8'));
    if (source) return source;
    await delay(POLL_MS, undefined, { signal });
  }
}

/** Returns the ID of the snapshot. */
function upload(record: SnapshotRecord, context: TaskContext): Promise<string> {
  const names = [RECORD_FILE, ...record.files.map(({ name }) => name)];
  const flags = [
    `--host=${snapshotHost(record.vm)}`,
    `--tag=${snapshotTags(record).join(',')}`,
    timeFlag(record.takenAt),
  ];
  return storeSnapshot(names, flags, context);
}
