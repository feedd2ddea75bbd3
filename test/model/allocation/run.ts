/** One seed: callers claim, retry and release while everything fails now and then. Then all is quiet, and no call may fail. */
import type { Pod } from '../../../crds/kubernetes.ts';
import { NOW } from '../../support/fixtures/pods.ts';
import { ModelApi } from '../api-server.ts';
import { Random } from '../random.ts';
import { Fleet } from './fleet.ts';
import { AllocationChecker, claimsOf, roomOf, stateOf } from './invariants.ts';
import { Network } from './network.ts';
import { Replica, type Surroundings } from './replica.ts';

const STEPS = 50;
const STEP_MS = 150;
const MAX_LAG_MS = 1_500;
/** Few, so that the calls for one ID meet. */
const IDS = ['a', 'b', 'c', 'd', 'e', 'f'];

const sum = (numbers: number[]) => numbers.reduce((a, b) => a + b, 0);

export class Run implements Surroundings {
  readonly api = new ModelApi();
  readonly checker = new AllocationChecker(this.api);
  readonly random: Random;
  readonly network: Network;
  readonly #fleet: Fleet;
  readonly #generatedIds: string[] = [];
  #replicas: Replica[] = [];

  constructor(seed: number) {
    this.api.nowMs = NOW;
    this.random = new Random(seed);
    this.network = new Network(this.api, this.checker, this.random);
    this.#fleet = new Fleet(this);
  }

