/**
 * Keeps a store in sync with the API server, like client-go's Reflector. It lists, watches, relists when the
 * resourceVersion expires, and retries until stopped.
 */
import type { KubernetesObject } from '../crds/kubernetes.ts';
import { Backoff, type BackoffOptions } from './backoff.ts';
import type { KubernetesClient, Selection } from './client.ts';
import { pause } from './deadline.ts';
import { ApiError, isApiError } from './errors.ts';
import { omitManagedFields } from './managed-fields.ts';
import type { Relist } from './relist.ts';
import { pods, type ResourceType } from './resource-types.ts';
import { compareResourceVersions } from './resource-versions.ts';
import type { ApiServerProber, ProbeResult } from './server-health.ts';
import type { StoreFeed } from './store-feed.ts';
import { WATCH_STALE_AFTER_MS } from './watch-health.ts';
import type { WatchEvent } from './watch-stream.ts';

/** An object that stops matching a selector appears deleted. Avoid selectors if readers rely on `isGone`. */
export interface ReflectorOptions<T extends KubernetesObject> extends Selection {
  client: Pick<KubernetesClient, 'list' | 'watch' | 'latestVersion'>;
  type: ResourceType<T>;
  store: StoreFeed<T>;
  prober: ApiServerProber;
  /** Called when a list or watch fails, but not for a declined watch-list. The reflector retries on its own. */
  onWatchError?: (watchError: ApiError) => void;
  backoff?: BackoffOptions;
  /** Server-side watch timeout. Defaults to a random 5 to 10 minutes. */
  streamSeconds?: number;
  /** `list` disables watch-list. The reflector falls back to it if the server lacks watch-list support. */
  start?: 'watch-list' | 'list';
  /** With this, a relist runs while the new watch is open. The store's readers must then allow for its `refill`. */
  relist?: (signal: AbortSignal) => Promise<Relist>;
  /** Asked after a 404, which a proxy or a starting API server can also send. While it says yes, the store is empty and fresh. */
  isCrdMissing?: (signal: AbortSignal) => Promise<boolean>;
}

export interface Reflector {
  /** Stops the watch and waits for the loop to exit. The store keeps its objects but is no longer fresh. */
  stop(): Promise<void>;
}

const BACKOFF: BackoffOptions = { firstMs: 250, maxMs: 5_000 };
/** A watch that lasts this long resets the backoff. */
const STABLE_AFTER_MS = 30_000;
/**
 * A watch that closes sooner without delivering a change triggers backoff, to avoid a hot loop against a misbehaving
 * server. In a burst of changes a healthy server closes watches that fall behind, and those must resume at once.
 */
const VERY_SHORT_WATCH_MS = 1_000;
/**
 * The server accepts any resourceVersion with 200 and reports 410 afterwards, as an event. A resumed watch therefore
 * counts as connected only after it has been open for this long.
 */
const SETTLE_MS = 300;
/** If a watch-list is idle for this long, the server is assumed not to support it. */
const WATCH_LIST_IDLE_MS = 15_000;
/**
 * A watch of a resource that nobody writes gets no bookmarks, and looks the same as one that a proxy has stopped
 * forwarding. After this much silence, either is opened again, which is no failure.
 */
const REOPEN_SILENT_AFTER_MS = 100_000;
/** Must be well below WATCH_STALE_AFTER_MS, because only these answers keep the store fresh. */
const MISSING_CRD_POLL_MS = 2_000;
/** How a server declines a watch-list: 400 or 422 with the feature off, 500 on an old etcd. */
const NO_WATCH_LIST_STATUSES: ReadonlySet<number | undefined> = new Set([400, 422, 500]);

export function startReflector<T extends KubernetesObject>(options: ReflectorOptions<T>): Reflector {
  const loop = new ReflectorLoop(options);
  const done = loop.run();
  return {
    stop: () => {
      loop.stop();
      return done;
    },
  };
}

interface Stream<T extends KubernetesObject> {
  abort: AbortController;
  lastBytesAt: number;
  /** Set until the initial events of a watch-list are complete. */
  initial: InitialObjects<T> | undefined;
  /** The SETTLE_MS timer of a resumed watch. */
  settleTimer: NodeJS.Timeout | undefined;
  /** Set if the reflector aborted this watch as unhealthy. */
  abortReason: string | undefined;
}

