import type { HostPortRange } from '../../crds/host-ports.ts';
import type { PodSpec } from '../../crds/kubernetes.ts';
import { listDeclaredPorts } from './declared-ports.ts';

export const portNamesOf = (range: HostPortRange): string[] => [range.name, ...(range.with ?? [])];

/** The ports of a template that share one range. Their place in it is the number of the port that names the range. */
export class PortGroup {
  readonly name: string;
  /** From the port `name`. A revision may be older than a port in `with`, which is then left out. */
  readonly distances: [name: string, distance: number][];
  /** The size of the smallest range that holds one pod. */
  readonly width: number;
  readonly first: number;
  readonly #last: number;
  #places: number[] | undefined;

  constructor({ name, from, to, with: others = [] }: HostPortRange, spec: PodSpec) {
    const declared = others.length === 0 ? [] : listDeclaredPorts(spec);
    const numberOf = (port: string): number => declared.find((each) => each.name === port)?.number ?? Number.NaN;
    const measured = others.map((other): [string, number] => [other, numberOf(other) - numberOf(name)]);
    this.name = name;
    this.distances = [[name, 0], ...measured.filter(([, distance]) => Number.isInteger(distance))];
    const [lowest, highest] = [Math.min(...this.numbersAt(0)), Math.max(...this.numbersAt(0))];
    this.width = highest - lowest + 1;
    this.first = from - lowest;
    // Only the template in the spec is known to fit. An older revision must still get pods.
    this.#last = Math.max(this.first, to - highest);
  }

  /** How many pods fit on one node. */
  get size(): number {
    return this.width === 1 ? this.#last - this.first + 1 : this.#pack().length;
  }

  /** No two places share a number. Beyond `size` they repeat. */
  placeAt(index: number): number {
    return this.width === 1 ? this.first + (index % this.size) : this.#pack()[index % this.size]!;
  }

  hasPlace(place: number): boolean {
    return this.width === 1 ? this.first <= place && place <= this.#last : this.#pack().includes(place);
  }

  numbersAt(place: number): number[] {
    return this.distances.map(([, distance]) => place + distance);
  }

  portsAt(place: number): [name: string, number: number][] {
    return this.distances.map(([name, distance]) => [name, place + distance]);
  }

  /** Other pods fill the gaps between distant ports. A higher `to` only adds places. */
  #pack(): number[] {
    if (this.#places !== undefined) return this.#places;
    const taken = new Set<number>();
    this.#places = [];
    for (let place = this.first; place <= this.#last; place += 1) {
      const numbers = this.numbersAt(place);
      if (numbers.some((number) => taken.has(number))) continue;
      for (const number of numbers) taken.add(number);
      this.#places.push(place);
    }
    return this.#places;
  }
}
