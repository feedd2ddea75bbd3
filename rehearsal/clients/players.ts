/** Players who join one shard at a steady rate, stay for a while, and leave. */
import { setTimeout as delay } from 'node:timers/promises';
import { formatErrorLine } from '../../core/errors.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { Player } from '../../devstack/arena/client.ts';
import { gameImage } from '../../devstack/arena/image.ts';
import { findNodeOf } from '../../devstack/real-nodes/addresses.ts';
import type { Devstack } from '../../devstack/stack.ts';
import { type Application, VERSIONS } from '../applications.ts';
import type { Ledger } from '../harm.ts';
import { SHARDS } from '../manifests.ts';
import { type Client, checkVersion, PATIENCE_MS, type Problems, SteadyLoad } from './client.ts';

/** Sessions overlap, so a shard is empty only after its hook has drained it. */
const JOIN_INTERVAL_MS = 3_000;
const SESSION_MS = 12_000;
const PING_INTERVAL_MS = 500;

export class Players implements Client {
  readonly #stack: Devstack;
  readonly #shard: string;
  readonly #shards: Application;
  readonly #ledger: Ledger;
  readonly #load: SteadyLoad;
  #address = '';
  #image: string | undefined;
  #problem: string | undefined = 'no player has joined';

  constructor(stack: Devstack, shard: string, shards: Application, ledger: Ledger) {
    this.#stack = stack;
    this.#shard = shard;
    this.#shards = shards;
    this.#ledger = ledger;
    this.#load = new SteadyLoad(JOIN_INTERVAL_MS, () => this.#joinAndPlay());
  }

  observe(): Problems {
    return { [`GameStatefulSet/${this.#shard}`]: this.#problem };
  }

  stop(): Promise<void> {
    return this.#load.stop();
  }

  /** A shard with one pod is down whenever it restarts. So a failed join is harm only if a bad version has got past its test stage. */
  async #joinAndPlay(): Promise<void> {
    let player: Player | undefined;
    try {
      const address = await this.#findAddress();
      player = await Player.connect(this.#stack, address);
      this.#problem = checkVersion(await player.send('version', PATIENCE_MS), this.#shards.version);
      await this.#play(player, address);
    } catch (error) {
      this.#problem = `a player could not join: ${formatErrorLine(error)}`;
      if (this.#shard !== SHARDS[0] && this.#image === gameImage(VERSIONS.bad))
        this.#ledger.record('players', `${this.#shard} has the bad version, and nobody can join`);
    }
    player?.close();
  }

  async #play(player: Player, address: string): Promise<void> {
    this.#ledger.totals.players++;
    const endsAt = Date.now() + SESSION_MS;
    try {
      while (!this.#load.isStopped && Date.now() < endsAt) {
        await delay(PING_INTERVAL_MS);
        await player.send('hit sword', PATIENCE_MS);
      }
    } catch (error) {
      this.#ledger.record('players', `${this.#shard}: ${formatErrorLine(error)}`, { node: findNodeOf(address) });
    }
  }

  /**
   * Not through the Service: this process reaches Services by way of one node, whose loss would drop every player.
   * Like DNS, it keeps the last address while the API server is away.
   */
  async #findAddress(): Promise<string> {
    const response = await this.#stack
      .api('GET', `/api/v1/namespaces/default/pods/${this.#shard}-0`)
      .catch(() => undefined);
    if (response?.status === 200) {
      const { spec, status } = response.body as Pod;
      this.#address = status?.podIP ?? '';
      this.#image = spec.containers[0]?.image;
    }
    if (response?.status === 404) this.#address = '';
    if (this.#address === '') throw new Error('the shard has no address');
    return this.#address;
  }
}
