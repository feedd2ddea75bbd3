/** Exponential backoff, with jitter so that clients do not retry at the same time. */

export interface BackoffOptions {
  firstMs: number;
  maxMs: number;
  random?: () => number;
}

export class Backoff {
  readonly #options: BackoffOptions;
  #failures = 0;

  constructor(options: BackoffOptions) {
    this.#options = options;
  }

  /** Returns the next delay. It doubles from `firstMs` up to `maxMs`, with jitter of up to half. */
  next(): number {
    const { firstMs, maxMs, random = Math.random } = this.#options;
    const full = Math.min(maxMs, firstMs * 2 ** this.#failures);
    this.#failures += 1;
    return full / 2 + (full / 2) * random();
  }

  reset(): void {
    this.#failures = 0;
  }
}
