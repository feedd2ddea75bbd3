import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { getHostPorts, listNumbers } from '../../pods/host-ports.ts';
import { isScheduled, isTerminal } from '../../pods/predicates.ts';
import type { PlanInput } from './types.ts';

/**
 * Who has each host port. Ranges of different workloads often overlap, so their pods count too. `ports` are the numbers
 * that one pod needs together.
 */
export class PortUsage {
  readonly #input: PlanInput<GameWorkload>;
  readonly #own: ReadonlyMap<number, { port: number; pod?: Pod }[]>;

  constructor(input: PlanInput<GameWorkload>) {
    this.#input = input;
    const users = [
      ...[...input.pods, ...(input.unselected ?? [])].flatMap((pod) =>
        listNumbers(getHostPorts(pod)).map((port) => ({ port, pod })),
      ),
      ...input.issued.flatMap(({ hostPorts = {} }) => listNumbers(hostPorts).map((port) => ({ port }))),
    ];
    this.#own = Map.groupBy(users, ({ port }) => port);
  }

  /** The users of the most used number. */
  count(ports: number[]): number {
    return Math.max(...ports.map((port) => this.countOwn(port) + this.#findOthers(port).length));
  }

  /** A lower bound on `count` that is much cheaper. */
  countOwn(port: number): number {
    return this.#own.get(port)?.length ?? 0;
  }

  /** The pods that take any of the numbers on a node. */
  findHolders(ports: number[]): Pod[] {
    return ports
      .flatMap((port) => [...this.#findOthers(port), ...(this.#own.get(port) ?? []).flatMap(({ pod }) => pod ?? [])])
      .filter((pod) => isScheduled(pod) && !isTerminal(pod));
  }

  #findOthers(port: number): readonly Pod[] {
    return this.#input.findOtherPortUsers?.(port) ?? [];
  }
}

export const nodesOf = (pods: Pod[]): ReadonlySet<string | undefined> => new Set(pods.map(({ spec }) => spec.nodeName));
