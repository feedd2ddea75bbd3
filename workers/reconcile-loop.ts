/**
 * The loop for work outside Temporal, like a controller of controller-runtime. It holds a key only while that is queued,
 * running or waiting, so a deleted object leaves nothing behind. Keys with an event mostly go before those that are only listed or requeued.
 * Among equals, namespaces take turns.
 */
import { once } from 'node:events';
import type { Logger } from '../activities/ports.ts';
import { backoffMs } from '../core/util/backoff.ts';
import { RoundRobinSet } from '../core/util/round-robin-set.ts';
import type { KubernetesObject } from '../crds/kubernetes.ts';
import { isApiError } from '../kubernetes/errors.ts';
import type { Unsubscribe } from '../kubernetes/listeners.ts';
import type { ObjectRef } from '../kubernetes/resource-types.ts';
import type { StoreReader } from '../kubernetes/store-reader.ts';
import { formatTemporalError } from './temporal/format-error.ts';

/** Usually an object's metadata. Keys are compared by `uid` if they have one. */
export type Key = ObjectRef & { kind?: string; uid?: string };

export interface Queue<K extends Key = Key> {
  /** Reconciles the key as soon as possible, unless it is backing off after a failure. */
  add(key: K): void;
  /** Also ends a backoff. Not for events that a failing reconcile can cause itself, because it would spin. */
  interrupt(key: K): void;
  /** Like `add`, after a delay. Of several delays the one that ends first counts, so a burst of events causes one reconcile. */
  addAfter(key: K, delayMs: number): void;
}

export type Requeue = { afterMs: number } | undefined;

export interface Reconciler<K extends Key = Key> {
  log: Pick<Logger, 'warn'>;
  failureMessage: string;
  /** How many keys are reconciled at once. Unlimited by default. */
  concurrency?: number;
  /** Limits the backoff to 2 s instead of 30 s, for work that must resume as soon as an outage ends. */
  isUrgent?: boolean;
  /** The keys to reconcile, at the start and every `resyncMs`. A key that is waiting keeps its time. */
  list?(): K[];
  resyncMs?: number;
  /** Asked before each `list`. False aborts the reconciles in flight, and drops all keys. */
  isEnabled?(): boolean;
  watch?(queue: Queue<K>): Unsubscribe[];
  /** Never runs twice at once for one key. Must send no write once `signal` has aborted. Throws to be retried. */
  reconcile(key: K, signal: AbortSignal): Promise<Requeue> | Promise<void> | void;
}

const FIRST_RETRY_MS = 1_000;
const MAX_RETRY_MS = 30_000;
const MAX_URGENT_RETRY_MS = 2_000;
/** After this many keys with an event, one of the others gets a turn. A flood of events must not keep back a timer or a retry. */
const MAX_OVERTAKES = 3;
/** An outage of the API server can fail thousands of keys at once. */
const LOG_LIMIT = { lines: 10, perMs: 10_000 };

/** For a leader task. Returns the function that stops the loop, which aborts the reconciles in flight. */
export function startLoop<K extends Key>(reconciler: Reconciler<K>): () => void {
  const loop = new ReconcileLoop(reconciler);
  return () => void loop.stop();
}

/** For a task of every replica. Ends once `signal` has aborted and no reconcile is in flight. */
export async function runLoop<K extends Key>(reconciler: Reconciler<K>, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return;
  const loop = new ReconcileLoop(reconciler);
  await once(signal, 'abort');
  await loop.stop();
}

/** The `list` and `reconcile` for the objects of one store. `sync` gets the latest version, if it still needs work. */
export const forObjects = <T extends KubernetesObject>(
  store: StoreReader<T>,
  sync: (object: T, signal: AbortSignal) => ReturnType<Reconciler['reconcile']>,
  needsWork: (object: T) => boolean = () => true,
): Required<Pick<Reconciler, 'list' | 'reconcile'>> => ({
  list: () => store.list().flatMap((object) => (needsWork(object) ? object.metadata : [])),
  reconcile({ namespace, uid }, signal) {
    const object = store.in(namespace).getByUid(uid);
    return object !== undefined && needsWork(object) ? sync(object, signal) : Promise.resolve();
  },
});

