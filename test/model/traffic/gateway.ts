/** A gateway that judges routes late, and follows an accepted route or a selector up to `settleSeconds` later. */
import type { Route } from '../../../crds/gateway.ts';
import type { Random } from '../random.ts';
import { type Cluster, canaryPercentOf, SERVICES, SETTLE_SECONDS, type Selector } from './cluster.ts';

/** A value that follows its source with a delay, and in order. */
class Delayed<T> {
  value: T;
  readonly #pending: { value: T; dueMs: number }[] = [];

  constructor(value: T) {
    this.value = value;
  }

  set(value: T, dueMs: number): void {
    if (value !== (this.#pending.at(-1) ?? this).value) this.#pending.push({ value, dueMs });
  }

  advance(nowMs: number): void {
    while (this.#pending[0] !== undefined && this.#pending[0].dueMs <= nowMs) this.value = this.#pending.shift()!.value;
  }
}

export class Gateway {
  /** Unless it accepts, it keeps its old weights. */
  mood: 'accepts' | 'rejects' | 'is silent' = 'accepts';
  readonly #cluster: Cluster;
  readonly #weights: Map<Route, Delayed<number>>;
  readonly #selectors = new Map(SERVICES.map((name) => [name, new Delayed<Selector>(undefined)]));

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#weights = new Map(cluster.routes.map((route) => [route, new Delayed(0)]));
  }

  /** The percentage of each route's requests that really goes to the canary Service. */
  get weights(): number[] {
    return [...this.#weights.values()].map(({ value }) => value);
  }

  /** The selector by which requests to this Service really find their pods. */
  selectorOf(name: string): Selector {
    return this.#selectors.get(name)!.value;
  }

  run(random: Random): void {
    const { nowMs } = this.#cluster;
    const due = (): number => nowMs + random.below(SETTLE_SECONDS) * 1000;
    for (const [route, weight] of this.#weights) {
      if (this.mood === 'is silent' || random.chance(0.4)) continue;
      const [status, reason] = this.mood === 'accepts' ? (['True', 'Accepted'] as const) : (['False', 'No'] as const);
      const conditions = [{ type: 'Accepted', status, reason, observedGeneration: route.metadata.generation }];
      route.status = { parents: [{ parentRef: { name: 'public' }, conditions }] };
      if (this.mood === 'accepts') weight.set(canaryPercentOf(route), due());
    }
    for (const [name, selector] of this.#selectors) selector.set(this.#cluster.selectorOf(name), due());
    for (const each of [...this.#weights.values(), ...this.#selectors.values()]) each.advance(nowMs);
  }
}
