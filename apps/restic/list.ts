/** The `List` task: compares the repository's snapshots with those that the cluster knows. */
import { type Listing, type ListTask, MAX_REPORT_BYTES } from '../../core/restic/protocol.ts';
import { RECORD_FILE } from '../../core/restic/record.ts';
import type { TaskContext } from './context.ts';
import { maintain } from './maintenance.ts';
import { jsonBytes, MAX_RECORD_FILE_BYTES, parseRecord, toListed } from './record.ts';
import {
  confirmAccess,
  dumpFile,
  firstOfEachVm,
  hasMetBadData,
  lacksFiles,
  readInventory,
  type Snapshot,
} from './repository.ts';
import type { Restic } from './restic.ts';

/** Each record costs a run of restic, and a restore in an empty cluster waits for the first listing. */
const MAX_ADDED = 50;
const MAX_UNREADABLE = 200;
/** The rest is for `unreadable`, and for the report around the listing. */
const MAX_LISTING_BYTES = MAX_REPORT_BYTES - MAX_UNREADABLE * 70;

export async function list(task: ListTask, repositoryId: string, context: TaskContext): Promise<Listing> {
  const outcome = task.maintenance && (await maintain(task.maintenance, task.known, context));
  const { own, ids, unloadable } = await readInventory(context.restic);
  const known = new Set(task.known);
  const ours = new Set([...known, ...own.map(({ id }) => id), ...unloadable]);
  const forgotten = new Set(outcome?.unwanted.filter((id) => !ids.has(id)));
  const listing: Listing = {
    repositoryId,
    total: own.length,
    added: [],
    hasMore: false,
    unreadable: [],
    missing: task.known.filter((id) => !ids.has(id) && !forgotten.has(id)),
    forgotten: [...forgotten],
    damaged: outcome?.damaged?.filter((id) => ids.has(id) && ours.has(id)),
    maintenanceError: outcome?.error,
  };
  const unknown = [...new Set([...firstOfEachVm(own), ...own])].filter(({ id }) => !known.has(id));
  const batch = await readBatch(context.restic, unknown, MAX_LISTING_BYTES - jsonBytes(listing));
  const unreadable = [...unloadable.filter((id) => !known.has(id)), ...batch.unreadable].slice(0, MAX_UNREADABLE);
  return { ...listing, ...batch, unreadable };
}

/** Unreadable records never end a batch. With `hasMore`, something was therefore added, and the next batch gets further. */
async function readBatch(
  restic: Restic,
  snapshots: readonly Snapshot[],
  roomBytes: number,
): Promise<Pick<Listing, 'added' | 'hasMore' | 'unreadable'>> {
  const added: Listing['added'] = [];
  const unreadable: string[] = [];
  let hasAccess = false;
  for (const snapshot of snapshots) {
    const result = await dumpFile(restic, snapshot.id, RECORD_FILE, MAX_RECORD_FILE_BYTES);
    const hasFailed = hasMetBadData(result);
    if (hasFailed && !hasAccess) await confirmAccess(restic);
    hasAccess = true;
    const record = hasFailed ? undefined : parseRecord(result.stdout);
    const isComplete = record && ('world' in record || !lacksFiles(snapshot, record.files.length + 1));
    const listed = isComplete && toListed(snapshot.id, record);
    if (!listed || jsonBytes([listed]) > roomBytes) unreadable.push(snapshot.id);
    else if (added.length < MAX_ADDED && jsonBytes([...added, listed]) <= roomBytes) added.push(listed);
    else return { added, unreadable, hasMore: true };
  }
  return { added, unreadable, hasMore: false };
}
