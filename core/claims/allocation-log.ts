/**
 * What a pod records of each recent join, and of each claim that has changed a counter. Joins share patches, and no reader
 * sees each version of a pod, so only this has a join's own result. See docs/adr/0059-allocator.md.
 */
import { ALLOCATION_LOG_ANNOTATION } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { readsJoins } from '../pods/cut-off-sidecar.ts';
import { isActive } from '../pods/predicates.ts';
import { fieldsOf, isFields, itemsOf, parseObject } from '../util/plain-json.ts';
import { claimDataOf, claimedAtMs, isClaimed, isClaimedByGame, isShared } from './claim.ts';
import { byteLengthOf, type ClaimData, type Metadata, readMetadata, toMetadata } from './data.ts';
import { isJoined, labelOf } from './joins.ts';
import { type Actions, mapEntries, toAmount } from './values.ts';

/** The manual promises two minutes. The rest allows for replicas whose clocks differ. */
const KEEP_MS = 130_000;
/** Holds 1,000 of the longest IDs. Kubernetes allows 256 KiB for all annotations, of which the values may take 64. */
const MAX_LOG_BYTES = 98_304;

interface LogEntry {
  /** Empty once it is released. */
  id: string;
  atMs: number;
  /** The counts that it has changed, as it has left them. */
  counts: Record<string, number>;
  /** Present until the sidecar has shown it to the game. */
  metadata?: Metadata;
  /** With `metadata`: it began the claim. Its ID cannot tell, because that can be released, and join again. */
  isClaim?: boolean;
}

interface Log {
  /** The version of the pod on which it began, and the time. */
  epoch?: { id: string; sinceMs: number };
  entries: LogEntry[];
}

/** Each request of a burst reads the same text. A pod's object is replaced when the pod changes. */
const known = new WeakMap<Pod, Log>();

/** Whoever may edit the pod can write any text there. */
function parseLog(text: string | undefined): Log {
  const { epoch, entries } = parseObject(text) ?? {};
  const { id, sinceMs } = fieldsOf(epoch);
  return {
    epoch: typeof id === 'string' ? { id, sinceMs: toAmount(sinceMs) } : undefined,
    entries: itemsOf(entries)
      .map(itemsOf)
      .map(([id, atMs, counts, metadata, isClaim]) => ({
        id: String(id),
        atMs: new Date(toAmount(atMs)).getTime() || 0,
        counts: mapEntries(fieldsOf(counts), toAmount),
        metadata: isFields(metadata) ? toMetadata(metadata) : undefined,
        isClaim: isClaim === true,
      })),
  };
}

/** A writer that knows no log may have left that of an earlier claim. */
function readLog(pod: Pod): Log {
  const log =
    known.get(pod) ?? parseLog(isClaimed(pod) ? pod.metadata.annotations?.[ALLOCATION_LOG_ANNOTATION] : undefined);
  known.set(pod, log);
  return isJoined(pod) || isShared(pod) ? log : { entries: log.entries.filter(({ id }) => id === labelOf(pod)) };
}

const toRow = ({ id, atMs, counts, metadata, isClaim }: LogEntry): unknown[] => [
  id,
  atMs,
  counts,
  ...(metadata ? [metadata] : []),
  ...(metadata && isClaim ? [true] : []),
];

const formatLog = ({ epoch, entries }: Log): Record<string, string> => ({
  [ALLOCATION_LOG_ANNOTATION]: JSON.stringify({ epoch, entries: entries.map(toRow) }),
});

const isNeeded = ({ id, atMs, metadata }: LogEntry, nowMs: number): boolean =>
  metadata !== undefined || (id !== '' && nowMs < atMs + KEEP_MS);

export const findLogEntry = (pod: Pod, id: string): LogEntry | undefined =>
  readLog(pod).entries.findLast((entry) => entry.id === id);

/** Oldest first. */
export const listUnshownJoins = (pod: Pod): Required<LogEntry>[] =>
  readLog(pod).entries.filter((entry): entry is Required<LogEntry> => entry.metadata !== undefined);

/** Names the versions of a joined pod between which it has lost no ID. No epoch comes back once it has ended. */
export const epochOf = (pod: Pod): string | undefined => (isActive(pod) ? readLog(pod).epoch?.id : undefined);

/** The sidecar's annotation for a patch of this version, once its game has got all joins. */
export function buildShownPatch(pod: Pod): Record<string, string> {
  const { epoch, entries } = readLog(pod);
  return formatLog({ epoch, entries: entries.map((entry) => ({ ...entry, metadata: undefined })) });
}

interface LogChange {
  /** `data` is the claim's own. */
  added: readonly (LogEntry & { data?: string })[];
  unclaims: readonly string[];
  /** As of after the patch. */
  isJoined: boolean;
}

/** A claimant's annotation for a patch of this version. */
export function buildLogPatch(pod: Pod, change: LogChange, nowMs: number): Record<string, string> {
  const { epoch, entries } = readLog(pod);
  const isShown = change.isJoined && readsJoins(pod);
  const withMetadata = (entry: LogChange['added'][number], isClaim: boolean): LogEntry =>
    isShown ? { ...entry, metadata: readMetadata(pod, entry), isClaim } : entry;
  // The first join merges its data into that of a claim which the game may not have seen yet.
  const isFirstJoin = isShown && isClaimed(pod) && !isJoined(pod) && !isClaimedByGame(pod);
  const first = { counts: {}, ...entries.at(-1), id: labelOf(pod), atMs: claimedAtMs(pod), data: claimDataOf(pod) };
  const kept = (isFirstJoin ? [withMetadata(first, true)] : entries)
    .map((entry) => (change.unclaims.includes(entry.id) ? { ...entry, id: '' } : entry))
    .filter((entry) => isNeeded(entry, nowMs));
  const goesOn = epoch !== undefined && change.unclaims.length === 0 && nowMs < epoch.sinceMs + KEEP_MS;
  const next = goesOn ? epoch : { id: pod.metadata.resourceVersion ?? '', sinceMs: nowMs };
  return formatLog({
    epoch: change.isJoined ? next : undefined,
    entries: [...kept, ...change.added.map((entry, index) => withMetadata(entry, index === 0 && !isClaimed(pod)))],
  });
}

const sizes = new WeakMap<object, number>();

function measure(item: object, toText: () => string): number {
  const size = sizes.get(item) ?? byteLengthOf(toText());
  sizes.set(item, size);
  return size;
}

/** A row's time, its punctuation and empty metadata. */
const ROW_BYTES = 52;

/** Whether the log can take these claims as well. Room comes back as the game gets its joins, and as entries age. */
export function hasLogRoom(pod: Pod, claims: readonly (ClaimData & { actions?: Actions })[], nowMs: number): boolean {
  let bytes = 0;
  for (const entry of readLog(pod).entries)
    if (isNeeded(entry, nowMs)) bytes += measure(entry, () => `${JSON.stringify(toRow(entry))},`);
  const hasData = readsJoins(pod) && !isShared(pod);
  for (const claim of claims) {
    const { id, actions, data = '' } = claim;
    bytes +=
      ROW_BYTES +
      measure(claim, () => id + JSON.stringify(Object.keys(actions?.counters ?? {})) + (hasData ? data : ''));
  }
  return bytes <= MAX_LOG_BYTES;
}
