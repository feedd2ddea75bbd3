/** What the invariants of servers, routers and countdowns share: time limits, facts about pods, and the violations. */

import type { Pod } from '../../../../crds/kubernetes.ts';
import { ALLOWANCES } from '../webhooks.ts';
import type { Cluster } from './cluster.ts';

/** In seconds, while nothing fails. */
export const LIMITS = {
  /** From the last player's leaving to the deletion. */
  stop: 15,
  /** A drain repeats its request only every 5 seconds. */
  eviction: 25,
  /** For a version that crashes or has never answered. Its hook gets 30 seconds. */
  brokenVersion: 75,
  /** Until the status asks for a person, who then lets a silent server go. */
  silentServer: 90,
  /** For the leader to label or release a pod, to end a wait, or to wake a controller. */
  leader: 6,
  /** After a fault, each limit may take this long instead: a failed hook is repeated after a minute, at the next wake. */
  recovery: 100,
  /** From the deadline to the deletion, also if the hook fails: the rest of one drain, a pause, and the next drain. */
  deadline: 60,
};

/** What is true of a pod, besides the world's record of its server. */
interface Facts {
  /** The current wait has had an eviction. */
  isDrained?: boolean;
  /** The first and the last eviction of the drains that have followed each other closely. */
  drains?: { firstMs: number; lastMs: number };
  /** The leader has had the time to label it, and to remove its label. */
  mustBeLabeled?: boolean;
  mayBeLabeled?: boolean;
  /** Who wants it gone, and the state of its server. A change restarts the time limit. */
  progress?: string;
}

export const listMarks = ({ metadata }: Pod): string[] =>
  Object.keys({ ...metadata.labels, ...metadata.annotations }).filter(
    (key) => key.startsWith('holdfast.dev/') && !Object.values(ALLOWANCES).includes(key),
  );

export class Ledger {
  readonly violations: string[] = [];
  lastFaultMs = Number.NEGATIVE_INFINITY;
  readonly #cluster: Cluster;
  readonly #facts = new Map<string | undefined, Facts>();
  /** Since when each condition of `lasts` has held. */
  readonly #since = new Map<string, number>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Whether the condition has held for longer than the limit, and Holdfast has had the time to recover from any fault. */
  lasts(key: string, holds: boolean, seconds: number, lastFaultMs = this.lastFaultMs): boolean {
    const { nowMs } = this.#cluster.world.api;
    if (!holds) this.#since.delete(key);
    else if (!this.#since.has(key)) this.#since.set(key, nowMs);
    const recoveredMs = lastFaultMs + (LIMITS.recovery + seconds) * 1000;
    return holds && Math.max(this.#since.get(key)! + seconds * 1000, recoveredMs) < nowMs;
  }

  restart(key: string): void {
    this.#since.delete(key);
  }

  factsOf({ metadata: { uid } }: Pod): Facts {
    if (!this.#facts.has(uid)) this.#facts.set(uid, {});
    return this.#facts.get(uid)!;
  }

  report(violation: string, pod?: Pod): void {
    if (this.violations.includes(violation)) return;
    this.violations.push(violation);
    const { world, guard } = this.#cluster;
    world.log(
      `BROKEN: ${violation}: ${JSON.stringify({ pod: pod && { ...pod, spec: undefined }, guard: guard?.status })}`,
    );
  }
}
