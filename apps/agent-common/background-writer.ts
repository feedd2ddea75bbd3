/** Writes the latest version of a value to a destination that may be slow or unavailable. */
import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from './failure.ts';
import { log } from './log.ts';

const FIRST_RETRY_MS = 250;
const MAX_RETRY_MS = 5000;

export class BackgroundWriter {
  readonly #name: string;
  readonly #write: (value: string) => Promise<void>;
  #latest?: string;
  #writing?: Promise<void>;

  constructor(name: string, write: (value: string) => Promise<void>) {
    this.#name = name;
    this.#write = write;
  }

  /** Returns whether the value changed. Versions that are replaced before their turn are skipped. */
  set(value: string): boolean {
    if (value === this.#latest) return false;
    this.#latest = value;
    this.#writing ??= this.#writeUntilCurrent();
    return true;
  }

  /** Waits until the latest value is written or the time is up, and returns which. Retries continue either way. */
  async flush(timeoutMs: number): Promise<boolean> {
    if (this.#writing) await Promise.race([this.#writing, delay(timeoutMs)]);
    return this.#writing === undefined;
  }

  async #writeUntilCurrent(): Promise<void> {
    let retryMs = FIRST_RETRY_MS;
    for (;;) {
      const value = this.#latest!;
      try {
        await this.#write(value);
        if (value === this.#latest) break;
      } catch (error) {
        log(`could not write the ${this.#name}`, { error: messageOf(error), retryMs });
        await delay(retryMs);
        retryMs = Math.min(MAX_RETRY_MS, retryMs * 2);
      }
    }
    this.#writing = undefined;
  }
}
