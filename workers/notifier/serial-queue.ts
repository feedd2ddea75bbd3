/** Handles items in order, and retries each until it succeeds or the signal aborts. */
import { Backoff } from '../../kubernetes/backoff.ts';
import { pause } from '../../kubernetes/deadline.ts';

interface SerialQueueOptions<T> {
  /** `attempt` starts at 1. */
  handle(item: T, attempt: number): Promise<void>;
  /** Called for the first failure of an item. */
  onError(error: unknown): void;
  signal: AbortSignal;
}

export class SerialQueue<T> {
  readonly #options: SerialQueueOptions<T>;
  #tail: Promise<void> = Promise.resolve();
  #size = 0;

  constructor(options: SerialQueueOptions<T>) {
    this.#options = options;
  }

  get isIdle(): boolean {
    return this.#size === 0;
  }

  add(item: T): void {
    this.#size += 1;
    this.#tail = this.#tail.then(() => this.#handle(item));
  }

  async #handle(item: T): Promise<void> {
    const { handle, onError, signal } = this.#options;
    const backoff = new Backoff({ firstMs: 500, maxMs: 5_000 });
    for (let attempt = 1; !signal.aborted; attempt += 1) {
      try {
        await handle(item, attempt);
        this.#size -= 1;
        return;
      } catch (error) {
        if (attempt === 1 && !signal.aborted) onError(error);
        await pause(backoff.next(), signal);
      }
    }
  }
}
