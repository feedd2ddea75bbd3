/**
 * UIDs of recently deleted objects. Absence from the store does not prove deletion, because the store may not have
 * observed the object yet. The oldest entries are evicted first.
 */

export class Tombstones {
  readonly #capacity: number;
  readonly #uids = new Set<string>();

  constructor(capacity = 20_000) {
    this.#capacity = capacity;
  }

  has(uid: string): boolean {
    return this.#uids.has(uid);
  }

  add(uid: string | undefined): void {
    if (uid === undefined) return;
    this.#uids.add(uid);
    if (this.#uids.size <= this.#capacity) return;
    const oldest = this.#uids.values().next();
    if (!oldest.done) this.#uids.delete(oldest.value);
  }
}