type Event = 'add' | 'interrupt';

interface Entry<K> {
  key: K;
  failures: number;
  conflicts: number;
  /** The most pressing event since the last reconcile began. */
  event?: Event;
  /** Set while the key is neither queued nor running. */
  wait?: Wait & { timer: NodeJS.Timeout };
}

type Wait = { afterMs: number; isBackoff?: boolean };

const idOf = ({ kind, namespace, name, uid }: Key): string => uid ?? `${kind}/${namespace}/${name}`;

const newQueue = <K extends Key>(): RoundRobinSet<Entry<K>> => new RoundRobinSet(({ key }) => key.namespace ?? '');

const endsWait = (event: Event | undefined, wait: Wait | undefined): boolean =>
  event === 'interrupt' || (event === 'add' && !wait?.isBackoff);

/** A caller that feeds several loops from one set of watches uses this as their queue. */
export class ReconcileLoop<K extends Key = Key> implements Queue<K> {
  readonly #reconciler: Reconciler<K>;
  readonly #entries = new Map<string, Entry<K>>();
  readonly #queued = { withEvent: newQueue<K>(), others: newQueue<K>() };
  readonly #running = new Set<Promise<void>>();
  /** The calls of `addAfter` that are not due yet. */
  readonly #delayed = new Map<string, { dueAtMs: number; timer: NodeJS.Timeout }>();
  readonly #subscriptions: Unsubscribe[];
  readonly #resyncTimer: NodeJS.Timeout | undefined;
  /** Aborted while the loop is disabled, and once it has stopped. */
  #active = new AbortController();
  #overtakes = 0;
  #logged = { lines: 0, sinceMs: performance.now() };

  constructor(reconciler: Reconciler<K>) {
    this.#reconciler = reconciler;
    this.#subscriptions = reconciler.watch?.(this) ?? [];
    if (reconciler.resyncMs !== undefined) this.#resyncTimer = setInterval(() => this.#resync(), reconciler.resyncMs);
    this.#resync();
  }

