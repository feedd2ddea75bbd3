/** Computes the highest number of simultaneously available pods from the fake API server's history. */
import { isAvailable } from '../../core/pods/predicates.ts';
import type { ModelApi } from './api-server.ts';

export class PeakAvailability {
  readonly #api: ModelApi;
  readonly #names = new Set<string>();
  #position = 0;
  #max = 0;

  constructor(api: ModelApi) {
    this.#api = api;
  }

  available(): number {
    for (; this.#position < this.#api.history.length; this.#position += 1) {
      const { name, pod } = this.#api.history[this.#position]!;
      if (pod !== undefined && isAvailable(pod, 0, this.#api.nowMs)) this.#names.add(name);
      else this.#names.delete(name);
      this.#max = Math.max(this.#max, this.#names.size);
    }
    return this.#max;
  }
}
