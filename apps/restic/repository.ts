/** Opens a repository and reads from it. Reads take no lock, so they work with read-only keys and despite a stale lock. */
import { DAMAGED, type ResticTask } from '../../core/restic/protocol.ts';
import { SNAPSHOT_TAG, WORLD_TAG } from '../../core/restic/record.ts';
import { AgentError } from '../agent-common/failure.ts';
import { unreachable } from './bucket-errors.ts';
import { EXIT, errorOf, type Restic, type ResticResult } from './restic.ts';

/** From `restic snapshots`. */
export interface Snapshot {
  id: string;
  time: string;
  hostname?: string;
  tags?: string[];
  paths: string[];
  /** The snapshot that `restic rewrite` has made this one from. */
  original?: string;
  summary?: { total_files_processed: number };
}

export interface Inventory {
  /** Holdfast's snapshots, the newest first. */
  own: Snapshot[];
  /** The IDs of all snapshots, whoever wrote them. */
  ids: Set<string>;
  /** Those of `ids` that restic cannot load. */
  unloadable: string[];
}

/** The tag of a VM's draft, and the host of a world's. It is stored in users' buckets, and must not change. */
export const DRAFT = 'holdfast-draft';

const isOfWorld = ({ tags = [] }: Snapshot): boolean => tags.includes(WORLD_TAG);

/** A draft has not been read back, and may lack files. */
const isDraft = (snapshot: Snapshot): boolean =>
  isOfWorld(snapshot) ? snapshot.hostname === DRAFT : (snapshot.tags ?? []).includes(DRAFT);

/** restic retries a failing request for about 15 minutes, but gives up on damaged data at once. */
const RETRYING_MS = 600_000;

/** Returns the repository's ID. */
export async function openRepository(restic: Restic, task: ResticTask): Promise<string> {
  const readConfig = (): Promise<ResticResult> => restic.attempt(['cat', 'config', '--no-lock'], { limit: 'openMs' });
  let result = await readConfig();
  const isNew = task.kind === 'List' && task.mayInitialize && task.repositoryId === undefined;
  if (result.code === EXIT.noRepository && isNew) {
    await restic.run(['init']);
    result = await readConfig();
  }
  if (result.code === EXIT.failed) throw unreachable(result.errors);
  if (result.code !== EXIT.ok) throw errorOf(result);
  const { id } = JSON.parse(result.stdout) as { id: string };
  if (task.repositoryId !== undefined && id !== task.repositoryId)
    throw new AgentError(
      'RepositoryChanged',
      `The repository's spec.url leads to restic repository ${shortId(id)}, but led to ${shortId(task.repositoryId)} before`,
    );
  return id;
}

export const shortId = (id: string): string => id.slice(0, 8);

export const listIds = async (restic: Restic, type: 'snapshots' | 'locks' | 'packs'): Promise<string[]> =>
  (await restic.run(['list', type, '--no-lock'])).match(/^[0-9a-f]{64}$/gm) ?? [];

export const listSnapshots = async (restic: Restic, ...filters: string[]): Promise<Snapshot[]> =>
  JSON.parse(await restic.run(['snapshots', '--no-lock', ...filters]));

export const listDrafts = async (restic: Restic): Promise<string[]> =>
  (await listSnapshots(restic)).filter(isDraft).map(({ id }) => id);

/** `restic snapshots` skips what it cannot load and still succeeds, so only the list of files shows what is gone. */
export async function readInventory(restic: Restic): Promise<Inventory> {
  const files = await listIds(restic, 'snapshots');
  const snapshots = files.length === 0 ? [] : await listSnapshots(restic);
  const loaded = new Set(snapshots.map(({ id }) => id));
  return {
    own: snapshots
      .filter((snapshot) => (snapshot.tags?.includes(SNAPSHOT_TAG) || isOfWorld(snapshot)) && !isDraft(snapshot))
      .toSorted((a, b) => Date.parse(b.time) - Date.parse(a.time)),
    ids: new Set([...files, ...loaded]),
    unloadable: files.filter((id) => !loaded.has(id)),
  };
}

/** restic saves a snapshot even if it could not read a file. That of a world then remains a draft. */
export const lacksFiles = (snapshot: Snapshot, expected: number = snapshot.paths.length): boolean =>
  !isOfWorld(snapshot) && (snapshot.summary?.total_files_processed ?? expected) < expected;

/** The first snapshot of each VM and world, as `snapshotTags` tells them apart. */
export function firstOfEachVm(snapshots: readonly Snapshot[]): Snapshot[] {
  const vmOf = ({ hostname, tags }: Snapshot): string => `${hostname} ${tags?.find((tag) => tag.startsWith('uuid='))}`;
  return [...Map.groupBy(snapshots, vmOf).values()].map(([first]) => first!);
}

/** For a command that only reads. Returns whether it met data that it cannot use. @throws AgentError for other failures. */
export function hasMetBadData(result: ResticResult): boolean {
  if (result.code === EXIT.ok) return false;
  if (result.code !== EXIT.failed) throw errorOf(result);
  if (result.failingMs > RETRYING_MS) throw unreachable(result.errors);
  return true;
}

/** restic has one exit code for damage and for denied access. `cat pack` fails only for the latter. */
export async function confirmAccess(restic: Restic): Promise<void> {
  const [pack] = await listIds(restic, 'packs');
  if (pack === undefined) return;
  const { code, errors } = await restic.attempt(['cat', 'pack', pack, '--no-lock'], { maxBytes: 0 });
  if (code !== EXIT.ok) throw unreachable(errors);
}

/** Runs a command that only reads. Returns the damage that it has met, if any. */
export async function findDamage(restic: Restic, args: string[]): Promise<string | undefined> {
  const result = await restic.attempt(args);
  if (!hasMetBadData(result)) return undefined;
  await confirmAccess(restic);
  return result.errors;
}

/** Loads every folder, and looks each file's chunks up in the index. Returns the damage, if there is any. */
export const checkFolders = (restic: Restic, snapshots: string[], lockFlag: string): Promise<string | undefined> =>
  findDamage(restic, ['stats', lockFlag, '--mode=raw-data', ...snapshots]);

export const dumpFile = (restic: Restic, snapshot: string, file: string, maxBytes: number): Promise<ResticResult> =>
  restic.attempt(['dump', '--no-lock', snapshot, `/${file}`], { maxBytes });

/**
 * Reads a file again after a failure, without writing to any volume.
 * @throws AgentError with `DAMAGED` if that fails too, although the snapshot exists and the bucket serves data.
 */
export async function readAgain(restic: Restic, snapshot: string, file: string, maxBytes: number): Promise<string> {
  const result = await dumpFile(restic, snapshot, file, maxBytes);
  if (!hasMetBadData(result)) return result.stdout;
  if (!(await listIds(restic, 'snapshots')).includes(snapshot))
    throw new AgentError('SnapshotMissing', `The repository has no snapshot ${shortId(snapshot)}`);
  await confirmAccess(restic);
  throw new AgentError(DAMAGED, `${file} of snapshot ${shortId(snapshot)} is damaged: ${result.errors}`);
}
