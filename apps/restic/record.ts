/** Reads the record of a snapshot. Anyone with the repository's keys can have written it. */
import type { ListedSnapshot } from '../../core/restic/protocol.ts';
import {
  listDiskFiles,
  RECORD_FILE,
  RECORD_VERSION,
  type SnapshotRecord,
  UEFI_FILE,
  type WorldRecord,
} from '../../core/restic/record.ts';
import { parseJson } from '../../core/util/parse-json.ts';
import { AgentError } from '../agent-common/failure.ts';
import { dumpFile, hasMetBadData, readAgain, shortId } from './repository.ts';
import type { Restic } from './restic.ts';

type AnyRecord = SnapshotRecord | WorldRecord;

export const MAX_RECORD_FILE_BYTES = 2 ** 21;
/** Leaves room in a report for the rest of a listing. */
const MAX_LISTED_BYTES = 180_000;

export const jsonBytes = (value: object): number => Buffer.byteLength(JSON.stringify(value));

/** Names each field, so that no secret which a later release adds can reach a report. */
export function toListed(id: string, record: AnyRecord): ListedSnapshot {
  const { version, backup, schedule, attempt, takenAt } = record;
  const subject =
    'world' in record ? { world: record.world } : { capture: record.capture, vm: record.vm, files: record.files };
  return { id, record: { version, backup, schedule, attempt, takenAt, ...subject } };
}

/** Disks without a file, and files without a disk. */
export function findMismatchedDisks({ vm, files }: Pick<SnapshotRecord, 'vm' | 'files'>): string[] {
  const expected = listDiskFiles(vm);
  const present = files.map(({ name }) => name).filter((name) => name !== UEFI_FILE);
  return [...expected, ...present].filter((name) => expected.includes(name) !== present.includes(name));
}

const areTexts = (...values: unknown[]): boolean => values.every((value) => typeof value === 'string');
const areNamed = (list: unknown): boolean => Array.isArray(list) && list.every((item) => areTexts(item?.name));

/** Checks what the tasks rely on. The controller validates the other fields. */
export function parseRecord(text: string): AnyRecord | undefined {
  const record = parseJson<AnyRecord>(text);
  if (record?.version !== RECORD_VERSION) return undefined;
  const isValid =
    areTexts(record.backup, record.attempt, record.takenAt) &&
    ('world' in record ? describesWorld(record) : describesVm(record)) &&
    jsonBytes(toListed('', record)) <= MAX_LISTED_BYTES;
  return isValid ? record : undefined;
}

const describesWorld = ({ world }: WorldRecord): boolean => areTexts(world?.namespace, world?.name, world?.uuid);

const describesVm = ({ vm, files, userData = '' }: SnapshotRecord): boolean =>
  areTexts(userData, vm?.namespace, vm?.name, vm?.uuid, vm?.mac, vm?.manifest) &&
  areNamed(vm.claims) &&
  Array.isArray(vm.dataDiskFiles ?? []) &&
  areNamed(files) &&
  files.every(({ virtualBytes }) => Number.isSafeInteger(virtualBytes)) &&
  findMismatchedDisks({ vm, files }).length === 0;

export const mismatch = (snapshot: string, problem: string): AgentError =>
  new AgentError('SnapshotMismatch', `Snapshot ${shortId(snapshot)} ${problem}`);

export async function readRecord(restic: Restic, snapshot: string): Promise<AnyRecord> {
  const result = await dumpFile(restic, snapshot, RECORD_FILE, MAX_RECORD_FILE_BYTES);
  const text = hasMetBadData(result)
    ? await readAgain(restic, snapshot, RECORD_FILE, MAX_RECORD_FILE_BYTES)
    : result.stdout;
  const record = parseRecord(text);
  if (record) return record;
  throw new AgentError(
    'InvalidRecord',
    `${RECORD_FILE} of snapshot ${shortId(snapshot)} is invalid, or of a later release`,
  );
}
