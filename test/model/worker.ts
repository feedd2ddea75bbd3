/** A simulated worker process with a pod cache that lags behind the API server. */
import type { Pod } from '../../crds/kubernetes.ts';
import type { ModelApi } from './api-server.ts';

export class ModelWorker {
  readonly #api: ModelApi;
  readonly #pods = new Map<string, Pod>();
  #position = 0;
  #resourceVersion = 0;
  /** The watch is down. The worker detects this and sends no disruptive writes. */
  isDisconnected = false;

  constructor(api: ModelApi) {
    this.#api = api;
  }

  /** Applies at most `count` watch events. */
  applyEvents(count: number): void {
    if (this.isDisconnected) return;
    for (let applied = 0; applied < count && this.#position < this.#api.history.length; applied += 1) this.#applyNext();
  }

  /** Applies all events up to `untilMs`. This bounds the lag of a connected watch. */
  catchUp(untilMs: number): void {
    while (!this.isDisconnected && (this.#api.history[this.#position]?.atMs ?? Number.POSITIVE_INFINITY) <= untilMs)
      this.#applyNext();
  }

  #applyNext(): void {
    const change = this.#api.history[this.#position]!;
    this.#position += 1;
    this.#resourceVersion = change.version;
    if (change.pod === undefined) this.#pods.delete(change.name);
    else this.#pods.set(change.name, change.pod);
  }

  /** Applies events until the cache reaches `version`. Returns false if it cannot because the watch is down. */
  syncTo(version: number): boolean {
    while (!this.isDisconnected && this.#resourceVersion < version && this.#position < this.#api.history.length)
      this.#applyNext();
    return this.#resourceVersion >= version;
  }

  get resourceVersion(): number {
    return this.#resourceVersion;
  }

  pods(): Pod[] {
    return [...this.#pods.values()];
  }
}
