/** The invariants of a guard's countdown. */
import { playerStateOf } from '../../../../core/pods/player-state.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { isAnnotated } from '../webhooks.ts';
import type { Cluster } from './cluster.ts';
import type { Ledger } from './ledger.ts';

export class CountdownPromises {
  /** The seconds that each announcement has named. */
  readonly announcements: number[] = [];
  readonly #cluster: Cluster;
  readonly #ledger: Ledger;
  /** When the last announcement has said that a pod stops, and how many seconds that was before. */
  readonly #announced = new Map<string | undefined, { stopMs: number; seconds: number }>();

  constructor(cluster: Cluster, ledger: Ledger) {
    this.#cluster = cluster;
    this.#ledger = ledger;
  }

  forget({ metadata }: Pod): void {
    this.#announced.delete(metadata.uid);
  }

  checkAnnouncement(text: string): void {
    const { pods, world } = this.#cluster;
    const [, name, count] = /pod (\S+) stops in (\d+) seconds?,/.exec(text)!;
    const seconds = Number(count);
    const pod = pods.find(({ metadata }) => metadata.name === name);
    world.log(text);
    this.announcements.push(seconds);
    if (pod === undefined) return;
    const stopMs = world.api.nowMs + seconds * 1000;
    if (playerStateOf(pod) === 'empty') this.#ledger.report('an empty server was warned', pod);
    if (world.serverOf(pod).wantedSinceMs === undefined) this.#ledger.report('players were warned of no stop', pod);
    const announced = this.#announced.get(pod.metadata.uid);
    if (announced && Math.abs(announced.stopMs - stopMs) <= 1000 && announced.seconds - seconds < 3)
      this.#ledger.report('a time was announced twice', pod);
    this.#announced.set(pod.metadata.uid, { stopMs, seconds });
  }

  /** An announcement may be 3 seconds late. A person and the hook `deadline` set their own terms. */
  checkAnnouncedTime(pod: Pod): void {
    const { world } = this.#cluster;
    const { stopMs = 0 } = this.#announced.get(pod.metadata.uid) ?? {};
    if (world.api.nowMs < stopMs - 3000 && !isAnnotated(pod) && !world.serverOf(pod).isWaived)
      this.#ledger.report('players were cut off before the announced time', pod);
  }
}