  async playWithFaults(): Promise<void> {
    const { network, random } = this;
    const buffer = 1 + random.below(6);
    for (let count = 0; count < buffer; count += 1) this.#fleet.addPod();
    this.#fleet.lead(false);
    this.#startReplicas(1 + random.below(3));
    network.faultChance = random.pick([0.02, 0.1, 0.3])!;
    for (let step = 0; step < STEPS; step += 1) network.after(step * STEP_MS, () => this.#step(buffer));
    await network.drain();
    network.faultChance = 0;
    this.#replaceCrashed();
    if (this.#replicas.some(({ pending }) => pending > 0)) this.checker.report('a call is never answered');
    this.#settle();
  }

  /** Each ID is sent twice at once, and new ones take every place that is left. */
  async retryAll(): Promise<void> {
    const lacking = IDS.filter((id) => this.checker.holdersOf(id).length === 0).length;
    const others = this.#newIds(this.#makeRoom(lacking) - lacking);
    await this.#claimAll([...IDS, ...IDS, ...others]);
  }

  /** At least this many callers take every place. */
  async fillFleet(callers: number, replicas: number): Promise<void> {
    const ids = this.#newIds(this.#makeRoom(callers));
    this.#startReplicas(replicas);
    await this.#claimAll(ids);
  }

  async checkPacking(): Promise<void> {
    const room = this.#makeRoom(30);
    const before = this.#fleet.pods;
    this.#startReplicas(1);
    await this.#claimAll(this.#newIds(1 + this.random.below(room)));
    const after = this.#fleet.pods;
    const [wasUsed, isUsed] = [before, after].map((pods) => pods.filter((pod) => stateOf(pod) === 'claimed'));
    const taken = isUsed!.length - wasUsed!.length;
    const left = sum(isUsed!.map(roomOf));
    if (taken > 0 && left >= Math.max(...before.filter((pod) => !wasUsed!.includes(pod)).map(roomOf)))
      this.checker.report(`${taken} free pods are taken, and the used ones have ${left} places left`);
    const [nodes, fewest] = [new Set(isUsed!.map(({ spec }) => spec.nodeName)).size, countFewestNodes(before, taken)];
    if (nodes > fewest) this.checker.report(`the claims are on ${nodes} nodes, and fit on ${fewest}`);
  }

  async checkSweep(): Promise<void> {
    for (const id of IDS.filter(() => this.random.chance(0.5))) void this.#pickReplica().release(id);
    await this.network.drain();
    this.#settle();
    void this.#pickReplica().sweep();
    await this.network.drain();
    for (const lease of this.network.leases.values())
      if (!this.checker.isNeeded(lease))
        this.checker.report(`the Lease of ${lease.spec!.holderIdentity!} is not swept`);
  }

  #step(buffer: number): void {
    const { api, random } = this;
    const fleet = this.#fleet;
    this.#replaceCrashed();
    fleet.disturb();
    fleet.tidy(0.1);
    if (fleet.pods.filter((pod) => stateOf(pod) !== 'claimed').length < buffer) fleet.addPod();
    if (random.chance(0.5)) fleet.lead(random.chance(0.5));
    for (const { cache } of this.#replicas) {
      if (random.chance(0.08)) cache.isDisconnected = !cache.isDisconnected;
      cache.catchUp(api.nowMs - random.below(MAX_LAG_MS));
    }
    if (random.chance(0.2)) void this.#pickReplica().sweep();
    const id = random.pick(IDS)!;
    for (let calls = random.below(4); calls > 0; calls -= 1) this.#call(random.chance(0.5) ? id : random.pick(IDS)!);
    this.#repeatRelease();
    if (random.chance(0.01)) this.#pickReplica().hasCrashed = true;
  }

  /** Prefers a replica that has missed both the first release and the pod's next match, which chance would seldom find. */
  #repeatRelease(): void {
    for (const replica of this.#replicas)
      for (const cached of replica.cache.pods()) {
        const [id] = claimsOf(cached).keys();
        const current = claimsOf(this.api.pods.get(cached.metadata.name) ?? cached);
        if (id !== undefined && current.size > 0 && !current.has(id) && this.random.chance(0.3))
          void replica.release(id);
      }
  }

  #call(id: string): void {
    const { random } = this;
    const replica = this.#pickReplica();
    const abortsAfterMs = random.chance(0.1) ? 1 + random.below(300) : 0;
    const data = random.chance(0.8) ? `map-${id}` : random.pick(['other', undefined]);
    const roll = random.next();
    if (roll < 0.5) void replica.claim({ id, data }, { abortsAfterMs });
    else if (roll < 0.75) void replica.release(id, abortsAfterMs);
    else if (roll < 0.87) void replica.release(random.pick(this.#generatedIds.slice(-4)) ?? id, abortsAfterMs);
    else {
      this.#generatedIds.push(`generated-${this.#generatedIds.length}`);
      void replica.claim({ id: this.#generatedIds.at(-1)!, data }, { abortsAfterMs, isGenerated: true });
    }
  }

  async #claimAll(ids: readonly string[]): Promise<void> {
    const { api, network, random, checker } = this;
    let unanswered = ids.length;
    const call = async (id: string) => {
      const isGenerated = !IDS.includes(id) && random.chance(0.3);
      const outcome = await this.#pickReplica().claim({ id }, { isGenerated });
      if (outcome !== 'granted') checker.report(`${id} gets "${outcome}", although there is room`);
      unanswered -= 1;
    };
    const spreadMs = random.pick([1, 500])!;
    for (const id of ids) network.after(random.below(spreadMs), () => void call(id));
    for (let step = 0; step < STEPS; step += 1)
      network.after(step * STEP_MS, () => {
        for (const { cache } of this.#replicas) cache.catchUp(api.nowMs - random.below(MAX_LAG_MS));
      });
    await network.drain();
    if (unanswered > 0) checker.report('a call is never answered');
  }

  /** Returns the number of free places. */
  #makeRoom(atLeast: number): number {
    const countRoom = () => sum(this.#fleet.pods.map(roomOf));
    for (let round = 0; round < atLeast && countRoom() < atLeast; round += 1) {
      for (let count = (atLeast - countRoom()) / 8; count > 0; count -= 1) this.#fleet.addPod();
      this.#settle();
    }
    if (countRoom() < atLeast) this.checker.report('new pods are not offered');
    return countRoom();
  }

  #settle(): void {
    this.#fleet.tidy(1);
    // The first round may only deliver late patches, or end a claim.
    for (let round = 0; round < 2; round += 1) this.#fleet.lead(false);
    this.#fleet.tidy(1);
    for (const { cache } of this.#replicas) {
      cache.isDisconnected = false;
      cache.catchUp(this.api.nowMs);
    }
  }

  #newIds = (length: number): string[] => Array.from({ length }, (_, index) => `new-${this.api.version}-${index}`);

  #pickReplica = (): Replica => this.random.pick(this.#replicas)!;

  #startReplicas(length: number): void {
    this.#replicas = Array.from({ length }, () => new Replica(this));
  }

  #replaceCrashed(): void {
    this.#replicas = this.#replicas.map((replica) => (replica.hasCrashed ? new Replica(this) : replica));
  }
}

/** The nodes that have claims already, and then those with the most free pods. */
function countFewestNodes(pods: readonly Pod[], taken: number): number {
  const nodes = [...Map.groupBy(pods, ({ spec }) => spec.nodeName).values()].map((onNode) => ({
    isUsed: onNode.some((pod) => claimsOf(pod).size > 0),
    free: onNode.filter((pod) => stateOf(pod) === 'free').length,
  }));
  nodes.sort((a, b) => Number(b.isUsed) - Number(a.isUsed) || b.free - a.free);
  return nodes.filter(({ isUsed }, index) => isUsed || sum(nodes.slice(0, index).map(({ free }) => free)) < taken)
    .length;
}
