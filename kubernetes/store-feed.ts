/**
 * What one reflector writes to: it applies lists and events to a store's contents, and tracks how far it has come.
 * The order of resourceVersions holds only within one watch, so a store with a watch for each namespace has a feed for each.
 */
import type { KubernetesObject } from '../crds/kubernetes.ts';
import { AwaitedVersions } from './awaited-versions.ts';
import { isSameVersion, keyOf, versionOf } from './object-identity.ts';
import { Refill, type RefillReader } from './refill.ts';
import { compareResourceVersions, parseResourceVersion } from './resource-versions.ts';
import { type StoreContents, WHOLE_NAMESPACE } from './store-contents.ts';
import type { WaitOptions } from './store-reader.ts';
import { WatchHealth } from './watch-health.ts';

const PROGRESS = '';

export class StoreFeed<T extends KubernetesObject> {
  readonly health: WatchHealth;
  readonly #contents: StoreContents<T>;
  readonly #namespace: string | undefined;
  /** By similarity key, one object of the list in progress, which is not in the index yet. */
  readonly #staged = new Map<string, T>();
  #highestVersion = 0n;
  /** The latest list or bookmark version. All changes up to it were observed, even if no object has it. */
  #syncedVersion = 0n;
  readonly #awaited = new AwaitedVersions();
  #listStartedAtMs = Number.NEGATIVE_INFINITY;
  #isSynced = false;
  #listedCount = 0;
  #refill: Refill<T> | undefined;

  /** Without a namespace, the feed has all of the contents. */
  constructor(contents: StoreContents<T>, namespace?: string, health = new WatchHealth()) {
    this.#contents = contents;
    this.#namespace = namespace;
    this.health = health;
  }

  list(): T[] {
    if (this.#namespace === undefined) return [...this.#contents.objects.values()];
    return [...this.#contents.byIndex(WHOLE_NAMESPACE, this.#namespace, '')];
  }

  get highestResourceVersion(): bigint {
    return this.#highestVersion;
  }

  hasReached(resourceVersion: string | bigint): boolean {
    const wanted = toBigInt(resourceVersion);
    return this.#isSynced && (wanted <= this.#highestVersion || wanted <= this.#syncedVersion);
  }

  isFresh(): boolean {
    return this.isWatching() && this.refill === undefined;
  }

  isWatching(): boolean {
    return this.health.isWatching();
  }

  get refill(): RefillReader<T> | undefined {
    return this.#refill?.isOpen ? this.#refill : undefined;
  }

  behindMs(): number {
    return this.health.behindMs();
  }

  get isSynced(): boolean {
    return this.#isSynced;
  }

  get listedCount(): number {
    return this.#listedCount;
  }

  waitFor(condition: () => boolean, options: WaitOptions): Promise<boolean> {
    const { signal, timeoutMs } = options;
    if (signal?.aborted) return Promise.reject(signal.reason);
    if (condition()) return Promise.resolve(true);
    return new Promise((resolve, reject) => {
      const settle = (finish: () => void) => {
        clearTimeout(timer);
        unsubscribe();
        signal?.removeEventListener('abort', onAbort);
        finish();
      };
      const onAbort = () => settle(() => reject(signal?.reason));
      const unsubscribe = this.#contents.waiters.add(PROGRESS, () => {
        if (condition()) settle(() => resolve(true));
      });
      const timer = setTimeout(() => settle(() => resolve(condition())), timeoutMs);
      signal?.addEventListener('abort', onAbort, { once: true });
    });
  }

  whenReached(resourceVersion: string | bigint, options: WaitOptions): Promise<boolean> {
    const wanted = toBigInt(resourceVersion);
    this.#awaited.add(wanted, this.health.nowMs());
    this.#updateLag();
    return this.waitFor(() => this.hasReached(wanted), options);
  }

  /** Applies a watch event, unless the cached object is newer. */
  apply(type: 'ADDED' | 'MODIFIED' | 'DELETED', object: T): void {
    const version = this.#observeVersion(object);
    const cached = this.#contents.objects.get(keyOf(object.metadata));
    if (type === 'DELETED') this.#contents.tombstones.add(object.metadata.uid);
    // After an etcd restore, an object from before the gap can have the higher version.
    const isStale = cached !== undefined && version < versionOf(cached) && !this.#refill?.isUnconfirmed(cached);
    this.#refill?.markDelivered(object);
    if (!isStale) this.#contents.change(type === 'DELETED' ? undefined : this.#prepare(object), cached, object);
    this.#notifyProgress();
  }

