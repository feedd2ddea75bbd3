/**
 * Chooses the host ports of a GameStatefulSet's pods. Players bookmark them, so a pod leaves its home only after it was
 * refused there, and only for a place that gets it a node.
 */
import type { GameStatefulSet } from '../../../crds/game-stateful-set.ts';
import type { MovedHostPort } from '../../../crds/host-ports.ts';
import { resolveReplicas } from '../../kinds.ts';
import type { HostPorts } from '../../pods/host-ports.ts';
import { ordinalOf } from '../../pods/ordinals.ts';
import type { PortGroup } from '../../pods/port-group.ts';
import { isActive } from '../../pods/predicates.ts';
import { fnv32 } from '../../util/hash.ts';
import { nodesOf, PortUsage } from './port-usage.ts';
import type { PlanSnapshot } from './snapshot.ts';

interface Place {
  place: number;
  users: number;
  takenOn: ReadonlySet<string | undefined>;
}

export class OrdinalPorts {
  readonly #snapshot: PlanSnapshot;
  readonly #workload: GameStatefulSet;
  readonly #moved: ReadonlyMap<string, MovedHostPort[]>;
  /** Only a refused pod needs these. */
  readonly #surveys = new Map<PortGroup, Place[]>();
  #usage: PortUsage | undefined;

  constructor(snapshot: PlanSnapshot, workload: GameStatefulSet) {
    this.#snapshot = snapshot;
    this.#workload = workload;
    this.#moved = Map.groupBy(workload.status?.movedHostPorts ?? [], ({ pod }) => pod);
  }

  /** The place of the pod's ordinal, or the one that it has moved to. */
  homeOf(group: PortGroup, pod: string): number {
    const usual = this.#usualPlaceOf(group, pod);
    const moved = this.#moved.get(pod)?.find(({ name, insteadOf }) => name === group.name && insteadOf === usual);
    return moved !== undefined && group.hasPlace(moved.port) ? moved.port : usual;
  }

  hasSpare(group: PortGroup, pod: string): boolean {
    const isSpare = this.#getSpareTest(group, pod);
    return isSpare !== undefined && this.#survey(group).some(isSpare);
  }

  /** `insteadOfPorts` has the places of the ordinal that the pod does not get. */
  choose(groups: PortGroup[], pod: string): { hostPorts: HostPorts; insteadOfPorts?: HostPorts } {
    const chosen = groups.map((group) => {
      const home = this.homeOf(group, pod);
      const isRefused = this.#snapshot.startFailures.ports.some((each) => each.pod === pod && each.port === home);
      const spare = isRefused ? this.#takeSpare(group, pod) : undefined;
      return { group, place: spare ?? home, usual: this.#usualPlaceOf(group, pod) };
    });
    const left = chosen.filter(({ place, usual }) => place !== usual).map(({ group, usual }) => [group.name, usual]);
    return {
      hostPorts: Object.fromEntries(chosen.flatMap(({ group, place }) => group.portsAt(place))),
      ...(left.length > 0 && { insteadOfPorts: Object.fromEntries(left) }),
    };
  }

  #usualPlaceOf(group: PortGroup, pod: string): number {
    return group.placeAt(ordinalOf(this.#workload.metadata.name, pod) ?? 0);
  }

  /** A place can help only if it is free on a node where the home is not. A terminating holder is worth the wait. */
  #getSpareTest(group: PortGroup, pod: string): ((place: Place) => boolean) | undefined {
    const holders = this.#getUsage().findHolders(group.numbersAt(this.homeOf(group, pod)));
    const nodes = [...nodesOf(holders.filter(isActive))];
    return nodes.length === 0 ? undefined : ({ takenOn }) => nodes.some((node) => !takenOn.has(node));
  }

  /**
   * Takes one of the least used places. The lower half of them is left to sets that scale out. The hash keeps apart the sets
   * that choose at the same moment, and each round gets past a number that an unknown pod has.
   */
  #takeSpare(group: PortGroup, pod: string): number | undefined {
    const isSpare = this.#getSpareTest(group, pod);
    const spares = isSpare === undefined ? [] : this.#survey(group).filter(isSpare);
    if (spares.length === 0) return undefined;
    const fewest = spares.reduce((least, { users }) => Math.min(least, users), Number.POSITIVE_INFINITY);
    const best = spares.filter(({ users }) => users === fewest).reverse();
    const round = this.#snapshot.startFailures.streaks.at(-1)?.rounds ?? 1;
    const spare = best[(fnv32(`${this.#workload.metadata.namespace}/${pod}`) + round) % Math.ceil(best.length / 2)]!;
    spare.users += 1;
    return spare.place;
  }

  /** The home of another pod of the set counts as used, even while that pod is missing. */
  #survey(group: PortGroup): Place[] {
    const known = this.#surveys.get(group);
    if (known !== undefined) return known;
    const { spec, status } = this.#workload;
    const moved = new Set(status?.movedHostPorts?.map(({ port }) => port));
    const usage = this.#getUsage();
    const places = Array.from({ length: group.size }, (_, index) => {
      const place = group.placeAt(index);
      const numbers = group.numbersAt(place);
      const isHome = index < resolveReplicas(spec) || moved.has(place);
      return { place, users: usage.count(numbers) + Number(isHome), takenOn: nodesOf(usage.findHolders(numbers)) };
    });
    this.#surveys.set(group, places);
    return places;
  }

  #getUsage(): PortUsage {
    this.#usage ??= new PortUsage(this.#snapshot.input);
    return this.#usage;
  }
}
