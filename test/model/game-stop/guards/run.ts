/** One seed: people edit, scale and drain while faults come and go. Then a fix is applied, waits for the last players, and must end. */
import { isReady } from '../../../../core/pods/predicates.ts';
import type { Random } from '../../random.ts';
import type { Cluster } from './cluster.ts';
import { isHookFault } from './draw.ts';
import { hasOneWorld, versionOf } from './native.ts';

const NIGHT_SECONDS = 150;
const BUSY_SECONDS = 200;
/** Longer than the recovery from a fault, and long enough for a controller's backoff to exceed every limit. */
const LAST_MATCH_SECONDS = 130;
const MAX_QUIET_SECONDS = 900;

export class Run {
  readonly #cluster: Cluster;
  readonly #random: Random;
  #versions = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#random = cluster.world.random;
  }

  async play(): Promise<void> {
    const cluster = this.#cluster;
    const { world, native, promises } = cluster;
    if (!cluster.draw.editsGuards || this.#random.chance(0.5)) cluster.setGuard('first', {});
    // Otherwise the very first version may be a broken one.
    if (cluster.draw.night !== 'none') await this.#playNight();
    else if (this.#random.chance(0.7)) await this.#run(20);
    else for (const fault of cluster.draw.faults) cluster.setFault(fault, true);
    world.isOpen = true;
    await this.#run(BUSY_SECONDS, () => this.#disturb());
    world.isOpen = false;
    for (const fault of cluster.draw.faults) cluster.setFault(fault, false);
    cluster.apply({ version: ++this.#versions });
    world.isBadVersion = (pod) => versionOf(pod) !== native.version;
    await this.#run(LAST_MATCH_SECONDS, () => this.#help());
    for (const pod of cluster.pods) world.serverOf(pod).players = [];
    const isDone = () =>
      native.isDone &&
      !cluster.router?.isOutdated &&
      !cluster.router?.isEvicted &&
      !cluster.pods.some(({ metadata }) => cluster.evicting.has(metadata.uid));
    await this.#run(MAX_QUIET_SECONDS, () => this.#help(), isDone);
    if (!isDone() && promises.violations.length === 0) promises.violations.push('the update or the drain does not end');
    for (const name of cluster.guards.keys()) cluster.setGuard(name, undefined);
    await this.#run(10);
  }

  async #playNight(): Promise<void> {
    const cluster = this.#cluster;
    await this.#run(20);
    for (const server of cluster.pods.map((pod) => cluster.world.serverOf(pod)))
      Object.assign(server, { isUnlucky: true, players: this.#random.chance(0.7) ? [{ isCounted: false }] : [] });
    for (const fault of cluster.draw.faults.filter(isHookFault)) cluster.setFault(fault, true);
    if (cluster.draw.night === 'update') cluster.apply({ version: ++this.#versions });
    else cluster.repeatDrains(true);
    await this.#run(NIGHT_SECONDS);
    cluster.repeatDrains(false);
  }

  async #run(seconds: number, act: () => Promise<void> | void = () => {}, until = () => false): Promise<void> {
    for (let step = 0; step < seconds && !until() && this.#cluster.promises.violations.length === 0; step += 1) {
      await act();
      await this.#cluster.step();
    }
  }

  #help(): void {
    this.#helpStatefulSet();
    this.#answerHalt(0.2);
  }

  /** As the guard's status advises. */
  #answerHalt(chance: number): void {
    const cluster = this.#cluster;
    if (cluster.guard?.status?.lostSave === undefined || !cluster.world.volumes.random.chance(chance)) return;
    cluster.world.seen.add('a halt');
    for (const pod of cluster.native.listDoomed()) if (!cluster.requested.has(pod.metadata.uid)) cluster.restart(pod);
  }

  /** Even without a guard, a StatefulSet waits for a broken pod that is not next in its order, until somebody deletes that. */
  #helpStatefulSet(): void {
    const { native, pods, world } = this.#cluster;
    if (!native.isStatefulSet || native.isPruned || native.listDoomed().length > 0) return;
    for (const pod of pods)
      if (versionOf(pod) !== native.version && !isReady(pod) && this.#random.chance(0.1))
        world.api.objects.delete(pod.metadata.name);
  }

  async #disturb(): Promise<void> {
    const cluster = this.#cluster;
    const { draw, faults, pods, router } = cluster;
    const random = this.#random;
    for (const fault of draw.faults) if (random.chance(0.025)) cluster.setFault(fault, !faults.has(fault));
    const pod = random.pick(pods);
    if (random.chance(0.02)) cluster.apply({ version: ++this.#versions });
    else if (pod && random.chance(0.03)) cluster.apply({ version: versionOf(pod) });
    if (random.chance(cluster.native.replicas === 0 ? 0.1 : 0.01))
      cluster.apply({ replicas: random.below(hasOneWorld(draw) ? 2 : draw.replicas + 2) });
    if (random.chance(0.008)) cluster.removeAll();
    else if (random.chance(cluster.isCordoned ? 0.03 : 0.003)) cluster.cordon(!cluster.isCordoned);
    if (pod && random.chance(0.002)) cluster.world.annotate(pod, random.chance(0.3) ? 'skipHook' : 'force');
    if (pod && cluster.runsOf(pod).length > 0 && cluster.world.forceRandom.chance(0.01))
      cluster.world.annotate(pod, 'force');
    if (pod && random.chance(0.03)) await cluster.forgeReview(pod, random.pick(['owner', 'drain'] as const)!);
    if (router && random.chance(0.04)) router.apply(random.pick([undefined, router.podVersion]));
    this.#answerHalt(0.02);
    if (draw.editsGuards && random.chance(0.03)) this.#editGuard();
  }

  #editGuard(): void {
    const random = this.#random;
    const isHookOnly = this.#cluster.draw.players === 'none';
    const edits = [
      undefined,
      {},
      { selects: random.chance(0.6) },
      { maxWait: random.chance(0.5) },
      { queryWhen: random.pick(['Always', 'StopPending'] as const)! },
      { preDelete: random.pick(['none', this.#cluster.draw.preDelete] as const)! },
    ];
    this.#cluster.setGuard(random.pick(['first', 'second'])!, random.pick(isHookOnly ? edits.slice(0, 3) : edits));
  }
}
