/** A matchmaker that claims a server of the fleet at a steady rate, and a player for each match. */
import { formatErrorLine } from '../../core/errors.ts';
import { playMatch } from '../../devstack/arena/matches.ts';
import { findNodeOf } from '../../devstack/real-nodes/addresses.ts';
import type { Devstack } from '../../devstack/stack.ts';
import type { Matchmaker, Server } from '../../examples/arena/matchmaker.ts';
import type { Application } from '../applications.ts';
import type { Ledger } from '../harm.ts';
import { FLEET } from '../manifests.ts';
import { type Client, checkVersion, PATIENCE_MS, type Problems, SteadyLoad } from './client.ts';

/** The example's buffer of four then covers 16 s, several times as long as a server takes to start. */
const MATCH_INTERVAL_MS = 4_000;
const MATCH_MS = 20_000;

export class Matches implements Client {
  readonly #stack: Devstack;
  readonly #matchmaker: Matchmaker;
  readonly #ledger: Ledger;
  readonly #load: SteadyLoad;
  readonly #fleet: Application;
  /** How the latest claim that has an outcome went. */
  #problem: string | undefined = 'no match has started';

  constructor(stack: Devstack, matchmaker: Matchmaker, fleet: Application, ledger: Ledger) {
    this.#stack = stack;
    this.#matchmaker = matchmaker;
    this.#fleet = fleet;
    this.#ledger = ledger;
    this.#load = new SteadyLoad(MATCH_INTERVAL_MS, (number) => this.#claimAndPlay(`match-${number}`));
  }

  observe(): Problems {
    return { [`GameDeployment/${FLEET}`]: this.#problem };
  }

  async stop(): Promise<void> {
    await this.#load.stop();
    await this.#matchmaker.stop();
  }

  async #claimAndPlay(id: string): Promise<void> {
    this.#ledger.totals.claims++;
    try {
      await this.#play(id, await this.#matchmaker.claim(id, PATIENCE_MS));
    } catch (error) {
      this.#problem = `a claim was refused: ${formatErrorLine(error)}`;
      this.#ledger.record('claims', `${id}: ${formatErrorLine(error)}`);
    }
  }

  async #play(id: string, server: Server): Promise<void> {
    this.#ledger.totals.matches++;
    const since = Date.now();
    const endsAt = since + MATCH_MS;
    const { version, error } = await playMatch(this.#stack, server, () => this.#load.isStopped || Date.now() > endsAt, {
      timeoutMs: PATIENCE_MS,
      onStart: (served) => (this.#problem = checkVersion(served, this.#fleet.version)),
    });
    if (error === undefined) return;
    if (version === undefined) this.#problem = `a claimed server did not answer: ${error}`;
    this.#ledger.record('matches', `${id} on ${server.pod}: ${error}`, { node: findNodeOf(server.host), since });
  }
}
