/**
 * The pods at rest that a plan leaves out. They count only by their number, by where they run, and by the names, ordinals,
 * indexes and host ports that they hold. See docs/adr/0046-plan-a-sample.md.
 */

export interface OmittedPod {
  uid: string;
  name: string;
  ordinal?: number;
  index?: number;
  ports: number[];
  node: string;
  zone: string;
  /** When it was claimed, or else created. */
  startedAtMs: number;
}

export interface GroupTraits {
  /** Claimed pods are not replicas. */
  isClaimed?: boolean;
  /** Neither are pods that wait for their turn in a scale-in, but they are available. */
  isSurplus?: boolean;
  /** Each omitted pod of the group lowers the partition by one. */
  fillsPartition?: boolean;
}

const ROLES = {
  any: () => true,
  claimed: ({ isClaimed }) => isClaimed,
  unclaimed: ({ isClaimed }) => !isClaimed,
  replica: ({ isClaimed, isSurplus }) => !isClaimed && !isSurplus,
  surplus: ({ isSurplus }) => isSurplus,
  inPartition: ({ fillsPartition }) => fillsPartition,
} satisfies Record<string, (group: GroupTraits) => boolean | undefined>;
export type Role = keyof typeof ROLES;

/**
 * Pods of one revision that every rule treats alike. The first ones that moves would reach stay in the plan. While a plan
 * leaves enough of those alone, it would not reach the omitted ones either.
 */
interface OmittedGroup extends GroupTraits {
  revision: string;
  /** The UIDs of those first pods, as long as they have not changed. */
  leading: Set<string>;
  size: number;
}

class Multiset<T> {
  readonly #counts = new Map<T, number>();

  count(key: T): number {
    return this.#counts.get(key) ?? 0;
  }

  has(key: T): boolean {
    return this.#counts.has(key);
  }

  add(key: T, step: number): void {
    const count = this.count(key) + step;
    if (count === 0) this.#counts.delete(key);
    else this.#counts.set(key, count);
  }

  keys(): Iterable<T> {
    return this.#counts.keys();
  }
}

export class OmittedPods {
  readonly groups: OmittedGroup[] = [];
  readonly names = new Multiset<string>();
  readonly ordinals = new Multiset<number>();
  readonly indexes = new Multiset<number>();
  readonly ports = new Multiset<number>();
  readonly nodes = new Multiset<string>();
  readonly zones = new Multiset<string>();
  /** No omitted pod was created or claimed after this time, in epoch milliseconds. */
  lastStartMs = 0;
  /** Between these times, in epoch milliseconds, the pods stay at rest unless they change. */
  readonly sinceMs: number;
  readonly untilMs: number;
  readonly #pods = new Map<string, { pod: OmittedPod; group: OmittedGroup }>();

  constructor(sinceMs = 0, untilMs = Number.POSITIVE_INFINITY) {
    this.sinceMs = sinceMs;
    this.untilMs = untilMs;
  }

  get size(): number {
    return this.#pods.size;
  }

  groupsIn(role: Role): OmittedGroup[] {
    return this.groups.filter((group) => group.size > 0 && ROLES[role](group));
  }

  count(role: Role): number {
    return this.groupsIn(role).reduce((total, { size }) => total + size, 0);
  }

  add(traits: Omit<OmittedGroup, 'size'>, pods: OmittedPod[]): void {
    const group = { ...traits, size: 0 };
    this.groups.push(group);
    for (const pod of pods) {
      this.#pods.set(pod.uid, { pod, group });
      this.#tally(pod, group, 1);
      this.lastStartMs = Math.max(this.lastStartMs, pod.startedAtMs);
    }
  }

  has(uid: string): boolean {
    return this.#pods.has(uid);
  }

  /** Call it for every change or deletion of a pod. From then on, plans must get that pod in their input. */
  forget(uid: string): void {
    for (const { leading } of this.groups) leading.delete(uid);
    const known = this.#pods.get(uid);
    if (known === undefined) return;
    this.#pods.delete(uid);
    this.#tally(known.pod, known.group, -1);
  }

  #tally({ name, ordinal, index, ports, node, zone }: OmittedPod, group: OmittedGroup, step: number): void {
    group.size += step;
    this.names.add(name, step);
    this.nodes.add(node, step);
    this.zones.add(zone, step);
    if (ordinal !== undefined) this.ordinals.add(ordinal, step);
    if (index !== undefined) this.indexes.add(index, step);
    for (const port of ports) this.ports.add(port, step);
  }
}
