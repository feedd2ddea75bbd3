/** The steps that undo the start-up. */
export class Shutdown {
  readonly #steps: (() => unknown)[] = [];
  readonly #started = new AbortController();
  #done = Promise.resolve();
  /** Aborts when `run` is first called, so that a start-up in progress goes no further. */
  readonly signal: AbortSignal = this.#started.signal;

  add(step: () => unknown): void {
    this.#steps.push(step);
  }

  /** Runs each step once, in reverse order. A later call runs the steps that were added in the meantime. */
  run(): Promise<void> {
    this.#started.abort();
    this.#done = this.#done.finally(async () => {
      while (this.#steps.length > 0) await this.#steps.pop()?.();
    });
    return this.#done;
  }
}
