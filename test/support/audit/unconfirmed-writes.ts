/**
 * If a client dies during a write, the API server logs a 504 but may store the write. Only the object's history can tell:
 * it then has a version that no logged write explains.
 */
import { isDeepStrictEqual } from 'node:util';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { type AuditEvent, type CommittedWrite, isDryRun, orderWrites, toCommittedWrite } from './write-order.ts';

type ObjectRef = NonNullable<AuditEvent['objectRef']>;
type Version = KubernetesObject & {
  metadata: { deletionGracePeriodSeconds?: number };
  spec?: { nodeName?: string };
  status?: unknown;
};

/** Returns the object as it was at an etcd revision, or undefined if it did not exist then. */
export type ReadVersion = (object: ObjectRef, revision: bigint) => Promise<Version | undefined>;

interface Snapshot {
  revision: bigint;
  object: Version | undefined;
}

interface Change {
  revision: bigint;
  before: Version | undefined;
  after: Version | undefined;
}

type Effect = 'create' | 'delete' | 'binding' | 'status' | 'update';

/** Other server errors are as uncertain as a timeout. A log without bodies has no revisions to compare with. */
export const isUnconfirmed = (event: AuditEvent): boolean =>
  (event.responseStatus?.code ?? 0) >= 500 &&
  event.level === 'RequestResponse' &&
  event.objectRef?.name !== undefined &&
  !isDryRun(event);

/** Gives each unconfirmed write that was stored the response that its client missed, so that `orderWrites` keeps it. */
export async function confirmWrites(events: readonly AuditEvent[], readVersion: ReadVersion): Promise<AuditEvent[]> {
  const log = new WriteLog(orderWrites(events));
  const confirmed = new Map<AuditEvent, AuditEvent>();
  // Of two attempts that fit a version, the later has the narrower window.
  for (const event of events.filter(isUnconfirmed).toReversed()) {
    const write = toCommittedWrite(event);
    const read = async (revision: bigint) => ({ revision, object: await readVersion(event.objectRef!, revision) });
    const { from, to } = log.windowOf(write);
    const changes = from < to ? await listChanges(await read(from), await read(to), read) : [];
    const change = changes.find((each) => effectOf(each) === intentOf(event) && !log.explains(write, each));
    if (change === undefined) continue;
    const object = (change.after ?? change.before)!;
    const responseObject = { ...object, metadata: { ...object.metadata, resourceVersion: String(change.revision) } };
    const stored = { ...event, responseStatus: { code: 200 }, responseObject };
    confirmed.set(event, stored);
    log.add(toCommittedWrite(stored));
  }
  return events.map((event) => confirmed.get(event) ?? event);
}

/** Finds the revisions at which the object changed, by bisection. */
async function listChanges(from: Snapshot, to: Snapshot, read: (at: bigint) => Promise<Snapshot>): Promise<Change[]> {
  if (from.object?.metadata.resourceVersion === to.object?.metadata.resourceVersion) return [];
  if (to.revision - from.revision === 1n) return [{ revision: to.revision, before: from.object, after: to.object }];
  const middle = await read((from.revision + to.revision) / 2n);
  return [...(await listChanges(from, middle, read)), ...(await listChanges(middle, to, read))];
}

function effectOf({ before, after }: Change): Effect {
  if (before === undefined) return 'create';
  if (after === undefined || before.metadata.deletionGracePeriodSeconds !== after.metadata.deletionGracePeriodSeconds)
    return 'delete';
  if (before.spec?.nodeName !== after.spec?.nodeName) return 'binding';
  return isDeepStrictEqual(before.status, after.status) ? 'update' : 'status';
}

function intentOf({ verb, objectRef: { subresource } = {} }: AuditEvent): Effect {
  if (verb === 'delete' || subresource === 'eviction') return 'delete';
  if (subresource === 'binding' || subresource === 'status') return subresource;
  return verb === 'create' ? 'create' : 'update';
}

/** The accepted writes. */
class WriteLog {
  readonly #ordered: readonly CommittedWrite[];
  readonly #byObject: Map<string, CommittedWrite[]>;

  constructor(ordered: readonly CommittedWrite[]) {
    this.#ordered = ordered;
    this.#byObject = Map.groupBy(ordered, objectOf);
  }

  add(write: CommittedWrite): void {
    this.#byObject.set(objectOf(write), [...this.#writesTo(write), write]);
  }

  /**
   * If the write was stored, its revision is above `from` and at most `to`. It cannot follow a later write to the object,
   * because etcd compares revisions and the API server does not retry for a client that is gone. The window ends with the
   * log, because a newer version may be that of a request that is yet to be logged.
   */
  windowOf(write: CommittedWrite): { from: bigint; to: bigint } {
    const later = this.#writesTo(write).find((other) => other.receivedMs > write.respondedMs && this.#mayChange(other));
    const to = later ? later.revision! - 1n : this.#revisionAt(Number.POSITIVE_INFINITY);
    return { from: this.#revisionAt(write.receivedMs), to };
  }

  /** Whether an accepted write to the same object can have made the change. */
  explains(write: CommittedWrite, change: Change): boolean {
    return this.#writesTo(write).some((other) => {
      if (other.revision === change.revision) return this.#mayChange(other);
      if (!mayHideVersion(other, change)) return false;
      const { from, to } = this.windowOf(other);
      return from < change.revision && change.revision <= (other.revision ?? to);
    });
  }

  #writesTo(write: CommittedWrite): CommittedWrite[] {
    return this.#byObject.get(objectOf(write)) ?? [];
  }

  /** The newest revision that a response has shown before this time. */
  #revisionAt(atMs: number): bigint {
    return this.#ordered.findLast(({ revision, respondedMs }) => revision && respondedMs < atMs)?.revision ?? 1n;
  }

  /** A write that changes nothing returns the revision of an earlier one. */
  #mayChange({ revision, receivedMs }: CommittedWrite): boolean {
    return revision !== undefined && revision > this.#revisionAt(receivedMs);
  }
}

const objectOf = ({ event, key }: CommittedWrite): string => `${event.objectRef?.resource} ${key}`;

/**
 * Some removals store versions that their response does not show. An eviction sets a condition and then deletes, and a
 * delete without a grace period marks the object and then removes it.
 */
function mayHideVersion({ event, revision }: CommittedWrite, change: Change): boolean {
  if (intentOf(event) !== 'delete') return false;
  if (effectOf(change) === 'status') return event.objectRef?.subresource === 'eviction';
  return (
    effectOf(change) === 'delete' && (revision === undefined || !change.after?.metadata.deletionGracePeriodSeconds)
  );
}
