/** One run: a script with a fault at one of its steps, or random actions. Then the faults end, and everything must settle. */
import { isActive, isTerminating } from '../../../core/pods/predicates.ts';
import { isSettled } from '../../../core/restic/backup.ts';
import { lockOf } from '../../../core/restic/claim-lock.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import { Cluster, type Setup, TICK_MS } from './cluster.ts';
import { FAULTS } from './faults.ts';
import { KINDS } from './manifests.ts';
import type { Script } from './scripts.ts';
import { type Action, answerLock, USERS } from './users.ts';

const ACTIONS: Record<ActionName, Action> = { ...USERS, ...FAULTS };
export type ActionName = keyof typeof USERS | keyof typeof FAULTS;

/** How long a fault lasts. The longest outlasts the wait of a stopped server for its backup. */
const FAULT_TICKS = [1, 2, 4, 8, 16, 50];
const MAX_TICKS = 400;
const IDLE_TICK_MS = 20_000;
const RANDOM_ATTEMPTS = 16;
/** These end a promise or the world, so most runs should have none. */
const RARE = new Set<string>([
  'unlock',
  'the claim is deleted',
  'the node is lost and deleted',
  'the backup is deleted',
]);

class Simulation {
  readonly cluster: Cluster;
  #ends: { ticksLeft: number; end: () => unknown }[] = [];

  constructor(seed: number) {
    const setup: Setup = { kind: KINDS[seed % 2]!, isLocal: seed % 4 < 2 };
    this.cluster = new Cluster(seed, setup);
    this.cluster.world.log(JSON.stringify(setup));
  }

  act(name: ActionName) {
    const { world } = this.cluster;
    const line = world.trace.length;
    const result = ACTIONS[name](this.cluster);
    if (!result) return false;
    world.trace.splice(line, 0, name);
    world.seen.add(name);
    this.#endLater(name, result);
    return true;
  }

  #endLater(name: string, result: unknown) {
    if (typeof result !== 'function') return;
    const end = () => {
      this.cluster.world.log(`no longer: ${name}`);
      this.#endLater(name, result());
    };
    this.#ends.push({ ticksLeft: this.cluster.random.pick(FAULT_TICKS)!, end });
  }

  async tick(ms = TICK_MS) {
    await this.cluster.tick(ms);
    const { due = [], later = [] } = Object.groupBy(this.#ends, (each) => (--each.ticksLeft > 0 ? 'later' : 'due'));
    this.#ends = later;
    for (const { end } of due) end();
  }

  /** Players leave, and a person answers each lock that asks for one. */
  async settle() {
    const { cluster } = this;
    const { api, owner, world } = cluster;
    for (let ticks = 0, idle = 0; world.violations.length === 0; ticks++) {
      if (this.#ends.length === 0) {
        Object.assign(owner, { hasPlayers: false, replicas: 1 });
        const unfinished = listUnfinished(cluster);
        if (unfinished.length === 0) return;
        if (ticks > MAX_TICKS) return world.violate(`it never settles: ${unfinished.join(', ')}`);
        const answer = idle > 3 && answerLock(cluster);
        if (answer) world.log(`a person answers: ${answer}`);
        // A claim that is deleted stays until its server stops.
        if (cluster.claim && isTerminating(cluster.claim)) USERS.restart(cluster);
      }
      const { version } = api;
      await this.tick(idle > 3 && this.#ends.length === 0 ? IDLE_TICK_MS : TICK_MS);
      idle = api.version === version ? idle + 1 : 0;
    }
  }
}

function listUnfinished({ api, games, owner, listBackups }: Cluster): string[] {
  const [game, second] = games.values();
  return [
    ...listBackups().flatMap((each) =>
      isSettled(each) && !lockOf(each) && !each.metadata.finalizers ? [] : each.metadata.name,
    ),
    ...api
      .list(pods)
      .flatMap((pod) => (isActive(pod) && pod.metadata.uid === game?.podUid ? [] : `pod ${pod.metadata.name}`)),
    ...(game?.revision === owner.revision && second === undefined ? [] : [`${owner.revision} does not run alone`]),
    ...(game?.isSaving === false ? ['saving is off'] : []),
  ];
}

async function play(seed: number, run: (simulation: Simulation) => Promise<void>) {
  const simulation = new Simulation(seed);
  const { world } = simulation.cluster;
  await run(simulation).catch((error: Error) => world.violate(error.stack!));
  return world;
}

/** The interruption comes after the cluster's write number `step`. */
export const playScript = (seed: number, { given, when }: Script, step = Infinity, interruption?: ActionName) =>
  play(seed, async (simulation) => {
    const { cluster } = simulation;
    await simulation.settle();
    for (const name of given) {
      simulation.act(name);
      await simulation.tick();
      await simulation.settle();
    }
    const { version } = cluster.api;
    cluster.afterStep = () => {
      if (cluster.api.version < version + step) return;
      cluster.afterStep = () => {};
      simulation.act(interruption!);
    };
    for (const name of when) if (!simulation.act(name)) throw new Error(`"${name}" does not apply`);
    await simulation.tick();
    await simulation.settle();
    cluster.world.writes = cluster.api.version - version;
  });

export const playRandom = (seed: number) =>
  play(seed, async (simulation) => {
    const { cluster } = simulation;
    const { random, world } = cluster;
    // A rollback needs the backups of stops.
    world.hasBackupOnStop = random.chance(0.85);
    const names = (Object.keys(ACTIONS) as ActionName[]).filter(
      (name) => random.chance(RARE.has(name) ? 0.15 : 0.6) && (world.hasBackupOnStop || !name.startsWith('roll')),
    );
    await simulation.settle();
    if (random.chance(0.5) && simulation.act('update')) await simulation.settle();
    for (let count = 0; count < RANDOM_ATTEMPTS && world.violations.length === 0; count++) {
      const name = random.pick(names) ?? 'restart';
      if (!simulation.act(name)) continue;
      // Most actions meet work in progress.
      for (let left = random.below(random.chance(0.3) ? 20 : 4); left > 0; left--) await simulation.tick();
    }
    await simulation.tick();
    await simulation.settle();
  });
