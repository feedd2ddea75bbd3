/**
 * Decides whether a move attempt may still send a write. This stops a process that resumes after a freeze before it
 * reaches the API server (docs/write-protocol.md).
 */
import type { Attempt } from '../attempt.ts';

/** A move attempt times out after 60 s. The last 20 s are reserved for in-flight requests to finish or time out. */
const SEND_WINDOW_MS = 40_000;
/**
 * Maximum age of the observed state when a disruptive write is sent. It ensures that changes by other actors are taken
 * into account within 5 s, even in a slow batch.
 */
const MAX_DISRUPTIVE_PLAN_AGE_MS = 4_500;
/**
 * A longer freeze may have exceeded the 10 s heartbeat timeout, so Temporal may have retried the activity elsewhere.
 */
const MAX_FREEZE_MS = 9_000;
const TICK_MS = 250;

/** Must be checked before every pod write. */
export interface SendPermit {
  isOpen(isDisruptive: boolean): boolean;
  /** Monotonic deadline after which the client must not send the write, even if it is already queued. */
  notAfter?(isDisruptive: boolean): number;
}

export interface WriteFenceOptions {
  attempt: Attempt;
  monotonicMs: () => number;
  /** Whether this process's pod watch is connected and responsive. */
  isPodWatchHealthy: () => boolean;
  /** Age of the observed state behind the current plan. */
  planAgeMs: () => number;
}

export class WriteFence implements SendPermit {
  readonly #options: WriteFenceOptions;
  readonly #startedAt: number;
  readonly #timer: NodeJS.Timeout;
  #lastTickAt: number;
  #wasFrozen = false;

  constructor(options: WriteFenceOptions) {
    this.#options = options;
    this.#startedAt = options.monotonicMs();
    this.#lastTickAt = this.#startedAt;
    this.#timer = setInterval(() => this.#tick(), TICK_MS);
  }

  /** A disruptive write must not outlive its plan while it waits for the client's rate limiter or a 429 retry. */
  notAfter(isDisruptive: boolean): number {
    const end = this.#startedAt + SEND_WINDOW_MS;
    const { monotonicMs, planAgeMs } = this.#options;
    return isDisruptive ? Math.min(end, monotonicMs() + MAX_DISRUPTIVE_PLAN_AGE_MS - planAgeMs()) : end;
  }

  /** Call right before each write. A disruptive write also requires a fresh pod watch and a fresh plan. */
  isOpen(isDisruptive: boolean): boolean {
    this.#tick();
    const { attempt, monotonicMs, isPodWatchHealthy } = this.#options;
    if (attempt.signal.aborted || this.#wasFrozen || monotonicMs() > this.notAfter(false)) return false;
    return !isDisruptive || (isPodWatchHealthy() && !this.isPlanStale());
  }

  /** Whether the plan is too old for disruptive writes, so that the remaining moves must be replanned. */
  isPlanStale(): boolean {
    return this.#options.planAgeMs() > MAX_DISRUPTIVE_PLAN_AGE_MS;
  }

  /** Must be called when the attempt ends. */
  close(): void {
    clearInterval(this.#timer);
  }

  /** Checks the gap before updating the timestamp, so a freeze is detected whether the timer or `isOpen` runs first. */
  #tick(): void {
    const now = this.#options.monotonicMs();
    if (now - this.#lastTickAt > MAX_FREEZE_MS) this.#wasFrozen = true;
    this.#lastTickAt = now;
  }
}
