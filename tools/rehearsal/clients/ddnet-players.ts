/** Real clients of DDNet, a game that cannot refuse players. Only a query of their number protects them. */
import { setTimeout as delay } from 'node:timers/promises';
import { formatErrorLine } from '../../../core/errors.ts';
import { isActive, isReady } from '../../../core/pods/predicates.ts';
import type { Node, Pod } from '../../../crds/kubernetes.ts';
import { ddnetImage } from '../../devstack/games/images.ts';
import { DdnetPlayer } from '../../devstack/games/player.ts';
import type { Devstack } from '../../devstack/stack.ts';
import { waitFor } from '../../devstack/wait.ts';
import type { Application } from '../applications.ts';
import type { Cluster } from '../cluster.ts';
import type { Ledger } from '../harm.ts';
import { DDNET_JOIN_INTERVAL_MS, DDNET_SESSION_MS } from '../load.ts';
import { DDNET, GUARDED, GUARDED_PORTS } from '../manifests.ts';
import { type Client, checkVersion, PATIENCE_MS, type Problems, SteadyLoad } from './client.ts';

export interface HeldSession {
  pod: string;
  endIn(milliseconds: number): void;
}

/** The name of a workload is also its label `app` and its counter. */
type Name = typeof DDNET | typeof GUARDED;

const JOIN: Record<Name, (stack: Devstack, server: Pod) => Promise<DdnetPlayer>> = {
  [DDNET]: (stack, server) => DdnetPlayer.join(stack, server, PATIENCE_MS),
  // Not through a Service: this process reaches those by way of one node, whose loss would cut off every player.
  [GUARDED]: (stack, { status }) => DdnetPlayer.joinAt(stack, status?.podIP ?? '', GUARDED_PORTS.game, PATIENCE_MS),
};

export class DdnetPlayers implements Client {
  readonly #cluster: Cluster;
  readonly #name: Name;
  readonly #game: Application;
  readonly #ledger: Ledger;
  readonly #load: SteadyLoad;
  readonly #players = new Set<DdnetPlayer>();
  #servers: Pod[] = [];
  #version: string | undefined;
  #problem: string | undefined = 'no player has joined';

  constructor(cluster: Cluster, name: Name, game: Application, ledger: Ledger) {
    this.#cluster = cluster;
    this.#name = name;
    this.#game = game;
    this.#ledger = ledger;
    this.#load = new SteadyLoad(DDNET_JOIN_INTERVAL_MS, (number) => this.#joinInTurn(number));
  }

  observe(): Problems {
    // The row of a guard says whether the pods are protected, and not whether they serve.
    return this.#name === GUARDED ? {} : { [`GameDeployment/${DDNET}`]: this.#findProblem() };
  }

  findUnsettled(): string | undefined {
    const problem = this.#servers.length === 0 ? 'no server admits players' : this.#findProblem();
    return problem && `${this.#game.target}: ${problem}`;
  }

  async stop(): Promise<void> {
    await this.#load.stop();
    await Promise.all([...this.#players].map((player) => player.leave()));
  }

  /** Starts a session that lasts until it is ended. With `node`, all other nodes must be tainted, so that a server can move there. */
  async hold(node?: string): Promise<HeldSession> {
    const find = async (): Promise<Pod | undefined> =>
      (await this.#listServers()).find(({ spec }) => node === undefined || spec.nodeName === node);
    if (node !== undefined && (await find()) === undefined) await this.#replaceServer();
    return this.#join(await waitFor(find, { what: 'the start of a DDNet server', intervalMs: 1_000 }));
  }

  /** Connects a player to a server of any workload. It counts as harm if that player is cut off. */
  async connect(server: Pod): Promise<DdnetPlayer> {
    const player = await JOIN[this.#name](this.#cluster.stack, server);
    this.#ledger.totals[this.#name]++;
    this.#players.add(player);
    void player.ended.then(() => {
      this.#players.delete(player);
      if (player.cutOff !== undefined)
        this.#ledger.record(this.#name, `${server.metadata.name}: ${player.cutOff}`, { node: server.spec.nodeName });
    });
    return player;
  }

  #findProblem(): string | undefined {
    return this.#problem ?? checkVersion(this.#version, this.#game.version);
  }

  async #replaceServer(): Promise<void> {
    const { developer } = this.#cluster;
    const { items }: { items: Pod[] } = await developer.get('pods', `--selector=app=${this.#name}`);
    // Nobody joins on a tainted node, so the last session there is over by then.
    await delay(PATIENCE_MS + DDNET_SESSION_MS);
    await developer.holdfast('restart', `--pod=${items[0]?.metadata.name}`);
    await developer.kubectl('wait', `pod/${items[0]?.metadata.name}`, '--for=delete', '--timeout=5m');
  }

  async #joinInTurn(number: number): Promise<void> {
    const servers = await this.#listServers();
    const server = servers[number % servers.length];
    try {
      if (server !== undefined) (await this.#join(server)).endIn(DDNET_SESSION_MS);
    } catch (error) {
      this.#problem = formatErrorLine(error);
    }
  }

  async #join(server: Pod): Promise<HeldSession> {
    const pod = server.metadata.name;
    const player = await this.connect(server);
    [this.#problem, this.#version] = [undefined, player.version];
    return { pod, endIn: (milliseconds) => void setTimeout(() => void player.leave(), milliseconds).unref() };
  }

  /**
   * Leaves out the servers that are due to go: nothing can protect a player who joins between the last query and SIGTERM.
   * It keeps the last list while the API server is away.
   */
  async #listServers(): Promise<Pod[]> {
    const { admin } = this.#cluster;
    const lists = await Promise.all([admin.get('pods', `--selector=app=${this.#name}`), admin.get('nodes')]).catch(
      () => {},
    );
    if (lists === undefined) return this.#servers;
    const [{ items: pods }, { items: nodes }]: [{ items: Pod[] }, { items: Node[] }] = lists;
    const staying = nodes.filter(({ spec }) => !spec?.taints?.length).map(({ metadata }) => metadata.name);
    this.#servers = pods
      .filter((pod) => isActive(pod) && isReady(pod))
      .filter(({ spec }) => staying.includes(spec.nodeName ?? ''))
      .filter(({ spec }) => spec.containers[0]?.image === ddnetImage(this.#game.version).name);
    return this.#servers;
  }
}