  async stop(): Promise<void> {
    for (const unsubscribe of this.#subscriptions) unsubscribe();
    clearInterval(this.#resyncTimer);
    this.#abort();
    await Promise.all(this.#running);
  }

  /** Keeps only the entries of the reconciles in flight. */
  #abort(): void {
    this.#active.abort();
    for (const { timer } of this.#delayed.values()) clearTimeout(timer);
    this.#delayed.clear();
    for (const [id, entry] of this.#entries) {
      clearTimeout(entry.wait?.timer);
      if (this.#dequeue(entry) || entry.wait !== undefined) this.#entries.delete(id);
    }
  }

  #resync(): void {
    if (this.#reconciler.isEnabled?.() === false) this.#abort();
    else if (this.#active.signal.aborted) this.#active = new AbortController();
    if (this.#active.signal.aborted) return;
    try {
      for (const key of this.#reconciler.list?.() ?? []) this.addIfAbsent(key);
    } catch (error) {
      this.#warn(error);
    }
  }

  readonly add = (key: K): void => this.#add(key, 'add');
  readonly interrupt = (key: K): void => this.#add(key, 'interrupt');
  /** As for a key of `list`. */
  readonly addIfAbsent = (key: K): void => this.#add(key, undefined);

  readonly addAfter = (key: K, delayMs: number): void => {
    const id = idOf(key);
    const dueAtMs = performance.now() + delayMs;
    const known = this.#delayed.get(id);
    if (this.#active.signal.aborted || (known !== undefined && known.dueAtMs <= dueAtMs)) return;
    clearTimeout(known?.timer);
    const timer = setTimeout(() => {
      this.#delayed.delete(id);
      this.#add(key, 'add');
    }, delayMs);
    this.#delayed.set(id, { dueAtMs, timer });
  };

  #add(key: K, event: Event | undefined): void {
    if (this.#active.signal.aborted) return;
    const entry = this.#entries.get(idOf(key));
    if (entry === undefined) this.#enqueue({ key, failures: 0, conflicts: 0 }, event);
    else if (entry.wait !== undefined) {
      if (endsWait(event, entry.wait)) this.#enqueue(entry, event);
    } else if (event !== undefined && this.#queued.others.delete(entry)) this.#queued.withEvent.add(entry);
    else entry.event = event === 'interrupt' ? event : (entry.event ?? event);
  }

  #enqueue(entry: Entry<K>, event: Event | undefined): void {
    this.#entries.set(idOf(entry.key), entry);
    clearTimeout(entry.wait?.timer);
    entry.wait = undefined;
    this.#queued[event === undefined ? 'others' : 'withEvent'].add(entry);
    // Not inside the store's listener, and after the other events of the same turn.
    queueMicrotask(() => this.#startNext());
  }

  #dequeue(entry: Entry<K>): boolean {
    return this.#queued.withEvent.delete(entry) || this.#queued.others.delete(entry);
  }

  #startNext(): void {
    if (this.#running.size >= (this.#reconciler.concurrency ?? Number.POSITIVE_INFINITY)) return;
    const { withEvent, others } = this.#queued;
    const overtakes = withEvent.size > 0 && others.size > 0 && this.#overtakes < MAX_OVERTAKES;
    this.#overtakes = overtakes ? this.#overtakes + 1 : 0;
    const [entry] = overtakes || others.size === 0 ? withEvent : others;
    if (entry === undefined) return;
    this.#dequeue(entry);
    const run = this.#run(entry, this.#active.signal).finally(() => {
      this.#running.delete(run);
      this.#startNext();
    });
    this.#running.add(run);
  }

  async #run(entry: Entry<K>, signal: AbortSignal): Promise<void> {
    entry.event = undefined;
    const wait = await this.#reconcile(entry, signal);
    if (!signal.aborted && endsWait(entry.event, wait)) this.#enqueue(entry, entry.event);
    else if (signal.aborted || wait === undefined) this.#entries.delete(idOf(entry.key));
    else entry.wait = { ...wait, timer: setTimeout(() => this.#enqueue(entry, undefined), wait.afterMs) };
  }

  async #reconcile(entry: Entry<K>, signal: AbortSignal): Promise<Wait | undefined> {
    try {
      const requeue = await this.#reconciler.reconcile(entry.key, signal);
      entry.failures = 0;
      entry.conflicts = 0;
      return requeue ?? undefined;
    } catch (error) {
      const maxMs = this.#reconciler.isUrgent ? MAX_URGENT_RETRY_MS : MAX_RETRY_MS;
      // The cache is behind, and the event that updates it ends this wait.
      if (isApiError(error, 'conflict', 'notFound', 'alreadyExists'))
        return { afterMs: backoffMs(entry.conflicts++, FIRST_RETRY_MS, maxMs) };
      if (!signal.aborted) this.#warn(error, entry.key);
      return { afterMs: backoffMs(entry.failures++, FIRST_RETRY_MS, maxMs), isBackoff: true };
    }
  }

  #warn(error: unknown, { kind, namespace, name }: Partial<Key> = {}): void {
    const { log, failureMessage } = this.#reconciler;
    const nowMs = performance.now();
    if (nowMs - this.#logged.sinceMs >= LOG_LIMIT.perMs) this.#logged = { lines: 0, sinceMs: nowMs };
    if (this.#logged.lines++ < LOG_LIMIT.lines)
      log.warn({ kind, namespace, name, problem: formatTemporalError(error) }, failureMessage);
  }
}
