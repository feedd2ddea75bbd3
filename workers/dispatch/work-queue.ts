/**
 * A deduplicating, rate-limited queue of reconcile requests. By default a key gets at most one request per second,
 * backing off to one per ten seconds while there is no progress. Events of related objects are deferred while the
 * object is reconciling. The caller supplies the time and sends the requests.
 */
import { backoffMs } from '../../core/util/backoff.ts';

/** `object`: the object itself changed. `related`: another object changed, such as one of its pods. */
export type EventClass = 'object' | 'related';

export interface ReconcileRequest {
  key: string;
  reason: string;
}

/** The part of the queue that event handlers use. */
export type EventQueue = Pick<WorkQueue, 'enqueue' | 'forget' | 'setReconciling' | 'recordProgress'>;

interface Entry {
  pending: { reason: string; class: EventClass } | undefined;
  /** True if a `related` event was deferred while the object was reconciling. */
  isDirty: boolean;
  isReconciling: boolean;
  /** Monotonic milliseconds, like all times in this file. */
  lastTakenAt: number;
  /** Requests taken since the last progress. */
  noProgressCount: number;
  retryAt: number;
  failures: number;
  /** True if the entry is to be dropped once its last request is sent. */
  isForgotten?: boolean;
}

const FIRST_INTERVAL_MS = 1_000;
const MAX_INTERVAL_MS = 10_000;
/** The no-progress backoff resets after this long without a request. */
const BACKOFF_RESET_MS = 60_000;
const FIRST_RETRY_MS = 500;
const MAX_RETRY_MS = 30_000;

export class WorkQueue {
  readonly #entries = new Map<string, Entry>();
  /** Keys with a pending request, oldest first. */
  readonly #waiting = new Set<string>();
  readonly #intervalMs: number;
  readonly #onDueSooner: () => void;
  /** Caches `nextDueAt`, which is called after every `enqueue`. Undefined after a change that can postpone it. */
  #nextDueAt: number | undefined;
  #sweptAt = Number.NEGATIVE_INFINITY;

  /** `onDueSooner` is called when an event may have moved `nextDueAt` forward. */
  constructor(intervalMs = FIRST_INTERVAL_MS, onDueSooner: () => void = () => undefined) {
    this.#intervalMs = intervalMs;
    this.#onDueSooner = onDueSooner;
  }

  /** The number of keys that the queue keeps state for. */
  get size(): number {
    return this.#entries.size;
  }

  /** An `object` event is never deferred, and resets the no-progress backoff. */
  enqueue(key: string, reason: string, eventClass: EventClass): void {
    const entry = this.#getOrCreateEntry(key);
    if (eventClass === 'object') Object.assign(entry, { noProgressCount: 0, isForgotten: false });
    else if (entry.isReconciling) {
      entry.isDirty = true;
      return;
    }
    if (entry.pending === undefined || (entry.pending.class === 'related' && eventClass === 'object'))
      this.#setPending(key, entry, { reason, class: eventClass });
    this.#advanceNextDueAt(entry);
  }

  /** When the object stops reconciling, enqueues one request for all deferred events, unless it has handled them. */
  setReconciling(key: string, isReconciling: boolean, hasHandledEvents: () => boolean = () => false): void {
    const entry = this.#getOrCreateEntry(key);
    entry.isReconciling = isReconciling;
    if (isReconciling || !entry.isDirty) return;
    entry.isDirty = false;
    if (!hasHandledEvents()) this.enqueue(key, 'settled', 'related');
  }

  /** Resets the no-progress backoff. */
  recordProgress(key: string): void {
    const entry = this.#getOrCreateEntry(key);
    entry.noProgressCount = 0;
    this.#advanceNextDueAt(entry);
  }