  /**
   * Call before a list. A version awaited earlier that the list does not cover will never arrive, so
   * `replace` stops tracking it.
   */
  markListStarted(): void {
    this.#listStartedAtMs = this.health.nowMs();
    this.#listedCount = 0;
    this.#staged.clear();
  }

  /** Returns what to buffer for `replace`. Unchanged objects are shared, so a relist holds no copies. */
  stage(object: T): T {
    this.#listedCount += 1;
    const cached = this.#contents.objects.get(keyOf(object.metadata));
    if (cached !== undefined && isSameVersion(cached, object)) return cached;
    const staged = this.#prepare(object);
    const { similarityKey } = this.#contents;
    if (similarityKey !== undefined) this.#staged.set(similarityKey(staged), staged);
    return staged;
  }

  /** Replaces the contents with a full list. Objects missing from it are reported as deleted. */
  replace(objects: Iterable<T>, listVersion: string): void {
    const version = this.#beginAt(listVersion);
    const gone = new Map(this.list().map((object) => [keyOf(object.metadata), object]));
    for (const object of objects) {
      this.#observeVersion(object);
      const key = keyOf(object.metadata);
      const cached = gone.get(key);
      gone.delete(key);
      if (cached === undefined || !isSameVersion(cached, object))
        this.#contents.change(this.#contents.transform(object), cached, object);
    }
    for (const object of gone.values()) this.#contents.change(undefined, object, object);
    this.#staged.clear();
    this.#markSyncedAt(version);
  }

  /**
   * Empties the feed if `isCrdMissing` says so, and returns that answer. A kind without a CRD has no list to give a
   * version, but whatever was written before the question is gone, so the feed has reached those versions.
   */
  async clearIf(isCrdMissing: () => Promise<boolean>): Promise<boolean> {
    const known = [this.#highestVersion, this.#syncedVersion, this.#awaited.highest];
    this.markListStarted();
    if (!(await isCrdMissing())) return false;
    this.health.recordContact(this.#listStartedAtMs);
    this.health.markConnected();
    this.replace([], String(known.sort(compareResourceVersions).at(-1)));
    return true;
  }

  /** Takes the place of `replace` for a list that arrives while a watch from its version is running. */
  beginRefill(listVersion: string): Refill<T> {
    this.markListStarted();
    const version = this.#beginAt(listVersion);
    const put = (object: T): void => {
      this.#observeVersion(object);
      const cached = this.#contents.objects.get(keyOf(object.metadata));
      if (cached === undefined || !isSameVersion(cached, object))
        this.#contents.change(this.#prepare(object), cached, object);
    };
    const remove = (key: string): void => {
      const cached = this.#contents.objects.get(key);
      if (cached !== undefined) this.#contents.change(undefined, cached, cached);
    };
    const onFinished = (): void => this.#notifyProgress();
    this.#refill = new Refill(
      { put, remove, onFinished, list: () => this.list(), hasReached: (at) => this.hasReached(at) },
      version,
    );
    this.#markSyncedAt(version);
    return this.#refill;
  }

  #beginAt(listVersion: string): bigint {
    const version = parseResourceVersion(listVersion);
    // A resourceVersion that moves backward means that etcd was restored. Earlier fences are invalid.
    if (version < this.#highestVersion) this.#highestVersion = 0n;
    this.#refill?.close();
    return version;
  }

  #markSyncedAt(version: bigint): void {
    this.#syncedVersion = version;
    this.#awaited.forgetBefore(this.#listStartedAtMs);
    this.#isSynced = true;
    this.health.markSynced();
    this.#notifyProgress();
  }

  /** Records that all changes up to this version were observed. */
  bookmark(resourceVersion: string): void {
    const version = parseResourceVersion(resourceVersion);
    if (version > this.#syncedVersion) this.#syncedVersion = version;
    this.#notifyProgress();
  }

  #prepare(object: T): T {
    return this.#contents.share(this.#contents.transform(object), this.#staged);
  }

  #observeVersion(object: T): bigint {
    const version = versionOf(object);
    if (version > this.#highestVersion) this.#highestVersion = version;
    return version;
  }

  #notifyProgress(): void {
    this.#updateLag();
    this.#contents.waiters.emit(PROGRESS, undefined);
  }

  #updateLag(): void {
    this.health.setMissingSince(this.#awaited.missingSince((version) => this.hasReached(version)));
  }
}

function toBigInt(resourceVersion: string | bigint): bigint {
  return typeof resourceVersion === 'bigint' ? resourceVersion : parseResourceVersion(resourceVersion);
}
