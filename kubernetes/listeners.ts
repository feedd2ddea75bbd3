/** Event listeners by topic. A listener that throws does not affect the others. */

export type Unsubscribe = () => void;

export class Listeners<E> {
  readonly #byTopic = new Map<string, Set<(event: E) => void>>();
  readonly #onError: (error: unknown) => void;

  constructor(onError: (error: unknown) => void) {
    this.#onError = onError;
  }

  add(topic: string, listener: (event: E) => void): Unsubscribe {
    // Wrap the listener so that two registrations of one function can be removed separately.
    const entry = (event: E) => listener(event);
    const found = this.#byTopic.get(topic);
    if (found === undefined) this.#byTopic.set(topic, new Set([entry]));
    else found.add(entry);
    return () => this.#remove(topic, entry);
  }

  emit(topic: string, event: E): void {
    const found = this.#byTopic.get(topic);
    if (found === undefined) return;
    // Iterate over a copy, because listeners may unsubscribe during the call.
    for (const listener of [...found]) {
      try {
        listener(event);
      } catch (error) {
        this.#onError(error);
      }
    }
  }

  #remove(topic: string, entry: (event: E) => void): void {
    const found = this.#byTopic.get(topic);
    found?.delete(entry);
    if (found?.size === 0) this.#byTopic.delete(topic);
  }
}
