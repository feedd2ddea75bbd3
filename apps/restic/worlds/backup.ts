/**
 * The `WorldBackup` task. The game may be running, so a second pass would store other files than were read back. Instead,
 * `restic rewrite` publishes the draft's own tree. It cannot change tags, so the host is what marks a world's draft.
 */
import { access, constants, stat, writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import type { ListedSnapshot, WorldBackupTask } from '../../../core/restic/protocol.ts';
import {
  LOST_AND_FOUND,
  RECORD_FILE,
  RECORD_VERSION,
  snapshotHost,
  snapshotTags,
  WORLD_FOLDER,
  WORLD_TAG,
  type WorldRecord,
} from '../../../core/restic/record.ts';
import { AgentError, hasCode } from '../../agent-common/failure.ts';
import type { TaskContext } from '../context.ts';
import { blameIndex, lockFlagOf, readBack, repositoryDamaged, timeFlag } from '../draft.ts';
import { parseRecord, toListed } from '../record.ts';
import { checkFolders, DRAFT, listSnapshots } from '../repository.ts';
import { EXIT, type ResticMessage, type ResticResult } from '../restic.ts';

interface Pass {
  result: ResticResult;
  summary?: ResticMessage;
  /** The first file that restic could not store. */
  failure?: { path: string; error: string };
}

/** A pass also fails for a file that the game replaces at that instant. The next one reads only what has changed since. */
const MAX_PASSES = 8;
/** Reading this much back is faster than the two runs of restic that single out the changes. */
const SMALL = { files: 32, bytes: 32 * 2 ** 20 };

export async function backUpWorld(task: WorldBackupTask, context: TaskContext): Promise<ListedSnapshot> {
  const { reporter, directories } = context;
  const takenAt = new Date().toISOString();
  const record: WorldRecord = { ...task.record, version: RECORD_VERSION, attempt: task.id, takenAt };
  const text = JSON.stringify(record, undefined, 2);
  if (!parseRecord(text))
    throw new AgentError('InvalidRecord', "The claim's labels are too large for the record of a backup");
  await writeFile(join(directories.temporary, RECORD_FILE), text, { mode: 0o600 });
  // restic would skip an absent folder.
  await stat(join(directories.temporary, WORLD_FOLDER));
  const { draft, isSmall } = await storeDraft(record, task.parent, context);
  const changes =
    task.trustsParent && task.parent && !isSmall ? await storeChanges(task.parent, draft, context) : undefined;
  reporter.set({ state: 'running' });
  const findings = await Promise.all([
    readBack(changes ?? draft, context),
    checkFolders(context.restic, changes ? [draft, changes] : [draft], lockFlagOf(context)),
  ]);
  const damage = findings.find((finding) => finding !== undefined);
  if (damage !== undefined) throw reportDamage(damage, context);
  return toListed(await publish(draft, record, context), record);
}

function reportDamage(damage: string, { reporter }: TaskContext): AgentError {
  reporter.set({ state: 'running', hasMetDamage: true });
  return repositoryDamaged(damage);
}

/** Returns the ID of a draft for which restic has reported no error. */
async function storeDraft(
  record: WorldRecord,
  parent: string | undefined,
  context: TaskContext,
): Promise<{ draft: string; isSmall: boolean }> {
  const args = [`--tag=${snapshotTags(record).join(',')}`, timeFlag(record.takenAt), RECORD_FILE, WORLD_FOLDER];
  for (let passes = 1; ; passes++) {
    const { result, summary, failure } = await runPass([parent ? `--parent=${parent}` : '--force', ...args], context);
    const { snapshot_id: id, total_files_processed: files = 0, total_bytes_processed: bytes = 0 } = summary ?? {};
    if (result.code === EXIT.ok && id !== undefined)
      return { draft: id, isSmall: files <= SMALL.files && bytes <= SMALL.bytes };
    if (result.code === EXIT.incomplete) {
      if (passes >= MAX_PASSES || (await isDenied(failure?.path))) throw unreadable(failure, result, context);
      // restic also blames a file for damage in the parent, so the last pass has none.
      parent = passes < MAX_PASSES - 1 ? id : undefined;
    } else if (result.code === EXIT.failed && parent) parent = undefined;
    else throw reportDamage(await blameIndex(context.restic, result), context);
  }
}

/** Each run of restic adds half a second to the downtime, so stale locks are removed only when one is in the way. */
async function runPass(args: string[], context: TaskContext): Promise<Pass> {
  const pass = await runBackup(args, context);
  if (pass.result.code !== EXIT.locked) return pass;
  await context.restic.attempt(['unlock']);
  return runBackup([lockFlagOf(context), ...args], context);
}

async function runBackup(args: string[], context: TaskContext): Promise<Pass> {
  const { restic, reporter, directories } = context;
  const exclude = `--exclude=${join(directories.temporary, WORLD_FOLDER, LOST_AND_FOUND)}`;
  let summary: Pass['summary'];
  let failure: Pass['failure'];
  const result = await restic.attempt(['backup', `--host=${DRAFT}`, exclude, ...args], {
    onMessage(message) {
      const { message_type, percent_done = 0, total_bytes = 0 } = message;
      if (message_type === 'status' && total_bytes > 0) reporter.setProgress(percent_done * total_bytes, total_bytes);
      if (message_type === 'summary') summary = message;
    },
    onError(error, { item }) {
      if (item) failure ??= { path: item, error };
    },
  });
  return { result, summary, failure };
}

const isDenied = async (path: string | undefined): Promise<boolean> =>
  path !== undefined && hasCode(await access(path, constants.R_OK).catch((error: unknown) => error), 'EACCES');

function unreadable(failure: Pass['failure'], { errors }: ResticResult, { directories }: TaskContext): AgentError {
  const file = failure
    ? JSON.stringify(`/${relative(join(directories.temporary, WORLD_FOLDER), failure.path)}`)
    : 'A file';
  return new AgentError(
    'FilesUnreadable',
    `${file} of the claim cannot be read as user ${process.getuid?.()}. Make it readable for that user, or set runAsUser in the server's securityContext to the file's owner: ${failure?.error ?? errors}`,
  );
}

/**
 * Stores a second draft with only the files whose content differs from the parent's.
 * `restic dump` takes just one path. Returns undefined if in doubt, and all is then read back.
 */
async function storeChanges(parent: string, draft: string, context: TaskContext): Promise<string | undefined> {
  const paths: string[] = [];
  const diff = await context.restic.attempt(['diff', '--no-lock', parent, draft], {
    onMessage({ path, modifier }) {
      // The files of a new folder are listed one by one.
      if (path && modifier !== '-' && !(modifier === '+' && path.endsWith('/'))) paths.push(path.slice(1));
    },
  });
  // restic only warns of a folder that it cannot load, and its JSON cannot name a file that is not in UTF-8.
  if (diff.code !== EXIT.ok || diff.errors !== '' || paths.some((path) => path.includes('\uFFFD'))) return undefined;
  const list = join(context.directories.temporary, 'changed-files');
  await writeFile(list, paths.map((path) => `${path}\0`).join(''));
  const { result, summary } = await runPass(
    [`--parent=${draft}`, `--tag=${WORLD_TAG}`, `--files-from-raw=${list}`],
    context,
  );
  const isPartOfDraft = summary?.files_new === 0 && summary.files_changed === 0;
  return result.code === EXIT.ok && result.errors === '' && isPartOfDraft ? summary.snapshot_id : undefined;
}

/** Returns the ID of the backup's snapshot. Maintenance removes the draft, because that needs an exclusive lock. */
async function publish(draft: string, { world }: WorldRecord, context: TaskContext): Promise<string> {
  const host = snapshotHost(world);
  await context.restic.run(['rewrite', lockFlagOf(context), `--new-host=${host}`, draft]);
  const published = (await listSnapshots(context.restic, `--host=${host}`)).find(({ original }) => original === draft);
  if (published) return published.id;
  throw new AgentError('ResticFailed', 'Another program has removed the snapshot before the backup was complete');
}
