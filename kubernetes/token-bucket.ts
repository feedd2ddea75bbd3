/**
 * A FIFO token bucket rate limiter for writes. A waiter that is aborted or would miss its deadline consumes no token.
 */
import { pause } from './deadline.ts';

interface TokenBucketOptions {
  /** Tokens per second. */
  qps: number;
  /** Bucket capacity. At least 1. */
  burst: number;
  /** Monotonic milliseconds. */
  now?: () => number;
}

export class TokenBucket {
  readonly #qps: number;
  readonly #burst: number;
  readonly #now: () => number;
  #tokens: number;
  #refilledAt: number;

  constructor(options: TokenBucketOptions) {
    this.#qps = options.qps;
    this.#burst = Math.max(1, options.burst);
    this.#now = options.now ?? (() => performance.now());
    this.#tokens = this.#burst;
    this.#refilledAt = this.#now();
  }

  /**
   * Waits for a token. Returns false without consuming one if the signal is aborted or the token would arrive after
   * `notAfter` (monotonic milliseconds).
   */
  async take(limits: { signal?: AbortSignal; notAfter?: number } = {}): Promise<boolean> {
    if (limits.signal?.aborted) return false;
    this.#refill();
    const waitMs = this.#tokens >= 1 ? 0 : ((1 - this.#tokens) / this.#qps) * 1000;
    if (limits.notAfter !== undefined && this.#now() + waitMs > limits.notAfter) return false;
    // Reserve the token now. A negative balance makes later callers wait longer, which keeps FIFO order.
    this.#tokens -= 1;
    if (waitMs === 0 || (await pause(waitMs, limits.signal))) return true;
    this.#tokens += 1;
    return false;
  }

  #refill(): void {
    const now = this.#now();
    this.#tokens = Math.min(this.#burst, this.#tokens + ((now - this.#refilledAt) / 1000) * this.#qps);
    this.#refilledAt = now;
  }
}
