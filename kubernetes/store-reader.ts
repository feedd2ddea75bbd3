/** The read-only interface of a store. Returned objects are shared and must not be mutated. */
import type { KubernetesObject } from '../crds/kubernetes.ts';
import type { Unsubscribe } from './listeners.ts';
import type { RefillReader } from './refill.ts';

export type StoreChange<T> =
  | { kind: 'added'; object: T }
  | { kind: 'modified'; object: T; previous: T }
  | { kind: 'deleted'; object: T };

export interface WaitOptions {
  timeoutMs: number;
  signal?: AbortSignal;
}

/** Comparable to a client-go lister plus informer event handlers. */
export interface StoreReader<T extends KubernetesObject> {
  readonly size: number;
  get(ref: { namespace?: string; name: string }): T | undefined;
  getByUid(uid: string): T | undefined;
  list(): T[];
  /** @throws Error if the index does not exist. */
  byIndex(index: string, key: string): readonly T[];
  indexKeys(index: string): string[];
  /**
   * The highest resourceVersion of any observed *object*, including deleted ones. Initially 0n. List and bookmark
   * versions are excluded: they can be newer than every object, so a fence based on one would block on an idle watch.
   */
  readonly highestResourceVersion: bigint;
  /** Returns true if the store reflects all changes up to this resourceVersion, except those that a refill lacks. */
  hasReached(resourceVersion: string | bigint): boolean;
  /** Returns true if the store observed the deletion of this UID. False for an unknown UID. */
  isGone(uid: string): boolean;
  /** Returns true if the watch is synced, connected, responsive and not overdue. See WatchHealth. */
  isWatching(): boolean;
  /** Set while the store may lack changes from before its current watch. */
  readonly refill: RefillReader<T> | undefined;
  /** Returns true if the store is watching and has no refill. */
  isFresh(): boolean;
  /** Returns the known watch lag, or 0 if no awaited version is missing. */
  behindMs(): number;
  /** When the API server was last known to be reachable, in monotonic milliseconds. */
  readonly lastContactAt: number;
  /** True once the initial list has completed. */
  readonly isSynced: boolean;
  /** How many objects the latest list has delivered so far. They enter the store when the list is complete. */
  readonly listedCount: number;
  /** Calls `listener` after each change, in order. It must be fast. Its errors go to `onError`. */
  onChange(listener: (change: StoreChange<T>) => void): Unsubscribe;
  /** Like `onChange`, for objects that have the index key before or after the change. */
  subscribe(index: string, key: string, listener: (change: StoreChange<T>) => void): Unsubscribe;
  /** Waits for `condition`, checking after each change. Returns false on timeout. @throws the abort reason. */
  waitFor(condition: () => boolean, options: WaitOptions): Promise<boolean>;
  /** Waits for `hasReached`. Returns false on timeout. @throws the abort reason. */
  whenReached(resourceVersion: string | bigint, options: WaitOptions): Promise<boolean>;
}
