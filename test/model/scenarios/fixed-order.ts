import { Random } from '../random.ts';

/** Alternates between two choices of node or container, which keeps traces deterministic. */
export class RoundRobin extends Random {
  #calls = 0;

  override next(): number {
    this.#calls += 1;
    return (this.#calls % 2) * 0.5;
  }
}