class ReflectorLoop<T extends KubernetesObject> {
  readonly #options: ReflectorOptions<T>;
  readonly #store: StoreFeed<T>;
  readonly #stopped = new AbortController();
  readonly #backoff: Backoff;
  #start: 'watch-list' | 'list';
  /** The next watch resumes from this version. Undefined forces a relist. */
  #lastSyncVersion: string | undefined;
  #stream: Stream<T> | undefined;
  /** Ends the list that runs beside the watch. */
  #relisting: AbortController | undefined;
  /** The next list then comes before the watch. A watch-list does not expire as pages do. */
  #hasRelistFailed = false;
  /** When a watch was last found to be missing a known change. */
  #lastOverdueAt = Number.NEGATIVE_INFINITY;
  /** When a watch last delivered a change. */
  #lastChangeAt = Number.NEGATIVE_INFINITY;

  constructor(options: ReflectorOptions<T>) {
    this.#options = options;
    this.#store = options.store;
    this.#start = options.start ?? 'watch-list';
    this.#backoff = new Backoff(options.backoff ?? BACKOFF);
  }

  stop(): void {
    this.#stopped.abort();
    this.#relisting?.abort();
    this.#stream?.abort.abort();
  }

  async run(): Promise<void> {
    const unsubscribe = this.#options.prober.listen((probe) => this.#checkHealth(probe));
    try {
      while (!this.#stopped.signal.aborted) {
        const startedAt = performance.now();
        const watchError = await this.#listAndWatch();
        if (this.#stopped.signal.aborted) return;
        if (isApiError(watchError, 'notFound') && (await this.#waitForCrd())) continue;
        await this.#backOff(startedAt, watchError);
      }
    } finally {
      unsubscribe();
    }
  }

  /** Runs one watch, listing first if needed. Returns the failure that ended it, if any. */
  async #listAndWatch(): Promise<ApiError | undefined> {
    try {
      await this.#detectEtcdRestore();
      if (this.#lastSyncVersion === undefined || this.#hasRelistFailed) await this.#startOver();
      if (!this.#stopped.signal.aborted) await this.#watch();
      return undefined;
    } catch (error) {
      return this.#handleWatchError(error);
    } finally {
      clearTimeout(this.#stream?.settleTimer);
      this.#stream = undefined;
      this.#store.health.markDisconnected();
    }
  }

  /** Returns whether the CRD was missing. */
  async #waitForCrd(): Promise<boolean> {
    const { isCrdMissing } = this.#options;
    const { signal } = this.#stopped;
    let wasMissing = false;
    while (isCrdMissing && !signal.aborted && (await this.#store.clearIf(() => isCrdMissing(signal)))) {
      wasMissing = true;
      this.#lastSyncVersion = undefined;
      this.#backoff.reset();
      await pause(MISSING_CRD_POLL_MS, signal);
    }
    this.#store.health.markDisconnected();
    return wasMissing;
  }

  /**
   * After an etcd restore, the last synced resourceVersion can be ahead of the server. The server would accept such a
   * watch and send nothing until it catches up, so relist instead.
   */
  async #detectEtcdRestore(): Promise<void> {
    if (this.#lastSyncVersion === undefined) return;
    const { client, type, namespace, fieldSelector: selector } = this.#options;
    // RBAC may allow only that one name. Any other selector would make the server search for the first match.
    const fieldSelector = selector?.startsWith('metadata.name=') ? selector : undefined;
    const latest = await client.latestVersion(type, { namespace, fieldSelector, signal: this.#stopped.signal });
    if (compareResourceVersions(latest, this.#lastSyncVersion) < 0) this.#lastSyncVersion = undefined;
  }

  /** Leaves a watch-list to `#watch`. */
  async #startOver(): Promise<void> {
    const relist = this.#store.isSynced && !this.#hasRelistFailed ? this.#options.relist : undefined;
    this.#relisting?.abort();
    this.#lastSyncVersion = undefined;
    this.#hasRelistFailed = false;
    if (this.#stopped.signal.aborted) return;
    if (relist !== undefined) await this.#startRelist(relist);
    else if (this.#start === 'list') await this.#list();
  }

  async #startRelist(relist: (signal: AbortSignal) => Promise<Relist>): Promise<void> {
    this.#relisting = new AbortController();
    const { signal } = this.#relisting;
    const { version, done } = await relist(signal);
    this.#lastSyncVersion = version;
    done.catch((error: unknown) => {
      if (signal.aborted) return;
      this.#reportError(toApiError(error, undefined));
      this.#hasRelistFailed = true;
    });
  }

  async #list(): Promise<void> {
    const { client, type, store } = this.#options;
    const { namespace, labelSelector, fieldSelector } = this.#options;
    const signal = this.#stopped.signal;
    store.markListStarted();
    const mapItem = (object: T): T => store.stage(object);
    const list = await client.list(type, { namespace, labelSelector, fieldSelector, signal, mapItem });
    store.replace(list.items, list.resourceVersion);
    this.#lastSyncVersion = list.resourceVersion;
  }

  async #watch(): Promise<void> {
    const { client, type, namespace, labelSelector, fieldSelector } = this.#options;
    const initial = this.#lastSyncVersion === undefined ? new InitialObjects<T>(this.#store) : undefined;
    if (initial !== undefined) this.#store.markListStarted();
    const abort = new AbortController();
    const lastBytesAt = performance.now();
    const stream: Stream<T> = { abort, lastBytesAt, initial, settleTimer: undefined, abortReason: undefined };
    this.#stream = stream;
    const events = client.watch(type, {
      namespace,
      labelSelector,
      fieldSelector,
      signal: stream.abort.signal,
      resourceVersion: this.#lastSyncVersion,
      sendInitialEvents: initial !== undefined,
      timeoutSeconds: this.#options.streamSeconds ?? Math.round(300 + 300 * Math.random()),
      onBytes: () => this.#onBytes(),
      // The store drops them anyway.
      trimLine: type.kind === pods.kind ? omitManagedFields : undefined,
    });
    for await (const event of events) this.#handleEvent(event);
  }

  #onBytes(): void {
    const stream = this.#stream;
    if (stream === undefined) return;
    stream.lastBytesAt = performance.now();
    this.#store.health.recordContact();
    // The store is still stale while the initial events arrive.
    if (stream.initial !== undefined || this.#store.health.isConnected) return;
    stream.settleTimer ??= setTimeout(() => this.#onSettled(stream), SETTLE_MS);
  }

  /** Waits one more event loop turn, so that a 410 event that has already arrived is handled first. */
  #onSettled(stream: Stream<T>): void {
    setImmediate(() => {
      if (this.#stream === stream && !this.#store.health.isConnected) this.#markConnected();
    });
  }

  #markConnected(): void {
    this.#store.health.markConnected();
    if (this.#lastSyncVersion !== undefined) this.#store.bookmark(this.#lastSyncVersion);
  }

  #handleEvent(event: WatchEvent<T>): void {
    const stream = this.#stream;
    if (stream?.initial !== undefined) {
      if (!stream.initial.handleEvent(event)) return;
      stream.initial = undefined;
      this.#lastSyncVersion = event.type === 'BOOKMARK' ? event.resourceVersion : undefined;
      this.#markConnected();
      return;
    }
    if (event.type === 'BOOKMARK') {
      this.#store.bookmark(event.resourceVersion);
      this.#lastSyncVersion = event.resourceVersion;
    } else {
      this.#store.apply(event.type, event.object);
      const version = event.object.metadata.resourceVersion;
      if (version !== this.#lastSyncVersion) this.#lastChangeAt = performance.now();
      this.#lastSyncVersion = version;
    }
  }

  /** Aborts an unhealthy watch. The loop then opens a new one. */
  #checkHealth(probe: ProbeResult): void {
    const { health } = this.#store;
    const stream = this.#stream;
    if (stream === undefined) return;
    if (probe.aliveAt !== undefined) health.recordContact(probe.aliveAt);
    const idleMs = performance.now() - stream.lastBytesAt;
    if (stream.initial !== undefined && idleMs > WATCH_LIST_IDLE_MS) {
      this.#start = 'list';
      abortWatch(stream, 'the watch-list sent no data');
    } else if (health.isConnected && health.msSinceContact() > WATCH_STALE_AFTER_MS) {
      abortWatch(stream, 'the API server stopped responding');
    } else if (health.isConnected && health.isOverdue()) {
      this.#recordOverdue();
      abortWatch(stream, 'the watch has not delivered a known change');
    } else if (idleMs > REOPEN_SILENT_AFTER_MS || this.#hasRelistFailed) {
      stream.abort.abort();
    }
  }

  /**
   * Forces a relist if the watch is overdue twice within STABLE_AFTER_MS. The awaited version may never arrive, for
   * example after an etcd restore, and a relist supersedes it.
   */
  #recordOverdue(): void {
    const isRepeated = performance.now() - this.#lastOverdueAt < STABLE_AFTER_MS;
    this.#lastOverdueAt = isRepeated ? Number.NEGATIVE_INFINITY : performance.now();
    // The load of a refill can delay the watch, so starting it again might never end.
    if (isRepeated && this.#store.refill === undefined) this.#lastSyncVersion = undefined;
  }

  #handleWatchError(error: unknown): ApiError | undefined {
    // An abort without a reason comes from `stop`, or ends a watch that has not failed.
    if (this.#stream?.abort.signal.aborted && this.#stream.abortReason === undefined) return undefined;
    const watchError = toApiError(error, this.#stream?.abortReason);
    const hasResponse = watchError.status !== undefined;
    if (isApiError(watchError, 'gone', 'expired', 'tooLarge')) this.#lastSyncVersion = undefined;
    // A list works on every server.
    else if (this.#stream?.initial !== undefined && hasResponse) this.#start = 'list';
    // If the server is really failing, the list that follows reports it.
    const lacksWatchList = this.#stream?.initial !== undefined && NO_WATCH_LIST_STATUSES.has(watchError.status);
    return lacksWatchList ? undefined : watchError;
  }

  async #backOff(startedAt: number, watchError: ApiError | undefined): Promise<void> {
    const durationMs = performance.now() - startedAt;
    if (durationMs >= STABLE_AFTER_MS) this.#backoff.reset();
    if (watchError !== undefined) this.#reportError(watchError);
    else if (durationMs >= VERY_SHORT_WATCH_MS || this.#lastChangeAt >= startedAt) return;
    if (isApiError(watchError, 'forbidden')) this.#store.health.isRefused = true;
    await pause(Math.max(this.#backoff.next(), watchError?.retryAfterMs ?? 0), this.#stopped.signal);
  }

  #reportError(watchError: ApiError): void {
    try {
      this.#options.onWatchError?.(watchError);
    } catch {
      // A failing error handler must not stop the reflector.
    }
  }
}

function abortWatch<T extends KubernetesObject>(stream: Stream<T>, reason: string): void {
  stream.abortReason = reason;
  stream.abort.abort();
}

function toApiError(error: unknown, abortReason: string | undefined): ApiError {
  if (abortReason !== undefined) return new ApiError(abortReason, { reason: 'timeout', sent: true });
  if (isApiError(error)) return error;
  return new ApiError('failed to process a watch event', { reason: 'other', sent: true, cause: error });
}

/** Buffers the initial events of a watch-list, then replaces the store's contents atomically. */
class InitialObjects<T extends KubernetesObject> {
  readonly #store: StoreFeed<T>;
  readonly #byUid = new Map<string, T>();

  constructor(store: StoreFeed<T>) {
    this.#store = store;
  }

  /** Returns true if the event ended the initial list and the store was replaced. */
  handleEvent(event: WatchEvent<T>): boolean {
    switch (event.type) {
      case 'BOOKMARK':
        if (!event.initialEnd) return false;
        this.#store.replace(this.#byUid.values(), event.resourceVersion);
        return true;
      case 'DELETED':
        this.#byUid.delete(event.object.metadata.uid ?? '');
        return false;
      case 'ADDED':
      case 'MODIFIED':
        this.#byUid.set(event.object.metadata.uid ?? '', this.#store.stage(event.object));
        return false;
    }
  }
}
