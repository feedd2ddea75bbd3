/**
 * Tracks the resourceVersions that readers are waiting for. Watch lag is the age of the oldest missing one. The mere
 * presence of waiters does not indicate lag, because a busy cluster always has some.
 */

interface Awaited {
  version: bigint;
  /** On the caller's clock. */
  sinceMs: number;
}

export class AwaitedVersions {
  /** Sorted by both `version` and `sinceMs`. */
  #awaited: Awaited[] = [];

  /** Does nothing if the same or a later version is already awaited. */
  add(version: bigint, nowMs: number): void {
    const last = this.#awaited.at(-1);
    if (last === undefined || version > last.version) this.#awaited.push({ version, sinceMs: nowMs });
  }

  /** Returns when the wait for the oldest missing version began, or undefined if none is missing. */
  missingSince(hasReached: (version: bigint) => boolean): number | undefined {
    while (this.#awaited.length > 0 && hasReached(this.#awaited[0]!.version)) this.#awaited.shift();
    return this.#awaited[0]?.sinceMs;
  }

  /** The highest version that is still missing, or 0. */
  get highest(): bigint {
    return this.#awaited.at(-1)?.version ?? 0n;
  }

  /** Drops the versions whose wait began before `sinceMs`. */
  forgetBefore(sinceMs: number): void {
    this.#awaited = this.#awaited.filter((awaited) => awaited.sinceMs >= sinceMs);
  }
}
