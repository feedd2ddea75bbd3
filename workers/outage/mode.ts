/** The leader's loop that enters and leaves outage mode, and decides which workloads to reconcile (docs/adr/0031). */

import type { RecorderPorts } from '../../activities/ports.ts';
import { getCachedOwner, listCachedWorkloads } from '../../activities/workload/kinds.ts';
import { fleetOf } from '../../core/claims/claim.ts';
import {
  DELAY_FINDING,
  hasOutageCondition,
  OUTAGE_FINDING,
  type OutageFinding,
} from '../../core/workload/outage/status.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Term } from '../leader/election.ts';
import { type Key, type Queue, type Requeue, startLoop } from '../reconcile-loop.ts';
import type { TemporalHealthCheck } from '../temporal/health-check.ts';
import { DelayedFleets } from './delayed-fleets.ts';
import type { IsFallbackDue } from './fallbacks.ts';
import { HAND_OVER_MS, OutageReconciler } from './reconciler.ts';

/** Temporal counts as available for three health check intervals after a successful check. */
const AVAILABLE_FOR_MS = 15_000;
const TICK_MS = 1_000;
/** Collects the events of a workload's pods. */
const EVENT_DELAY_MS = 500;
/** Covers what has no pod or workload event, such as the end of a backoff. */
const RECHECK_MS = 10_000;
/** Bounds the planning that is done without yielding, and the requests in flight. */
const MAX_CONCURRENT = 200;

type Temporal = Pick<TemporalHealthCheck, 'wasReachableAfter'>;

/** Stand in for the workflow with this finding, or give the workload back to it. `wait` until that is safe. */
type Duty = OutageFinding | 'hand-back' | 'wait';

interface Entry {
  reconciler: OutageReconciler;
  duty: Duty;
}

export class OutageMode {
  readonly #ports: RecorderPorts;
  readonly #temporal: Temporal;
  readonly #isDue: IsFallbackDue;
  /** By workload UID. */
  #entries = new Map<string | undefined, Entry>();
  /** Stops the writes of the current outage. Undefined while the workflows have all workloads. */
  #outage: AbortController | undefined;
  #isActive = false;

  constructor(ports: RecorderPorts, temporal: Temporal, isDue: IsFallbackDue) {
    this.#ports = ports;
    this.#temporal = temporal;
    this.#isDue = isDue;
  }

  /** False while only fleets are in outage mode. */
  get isActive(): boolean {
    return this.#isActive;
  }

  /** Called each time this process becomes the leader. Returns the function that ends the term. */
  lead({ overlapMs }: Term): () => void {
    const { stores, log, monotonicMs } = this.#ports;
    // A leader that lost the Lease for lack of Temporal may still be creating pods until its renew deadline.
    const handsBackFromMs = monotonicMs() + (overlapMs === 0 ? 0 : overlapMs + HAND_OVER_MS);
    const delayedFleets = new DelayedFleets(this.#ports);
    let queue: Queue;
    const onChange = (workload: GameWorkload | undefined): void => {
      if (workload && this.#entries.has(workload.metadata.uid)) queue.addAfter(workload.metadata, EVENT_DELAY_MS);
    };
    const stop = startLoop({
      log,
      failureMessage: 'failed to reconcile a workload in outage mode; retrying',
      concurrency: MAX_CONCURRENT,
      isUrgent: true,
      resyncMs: TICK_MS,
      watch: (given) => {
        queue = given;
        return [
          stores.pods.onChange(({ object }) => this.#entries.size > 0 && onChange(getCachedOwner(stores, object))),
          stores.gameDeployments.onChange(({ object }) => onChange(object)),
          stores.gameStatefulSets.onChange(({ object }) => onChange(object)),
        ];
      },
      list: () => {
        this.#follow(this.#isDue);
        return this.#track(this.#listDuties(delayedFleets, handsBackFromMs), queue);
      },
      reconcile: (key, signal) => this.#reconcile(key, signal),
    });
    return () => {
      stop();
      this.#follow(() => false);
      this.#entries.clear();
    };
  }

  #listDuties(delayedFleets: DelayedFleets, handsBackFromMs: number): [GameWorkload, Duty][] {
    const { stores, monotonicMs } = this.#ports;
    if (!Object.values(stores).every((store) => store.isSynced)) return [];
    const workloads = listCachedWorkloads(stores);
    if (this.#outage !== undefined)
      return workloads.filter((each) => this.#isActive || fleetOf(each)).map((each) => [each, OUTAGE_FINDING]);
    const nowMs = monotonicMs();
    const mayHandBack = nowMs >= handsBackFromMs && this.#temporal.wasReachableAfter(nowMs - AVAILABLE_FOR_MS);
    const delayed = new Set(delayedFleets.list());
    const otherwise = mayHandBack ? 'hand-back' : 'wait';
    return workloads
      .filter((each) => delayed.has(each) || hasOutageCondition(each))
      .map((each) => [each, delayed.has(each) ? DELAY_FINDING : otherwise]);
  }

  #follow(isDue: IsFallbackDue): void {
    if (isDue('fleets')) this.#outage ??= new AbortController();
    else {
      this.#outage?.abort();
      this.#outage = undefined;
    }
    const isActive = isDue('pods');
    if (isActive === this.#isActive) return;
    this.#isActive = isActive;
    this.#ports.log.warn({}, isActive ? 'entered outage mode: replacing pods without Temporal' : 'left outage mode');
  }

  /** Keeps the state of these workloads only. One with a new duty does not wait for its recheck. */
  #track(duties: [GameWorkload, Duty][], queue: Queue): Key[] {
    const known = this.#entries;
    this.#entries = new Map();
    return duties.map(([workload, duty]) => {
      const { metadata } = workload;
      const entry = known.get(metadata.uid);
      const reconciler = entry?.reconciler ?? new OutageReconciler(this.#ports, workload);
      this.#entries.set(metadata.uid, { reconciler, duty });
      if (entry?.duty !== duty) queue.interrupt(metadata);
      return metadata;
    });
  }

  async #reconcile({ uid }: Key, term: AbortSignal): Promise<Requeue> {
    // A pass that only reads caches would start the next one at once, and thousands of them would block the Lease's renewal.
    await new Promise((resolve) => setImmediate(resolve));
    const entry = this.#entries.get(uid);
    if (entry === undefined || entry.duty === 'wait') return undefined;
    const { reconciler, duty } = entry;
    if (duty === 'hand-back') return await reconciler.handBack(term).then(() => undefined);
    const signal = duty === OUTAGE_FINDING ? this.#outage?.signal : term;
    if (signal === undefined) return undefined;
    try {
      return { afterMs: (await reconciler.reconcile(duty, signal)) ? TICK_MS : RECHECK_MS };
    } catch (error) {
      if (signal.aborted) return undefined;
      throw error;
    }
  }
}
