/** One seed: callers join and release, and games play, while everything fails now and then. Then all is quiet. */
import { TICK_MS } from '../../../../apps/agones-sdk/sidecar.ts';
import type { GameDeployment } from '../../../../crds/game-deployment.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { aPod, aWorkload, iso, NOW } from '../../../support/fixtures/pods.ts';
import { merge } from '../../../support/strategic-merge.ts';
import { ModelApi } from '../../api-server.ts';
import { ModelLeader } from '../../fleet/leader.ts';
import { ModelNodes } from '../../fleet/nodes.ts';
import { Random } from '../../random.ts';
import { isRunning, stateOf } from '../invariants.ts';
import { Network } from '../network.ts';
import type { Surroundings } from '../replica.ts';
import { checkChoice, couldTake } from './choices.ts';
import { JoinChecker } from './invariants.ts';
import { idsOf, runsWorld, type Values, WORLDS } from './pods.ts';
import { JoinReplica, type Request } from './requests.ts';
import { Server } from './server.ts';

const MAX_LAG_MS = 1_500;
const MAX_SKEW_MS = 500;
/** A late patch, the sidecar's longest wait after a failure, and its next write. */
const QUIET_MS = 10_000;
const OWNER = { apiVersion: 'v1', kind: 'GameDeployment', name: 'lobby', uid: 'uid-lobby', controller: true };
const PATTERNS: Partial<Request>[] = [
  {},
  { seats: 1 },
  { seats: 2 },
  { isPlayer: true },
  { seats: 1, isPlayer: true },
  { locks: true },
  { locks: true },
  ...WORLDS.map((world) => ({ world })),
];

export class JoinRun implements Surroundings<JoinChecker> {
  readonly api = new ModelApi();
  readonly checker = new JoinChecker(this.api);
  readonly random: Random;
  readonly network: Network;
  readonly #nodes = new ModelNodes(this.api);
  readonly #leader = new ModelLeader(this.api, this.checker);
  readonly #requests: Request[] = [];
  #servers: Server[] = [];
  #replicas: JoinReplica[] = [];
  #claimsPerPod: number | undefined;
  #revision = 'r1';
  #previousRevisions: string[] = [];
  /** The revision of a rollout that is open, or aborted. */
  #update: { revision: string; isAborted: boolean } | undefined;

  constructor(seed: number) {
    this.api.nowMs = NOW;
    this.random = new Random(seed);
    this.network = new Network(this.api, this.checker, this.random);
  }

