/** The harm that clients have seen, and which of it is allowed. */

export const COUNTERS = {
  matches: 'matches cut off',
  claims: 'claims refused',
  players: 'players dropped',
  requests: 'failed requests',
  writes: 'writes lost',
  disks: 'disks lost',
} as const;
export type Counter = keyof typeof COUNTERS;
export const COUNTER_NAMES = Object.keys(COUNTERS) as Counter[];

/** For a Node's condition to reach endpoints, gateways and offers. */
const REACTION_MS = 5_000;

export interface Harm {
  counter: Counter;
  /** In milliseconds since the epoch, like every time in the rehearsal. */
  at: number;
  /** When the match or request began. Absent for what can only have been on a living node first. */
  since?: number;
  count: number;
  /** The only node that had what was harmed. */
  node?: string;
  detail: string;
}

export interface Tally {
  harm: number;
  allowed: number;
}

export class Ledger {
  readonly harms: Harm[] = [];
  /** How many matches, claims and so on there were in all. */
  readonly totals: Record<Counter, number> = { matches: 0, claims: 0, players: 0, requests: 0, writes: 0, disks: 0 };
  readonly #deaths = new Map<string, { at: number; knownAt: number }>();

  /** Returns the entry, so that a client can add the node when it learns it. */
  record(counter: Counter, detail: string, fields: Partial<Pick<Harm, 'node' | 'count' | 'since'>> = {}): Harm {
    const harm = { counter, at: Date.now(), count: 1, detail, ...fields };
    this.harms.push(harm);
    return harm;
  }

  /** Only for a node that dies. One that is drained and removed excuses nothing. */
  recordDeath(node: string): void {
    this.#deaths.set(node, { at: Date.now(), knownAt: Number.POSITIVE_INFINITY });
  }

  /** Once Kubernetes has noticed the death, nothing more may be sent to the node. */
  recordDeathNoticed(node: string): void {
    const death = this.#deaths.get(node);
    if (death !== undefined) death.knownAt = Date.now() + REACTION_MS;
  }

  isAllowed({ node = '', at, since = 0 }: Harm): boolean {
    const death = this.#deaths.get(node);
    return death !== undefined && at >= death.at && since < death.knownAt;
  }

  tally(counter: Counter, from = 0, to: number = Number.POSITIVE_INFINITY): Tally {
    const tally = { harm: 0, allowed: 0 };
    for (const each of this.harms.filter((harm) => harm.counter === counter && harm.at >= from && harm.at < to))
      tally[this.isAllowed(each) ? 'allowed' : 'harm'] += each.count;
    return tally;
  }
}
