/**
 * Tracks whether a store is fresh: it has synced, its watch is open, the server responded recently and no awaited
 * resourceVersion is overdue. Uses a monotonic clock, so a process that was frozen finds its store stale.
 */

/** A watch is stale after this long without a response. Probes are sent every 2 s. */
export const UNANSWERED_AFTER_MS = 5_000;

export class WatchHealth {
  readonly #now: () => number;
  #isConnected = false;
  #isSynced = false;
  #lastContactAt = Number.NEGATIVE_INFINITY;
  #connectedAt = Number.NEGATIVE_INFINITY;
  #missingSince: number | undefined;

  constructor(now: () => number = () => performance.now()) {
    this.#now = now;
  }

  /** Returns true if the store is current enough to base disruptive writes on. */
  isFresh(): boolean {
    return this.#isSynced && this.#isConnected && this.silentMs() < UNANSWERED_AFTER_MS && !this.isOverdue();
  }

  get isConnected(): boolean {
    return this.#isConnected;
  }

  /** When the API server was last known to be reachable, in monotonic milliseconds. */
  get answersAt(): number {
    return this.#lastContactAt;
  }

  silentMs(): number {
    return this.#now() - this.#lastContactAt;
  }

  /** Returns how long the oldest awaited version has been missing, or 0 if none is. */
  behindMs(): number {
    return this.#missingSince === undefined ? 0 : this.#now() - this.#missingSince;
  }

  /** Returns true if a resourceVersion known from another response has not arrived on the watch in time. */
  isOverdue(): boolean {
    return Math.min(this.behindMs(), this.#now() - this.#connectedAt) >= UNANSWERED_AFTER_MS;
  }

  /** Restarts the overdue timer, because the new watch may be about to deliver the missing version. */
  connected(): void {
    this.#isConnected = true;
    this.#connectedAt = this.#now();
  }

  disconnected(): void {
    this.#isConnected = false;
  }

  synced(): void {
    this.#isSynced = true;
  }

  /** Records that the server was reachable at monotonic time `at`. */
  answered(at: number = this.#now()): void {
    this.#lastContactAt = Math.max(this.#lastContactAt, at);
  }

  /** Records since when an awaited version has been missing, or undefined if none is. */
  missing(sinceMs: number | undefined): void {
    this.#missingSince = sinceMs;
  }

  /** Reads the monotonic clock that all timestamps in this class use. */
  nowMs(): number {
    return this.#now();
  }
}
