/** A secondary index of a store, like client-go's cache.Index. An object can have several keys. */

export class ObjectIndex<T> {
  readonly #indexFunc: (object: T) => readonly string[];
  readonly #byKey = new Map<string, Set<T>>();

  constructor(indexFunc: (object: T) => readonly string[]) {
    this.#indexFunc = indexFunc;
  }

  get(key: string): readonly T[] {
    const found = this.#byKey.get(key);
    return found === undefined ? [] : [...found];
  }

  /** Returns the object that has had this key for the longest time without a change. */
  first(key: string): T | undefined {
    return this.#byKey.get(key)?.values().next().value;
  }

  keys(): IterableIterator<string> {
    return this.#byKey.keys();
  }

  keysOf(object: T): readonly string[] {
    return this.#indexFunc(object);
  }

  add(object: T): void {
    for (const key of this.#indexFunc(object)) {
      const found = this.#byKey.get(key);
      if (found === undefined) this.#byKey.set(key, new Set([object]));
      else found.add(object);
    }
  }

  remove(object: T): void {
    for (const key of this.#indexFunc(object)) {
      const found = this.#byKey.get(key);
      found?.delete(object);
      if (found?.size === 0) this.#byKey.delete(key);
    }
  }
}