  async playWithFaults(): Promise<void> {
    const { network, random } = this;
    const buffer = 1 + random.below(3);
    // Few in each seed, so that requests of one pattern meet.
    const patterns = Array.from({ length: 1 + random.below(4) }, () => random.pick(PATTERNS)!);
    if (random.chance(0.2)) this.#toggleSharing();
    await this.#addFreeServers(buffer, 2 + random.below(4));
    this.#replicas = Array.from({ length: 1 + random.below(3) }, () => this.#startReplica());
    network.faultChance = random.pick([0.02, 0.1, 0.3])!;
    await this.#pass(8_000, () => {
      this.#disturb(buffer);
      for (const server of this.#servers) if (random.chance(0.25)) server.play();
      if (random.chance(0.3)) for (let calls = 1 + random.below(3); calls > 0; calls -= 1) this.#call(patterns);
    });
    network.faultChance = 0;
    await this.checkQuiet();
  }

  async checkQuiet(): Promise<void> {
    await this.#pass(QUIET_MS);
    await this.#passWhile(this.#hasOpenCalls);
    await this.#passUntilUnchanged();
    for (const server of this.#servers) server.checkQuiet();
    void this.#pickReplica().sweep();
    await this.network.drain();
    for (const lease of this.network.leases.values()) this.checker.checkSwept(lease);
  }

  /** The latest requests are each sent twice at once. */
  async retryLatest(): Promise<void> {
    const requests = this.#requests.filter(({ hasId }) => hasId).slice(-3);
    await this.#addFreeServers(requests.length, 2);
    await this.#allocateAll([...requests, ...requests]);
  }

  /** One request at a time, while servers become unfit. */
  async checkChoices(): Promise<void> {
    const { api, random } = this;
    const pattern = random.pick(PATTERNS.slice(1))!;
    for (let round = 0; round < 4; round += 1) {
      if (random.chance(0.2)) {
        this.#previousRevisions.unshift(this.#revision);
        this.#revision = `r${round + 2}`;
      }
      if (random.chance(0.3)) this.#advanceRollout();
      if (random.chance(0.5)) this.#changeFitness();
      // The leader acts in a third of the ticks, and must have had its turn.
      await this.#pass(5_000);
      await this.#addFreeServers(random.below(2), 4);
      const request = this.#addRequest({ ...pattern, hasId: true, hasTicket: random.chance(0.5) });
      const { revision = [], isAborted } = this.#update ?? {};
      const wanted = [this.#revision, isAborted ? [] : revision].flat();
      const fleet = { pods: [...api.pods.values()], nodes: this.#nodes, wanted, previous: this.#previousRevisions };
      void this.#pickReplica().allocate(request);
      await this.#passWhile(this.#hasOpenCalls);
      const pod = [...api.pods.values()].find((each) => idsOf(each).includes(request.name));
      checkChoice(request, pod?.metadata.name, fleet, this.checker);
    }
  }

  /** Callers take every seat of one server, whose game writes in each tick. */
  async fillServer(seats: number, replicas: number): Promise<void> {
    await this.#addFreeServers(1, seats);
    this.#replicas = Array.from({ length: replicas }, this.#startReplica);
    const requests = Array.from({ length: seats }, () => this.#addRequest({ seats: 1 }));
    await this.#allocateAll(requests, () => this.#servers[0]!.count('score'));
  }

  /** As if all answers had been lost. */
  retryAll(): Promise<void> {
    return this.#allocateAll(this.#requests.filter(({ hasId }) => hasId));
  }

  async releaseAll(): Promise<void> {
    for (const id of [...this.api.pods.values()].flatMap(idsOf)) void this.#pickReplica().release(id);
    await this.#passWhile(this.#hasOpenCalls);
  }

  async #allocateAll(requests: readonly Request[], step?: () => void): Promise<void> {
    for (const request of requests)
      void this.#pickReplica()
        .allocate(request)
        .then(
          (outcome) =>
            outcome === 'granted' ||
            this.#isWorldFull(request) ||
            this.checker.report(`${request.name} gets "${outcome}", although there is room`),
        );
    await this.#passWhile(this.#hasOpenCalls, step);
  }

  #isWorldFull(request: Request): boolean {
    const pod = [...this.api.pods.values()].find((each) => request.world && runsWorld(each, request.world));
    return pod !== undefined && !idsOf(pod).includes(request.name) && !couldTake(pod, request);
  }

  #call(patterns: readonly Partial<Request>[]): void {
    const { random } = this;
    const replica = this.#pickReplica();
    const earlier = random.pick(this.#requests.filter(({ hasId }) => hasId).slice(-5));
    const roll = earlier === undefined ? 0 : random.next();
    const abortsAfterMs = random.chance(0.1) ? 1 + random.below(300) : 0;
    if (roll < 0.45) void replica.allocate(this.#addRequest(random.pick(patterns)!), abortsAfterMs);
    else if (roll < 0.7) void replica.allocate(earlier!, abortsAfterMs);
    else void replica.release(earlier!.name);
  }

  #addRequest(pattern: Partial<Request>): Request {
    this.#requests.push({ name: `r${this.#requests.length}`, hasId: this.random.chance(0.7), ...pattern });
    return this.#requests.at(-1)!;
  }

  #disturb(buffer: number): void {
    const { api, random } = this;
    const pods = [...api.pods.values()];
    const server = random.pick(this.#servers);
    if (pods.filter((pod) => isRunning(pod) && stateOf(pod) !== 'claimed').length < buffer && pods.length < 6)
      this.#addServer(2 + random.below(4));
    for (const { cache } of this.#replicas) if (random.chance(0.05)) cache.isDisconnected = !cache.isDisconnected;
    if (random.chance(0.1)) void this.#pickReplica().sweep();
    if (random.chance(0.01)) this.#pickReplica().hasCrashed = true;
    if (random.chance(0.002)) this.#toggleSharing();
    if (random.chance(0.005)) this.#changeFitness();
    if (random.chance(0.01)) this.#advanceRollout();
    if (server === undefined) return;
    const pod = api.pods.get(server.name)!;
    if (random.chance(0.01)) server.kill();
    else if (isRunning(pod) && random.chance(stateOf(pod) === 'retired' ? 0.1 : 0.005))
      api.put(server.name, merge(pod, { metadata: { deletionTimestamp: iso(api.nowMs) } }) as Pod);
    else if (!isRunning(pod) && random.chance(0.2)) {
      server.kill();
      api.put(server.name, undefined);
      this.#servers = this.#servers.filter((each) => each !== server);
    }
  }

  /** Starts a rollout, or aborts, retries or supersedes it. */
  #advanceRollout(): void {
    const update = this.#update;
    this.#update =
      update === undefined || this.random.chance(0.2)
        ? { revision: `canary-${this.api.version}`, isAborted: false }
        : { ...update, isAborted: !update.isAborted };
  }

  #toggleSharing(): void {
    this.#claimsPerPod = this.#claimsPerPod === undefined ? 3 : undefined;
  }

  #changeFitness(): void {
    const server = this.random.pick(this.#servers);
    if (server !== undefined && this.random.chance(0.5)) server.failsProbe = !server.failsProbe;
    else this.#nodes.set('n2', this.#nodes.isLeaving('n2') ? undefined : 'cordoned');
  }

  #addServer(capacity: number): Server {
    const { api, random } = this;
    const name = `pod-${api.version}`;
    const values: Values = {
      counters: { seats: { count: 0, capacity }, score: { count: 0, capacity: 1_000 } },
      lists: { players: { values: [], capacity } },
    };
    const annotations = { 'holdfast.dev/values': JSON.stringify(values) };
    const isCanary = this.#update?.isAborted === false && random.chance(0.7);
    const pod = aPod(isCanary ? this.#update!.revision : this.#revision, name)
      .node(random.pick(['n1', 'n2']))
      .build();
    api.put(name, merge(pod, { metadata: { uid: `uid-${name}`, ownerReferences: [OWNER], annotations } }) as Pod);
    const server = new Server(this, name);
    this.#servers.push(server);
    server.ready();
    return server;
  }

  async #addFreeServers(length: number, capacity: number): Promise<void> {
    const added = Array.from({ length }, () => this.#addServer(capacity));
    await this.#passWhile(() => added.some(({ name }) => stateOf(this.api.pods.get(name)!) !== 'free'));
    await this.#passUntilUnchanged();
  }

  /** Also waits for the caches and the files. */
  #passUntilUnchanged(): Promise<void> {
    return this.#passWhile(() => this.api.nowMs - this.api.history.at(-1)!.atMs < 2 * MAX_LAG_MS);
  }

  #pass(ms: number, step?: () => void): Promise<void> {
    const untilMs = this.api.nowMs + ms;
    return this.#passWhile(() => this.api.nowMs < untilMs, step);
  }

  async #passWhile(goesOn: () => boolean, step?: () => void): Promise<void> {
    const { api, network } = this;
    const limitMs = api.nowMs + 300_000;
    while (goesOn()) {
      if (api.nowMs > limitMs) return this.checker.report('it never becomes quiet');
      step?.();
      this.#tick();
      await network.drain(api.nowMs + TICK_MS);
    }
  }

  #tick(): void {
    const { api, random } = this;
    const hasFaults = this.network.faultChance > 0;
    this.#replicas = this.#replicas.map((replica) => (replica.hasCrashed ? this.#startReplica() : replica));
    for (const { cache } of this.#replicas) {
      cache.isDisconnected &&= hasFaults;
      cache.catchUp(api.nowMs - random.below(MAX_LAG_MS));
    }
    for (const server of this.#servers) server.tick();
    if (!random.chance(0.3)) return;
    const workload = aWorkload({ fleet: { maxPods: 99, claimsPerPod: this.#claimsPerPod } });
    const status = {
      currentRevision: this.#revision,
      updateRevision: this.#update?.revision ?? this.#revision,
      previousRevisions: [...this.#previousRevisions],
      conditions: this.#update?.isAborted ? [{ type: 'Progressing', reason: 'RolloutAborted' }] : [],
    };
    const isLagging = hasFaults && random.chance(0.5);
    this.#leader.step({ ...workload, status } as GameDeployment, this.#nodes, isLagging ? random : undefined);
  }

  #startReplica = () => new JoinReplica(this, this.random.below(2 * MAX_SKEW_MS) - MAX_SKEW_MS);

  #hasOpenCalls = () => this.#replicas.some(({ pending }) => pending > 0);

  #pickReplica = () => this.random.pick(this.#replicas)!;
}