  /** Removes and returns the requests that are due. The caller must call `markSent` or `markFailed` for each. */
  take(now: number, limit = Number.POSITIVE_INFINITY): ReconcileRequest[] {
    this.#dropIdleEntries(now);
    const requests: ReconcileRequest[] = [];
    for (const key of this.#waiting) {
      if (requests.length >= limit) break;
      const entry = this.#getOrCreateEntry(key);
      if (entry.pending === undefined || dueAt(entry, this.#intervalMs) > now) continue;
      requests.push({ key, reason: entry.pending.reason });
      this.#waiting.delete(key);
      this.#nextDueAt = undefined;
      const noProgressCount = now - entry.lastTakenAt > BACKOFF_RESET_MS ? 1 : entry.noProgressCount + 1;
      Object.assign(entry, { pending: undefined, lastTakenAt: now, noProgressCount });
    }
    return requests;
  }

  markSent({ key }: ReconcileRequest): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    entry.failures = 0;
    if (entry.isForgotten) this.forget(key);
  }

  /** Requeues the request with exponential backoff. */
  markFailed({ key, reason }: ReconcileRequest, now: number): void {
    const entry = this.#getOrCreateEntry(key);
    if (entry.pending === undefined) this.#setPending(key, entry, { reason, class: 'object' });
    entry.retryAt = now + backoffMs(entry.failures, FIRST_RETRY_MS, MAX_RETRY_MS);
    entry.failures += 1;
    this.#nextDueAt = undefined;
  }

  /** Returns the time at which the next request is due, or undefined if the queue is empty. */
  nextDueAt(): number | undefined {
    if (this.#waiting.size === 0) return undefined;
    if (this.#nextDueAt !== undefined) return this.#nextDueAt;
    let next = Number.POSITIVE_INFINITY;
    for (const key of this.#waiting) next = Math.min(next, dueAt(this.#getOrCreateEntry(key), this.#intervalMs));
    this.#nextDueAt = next;
    return next;
  }

  /** Drops the state of a deleted object, after sending any pending request. */
  forget(key: string): void {
    if (this.#waiting.has(key)) Object.assign(this.#getOrCreateEntry(key), { isForgotten: true, isReconciling: false });
    else this.#entries.delete(key);
  }

  /**
   * `forget` alone would leak: the pods of a deleted workload, or a scan, enqueue its key again afterwards. An entry
   * whose backoff has reset is the same as none.
   */
  #dropIdleEntries(now: number): void {
    if (now - this.#sweptAt < BACKOFF_RESET_MS) return;
    this.#sweptAt = now;
    for (const [key, { pending, isReconciling, lastTakenAt }] of this.#entries)
      if (pending === undefined && !isReconciling && now - lastTakenAt > BACKOFF_RESET_MS) this.#entries.delete(key);
  }

  #advanceNextDueAt(entry: Entry): void {
    if (entry.pending === undefined) return;
    if (this.#nextDueAt !== undefined) this.#nextDueAt = Math.min(this.#nextDueAt, dueAt(entry, this.#intervalMs));
    this.#onDueSooner();
  }

  #setPending(key: string, entry: Entry, pending: NonNullable<Entry['pending']>): void {
    entry.pending = pending;
    this.#waiting.add(key);
  }

  #getOrCreateEntry(key: string): Entry {
    const known = this.#entries.get(key);
    if (known !== undefined) return known;
    const never = Number.NEGATIVE_INFINITY;
    const fresh: Entry = {
      pending: undefined,
      isDirty: false,
      isReconciling: false,
      lastTakenAt: never,
      noProgressCount: 0,
      retryAt: never,
      failures: 0,
    };
    this.#entries.set(key, fresh);
    return fresh;
  }
}

/** The first request is due immediately. Without progress, the next ones follow after 1, 2, 4, 8 and then 10 s. */
function dueAt({ lastTakenAt, noProgressCount, retryAt }: Entry, firstIntervalMs: number): number {
  const interval = backoffMs(Math.max(0, noProgressCount - 1), firstIntervalMs, MAX_INTERVAL_MS);
  return Math.max(lastTakenAt + interval, retryAt);
}
