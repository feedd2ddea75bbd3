/** Reads one page of a namespace's audit, of a limited size and in a limited time. */
import type { AuditEntry, AuditPage } from '../../core/audit/entry.ts';
import { UserFacingError } from '../../core/errors.ts';
import type { AuditQuery } from '../../crds/command.ts';
import { firstPositionAt, isPosition } from './position.ts';
import { readAudit } from './read.ts';
import { requireAuditedKind, selectRuns } from './scope.ts';
import type { AuditSource } from './temporal-source.ts';

/** The API server writes `<` as six bytes, and etcd takes 1.5 MiB. */
const MAX_PAGE_BYTES = 128 * 1024;
/** Few, because rollouts wait for the same database. */
const CONCURRENT_HISTORIES = 4;

/**
 * Once `timeout` has aborted, `source` must fail, and the page ends there. Entries from before the namespace's creation
 * are left out, because another team may have had its name.
 * @throws UserFacingError if the query is invalid, Temporal fails, or the time was too short for any progress.
 */
export async function readPage(
  source: AuditSource,
  { name: namespace, createdMs }: { name: string; createdMs: number },
  { kind, name, pod, since, until, after = '', summary }: AuditQuery,
  timeout: AbortSignal,
): Promise<AuditPage> {
  if (after !== '' && !isPosition(after)) throw new UserFacingError('spec.audit.after is not the position of an entry');
  if (name !== undefined && kind === undefined) throw new UserFacingError('spec.audit.name needs spec.audit.kind');
  const runs = { ...selectRuns({ namespace, kind: requireAuditedKind(kind), name, pod }), isSummary: summary };
  const sinceMs = Math.max(createdMs, toMs('since', since) ?? 0);
  const range = { sinceMs, untilMs: toMs('until', until), after };
  const kept = await source.readRetention();
  const retention = kept && { ...kept, sinceMs: Math.max(kept.sinceMs, createdMs) };
  const start = later(after, firstPositionAt(sinceMs));
  const entries: AuditEntry[] = [];
  let next = start;
  let bytes = 0;
  const onProgress = (ms: number): void => {
    next = later(next, firstPositionAt(ms));
  };
  try {
    for await (const entry of readAudit(source, runs, range, { concurrency: CONCURRENT_HISTORIES, onProgress })) {
      bytes += Buffer.byteLength(JSON.stringify(entry));
      if (bytes > MAX_PAGE_BYTES && entries.length > 0) return { entries, next, retention };
      entries.push(entry);
      next = entry.position;
    }
    return { entries, retention };
  } catch (cause) {
    if (!timeout.aborted) throw cause;
    if (next > start) return { entries, next, retention };
    throw new UserFacingError(
      'Temporal returned no page in time. If it is running, name one object, or a shorter period',
      { cause },
    );
  }
}

const later = (left: string, right: string): string => (left > right ? left : right);

function toMs(field: string, time: string | undefined): number | undefined {
  const ms = time === undefined ? undefined : Date.parse(time);
  if (Number.isNaN(ms)) throw new UserFacingError(`spec.audit.${field} is not a time`);
  return ms;
}
