/**
 * The state of a store that has missed changes, and is being listed again beside its new watch (see relist.ts). The list
 * shows exactly the version at which the watch begins, so an object is right once either of them has delivered it.
 */
import type { KubernetesObject } from '../crds/kubernetes.ts';
import { keyOf, versionOf } from './object-identity.ts';

/** For readers that cannot wait for the end of the list. A part is any set of objects, such as the pods of a workload. */
export interface RefillReader<T extends KubernetesObject> {
  /** Corrects a part from a consistent read that was sent during this refill. `cached` is what the store has of it. */
  repair(part: string, cached: readonly T[], read: readonly T[]): void;
  /** Whether the store has every change of this part. It may show a deletion before the watch has delivered it. */
  isRepaired(part: string): boolean;
  /** Whether the list or the watch has delivered this object, so that its absence from the store is final. */
  hasDelivered(uid: string): boolean;
}

interface RefilledStore<T> {
  list(): T[];
  hasReached(version: bigint): boolean;
  put(object: T): void;
  remove(key: string): void;
  onFinished(): void;
}

export class Refill<T extends KubernetesObject> implements RefillReader<T> {
  readonly #store: RefilledStore<T>;
  readonly #version: bigint;
  /** The keys and UIDs that the list or the watch has delivered. */
  readonly #delivered = new Set<string>();
  /** By part, the newest version in its read. Until the watch has reached that, the store may have an object from before the gap. */
  readonly #repairs = new Map<string, bigint>();
  #isOpen = true;

  constructor(store: RefilledStore<T>, version: bigint) {
    this.#store = store;
    this.#version = version;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** The cached objects that may be out of date. */
  listUnconfirmed(): T[] {
    return this.#store.list().filter((object) => this.isUnconfirmed(object));
  }

  isUnconfirmed({ metadata }: T): boolean {
    return this.#isOpen && !this.#delivered.has(keyOf(metadata));
  }

  markDelivered({ metadata }: T): void {
    if (this.#isOpen) this.#delivered.add(keyOf(metadata)).add(metadata.uid ?? '');
  }

  hasDelivered(uid: string): boolean {
    return this.#delivered.has(uid);
  }

  addPage(objects: readonly T[]): void {
    for (const object of objects) {
      if (this.isUnconfirmed(object)) this.#store.put(object);
      this.markDelivered(object);
    }
  }

  /** Like `repair`, for single objects. It confirms nothing, so the list and the watch can overwrite it. */
  correct(cached: readonly T[], read: readonly T[]): void {
    const found = new Set(read.map(({ metadata }) => keyOf(metadata)));
    for (const object of cached) {
      const key = keyOf(object.metadata);
      if (this.isUnconfirmed(object) && !found.has(key)) this.#store.remove(key);
    }
    // A newer version is left to the watch, which delivers changes in their order.
    for (const object of read)
      if (this.isUnconfirmed(object) && versionOf(object) <= this.#version) this.#store.put(object);
  }

  repair(part: string, cached: readonly T[], read: readonly T[]): void {
    this.correct(cached, read);
    let newest = 0n;
    for (const object of read) if (versionOf(object) > newest) newest = versionOf(object);
    // In a busy part, the watch might never catch up with the latest read.
    if (!this.#repairs.has(part)) this.#repairs.set(part, newest);
  }

  isRepaired(part: string): boolean {
    const version = this.#repairs.get(part);
    return version !== undefined && this.#store.hasReached(version);
  }

  /** Call after the last page. What it lacks was deleted in the gap. */
  finish(): void {
    this.correct(this.#store.list(), []);
    this.close();
    this.#store.onFinished();
  }

  /** Makes late pages and reads harmless. */
  close(): void {
    this.#isOpen = false;
    this.#delivered.clear();
  }
}
