/** Asks the clients and `holdfast get` every two seconds, and tells when everything has settled. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from './clients/client.ts';
import type { Cluster } from './cluster.ts';
import { findUnsettled, type Observation, type Row } from './observations.ts';

const INTERVAL_MS = 2_000;
/** Longer than a client waits for an answer, so that an event's harm has been counted before the next one begins. */
const CALM_MS = 12_000;
const SETTLE_LIMIT_MS = 240_000;

export type Settling = { at: number } | { at?: undefined; unsettled: string };

export class Observer {
  readonly observations: Observation[] = [];
  readonly #cluster: Cluster;
  readonly #clients: readonly Client[];
  readonly #stopped = new AbortController();
  readonly #loop: Promise<void>;

  constructor(cluster: Cluster, clients: readonly Client[]) {
    this.#cluster = cluster;
    this.#clients = clients;
    this.#loop = this.#keepObserving();
  }

  /** Returns the start of the first calm period, or what is still wrong after the limit. */
  async waitUntilSettled(findOther: () => Promise<string | undefined> = async () => undefined): Promise<Settling> {
    const start = Date.now();
    let calmSince = start;
    let unsettled = '';
    while (Date.now() - start < SETTLE_LIMIT_MS) {
      await delay(INTERVAL_MS, undefined, { signal: this.#stopped.signal });
      const latest = this.observations.at(-1);
      const found = latest === undefined ? 'nothing has been observed' : (findUnsettled(latest) ?? (await findOther()));
      if (found !== undefined) [calmSince, unsettled] = [Date.now(), found];
      else if (Date.now() - calmSince >= CALM_MS) return { at: calmSince };
    }
    return { unsettled };
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#loop;
  }

  async #keepObserving(): Promise<void> {
    while (!this.#stopped.signal.aborted) {
      const rows = await this.#readRows();
      const problems = Object.assign({}, ...this.#clients.map((client) => client.observe()));
      this.observations.push({ at: Date.now(), problems, rows });
      await delay(INTERVAL_MS);
    }
  }

  async #readRows(): Promise<Observation['rows']> {
    const { code, stdout } = await this.#cluster.developer.tryHoldfast('get', '--output=json');
    if (code !== 0) return undefined;
    const { items }: { items: (Row & { kind: string; name: string })[] } = JSON.parse(stdout);
    return Object.fromEntries(
      items.map(({ kind, name, state, needsAttention, message }) => [
        `${kind}/${name}`,
        { state, needsAttention, message },
      ]),
    );
  }
}
