/** The leader's loop that enters and leaves outage mode, and decides which workloads to reconcile (docs/adr/0031). */

import type { RecorderPorts } from '../../activities/ports.ts';
import { getCachedOwner, listCachedWorkloads } from '../../activities/workload/kinds.ts';
import { fleetOf } from '../../core/claims/claim.ts';
import { formatErrorLine } from '../../core/errors.ts';
import {
  DELAY_FINDING,
  hasOutageCondition,
  OUTAGE_FINDING,
  type OutageFinding,
} from '../../core/workload/outage/status.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { RENEW_DEADLINE_MS, type Term } from '../leader/election.ts';
import type { TemporalHealthCheck } from '../temporal/health-check.ts';
import { DelayedFleets } from './delayed-fleets.ts';
import type { IsFallbackDue } from './fallbacks.ts';
import { HAND_OVER_MS, OutageReconciler } from './reconciler.ts';

/** Temporal counts as available for three health check intervals after a successful check. */
const AVAILABLE_FOR_MS = 15_000;
const TICK_MS = 1_000;
/** Covers what has no pod or workload event, such as the end of a backoff. */
const RECHECK_MS = 10_000;
/** Bounds the planning that one tick does without yielding, and the requests in flight. */
const MAX_CONCURRENT = 200;

type Temporal = Pick<TemporalHealthCheck, 'wasReachableAfter'>;

interface Entry {
  reconciler: OutageReconciler;
  /** The workload's resourceVersion at the last pass. */
  version?: string;
  dueAtMs: number;
  isBusy: boolean;
}

export class OutageMode {
  readonly #ports: RecorderPorts;
  readonly #temporal: Temporal;
  readonly #isDue: IsFallbackDue;
  /** By workload UID. */
  readonly #entries = new Map<string | undefined, Entry>();
  /** Stops the writes of the current outage. Undefined while the workflows have all workloads. */
  #outage: AbortController | undefined;
  #isActive = false;
  #busyCount = 0;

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
  lead({ followsRelease }: Term): () => void {
    const { stores, monotonicMs } = this.#ports;
    const term = new AbortController();
    // A leader that lost the Lease for lack of Temporal may still be creating pods until its renew deadline.
    const releasesFromMs = monotonicMs() + (followsRelease ? 0 : RENEW_DEADLINE_MS + HAND_OVER_MS);
    const delayedFleets = new DelayedFleets(this.#ports);
    const timer = setInterval(() => this.#tick(delayedFleets, releasesFromMs, term.signal), TICK_MS);
    const stopListening = stores.pods.onChange(({ object }) => {
      const entry =
        this.#entries.size > 0 ? this.#entries.get(getCachedOwner(stores, object)?.metadata.uid) : undefined;
      if (entry !== undefined) entry.dueAtMs = 0;
    });
    return () => {
      clearInterval(timer);
      stopListening();
      term.abort();
      this.#follow(() => false);
      this.#entries.clear();
    };
  }

  #tick(delayedFleets: DelayedFleets, releasesFromMs: number, term: AbortSignal): void {
    const { stores, monotonicMs } = this.#ports;
    const nowMs = monotonicMs();
    this.#follow(this.#isDue);
    if (!Object.values(stores).every((store) => store.isSynced)) return;
    if (this.#outage !== undefined) {
      const workloads = listCachedWorkloads(stores).filter((each) => this.#isActive || fleetOf(each));
      this.#reconcileDue(this.#track(workloads), OUTAGE_FINDING, this.#outage.signal);
      return;
    }
    const delayed = new Set(delayedFleets.list());
    const tracked = this.#track(
      listCachedWorkloads(stores).filter((each) => delayed.has(each) || hasOutageCondition(each)),
    );
    this.#reconcileDue(
      tracked.filter(([workload]) => delayed.has(workload)),
      DELAY_FINDING,
      term,
    );
    if (nowMs < releasesFromMs || !this.#temporal.wasReachableAfter(nowMs - AVAILABLE_FOR_MS)) return;
    for (const [workload, entry] of tracked)
      if (!delayed.has(workload)) void this.#run(workload, entry, term, () => entry.reconciler.release(term));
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

  #reconcileDue(tracked: [GameWorkload, Entry][], finding: OutageFinding, signal: AbortSignal): void {
    const nowMs = this.#ports.monotonicMs();
    const due = tracked.filter(
      ([{ metadata }, entry]) => nowMs >= entry.dueAtMs || entry.version !== metadata.resourceVersion,
    );
    // Changed workloads go before rechecks, and no recheck waits forever.
    const urgency = ([{ metadata }, entry]: [GameWorkload, Entry]) =>
      entry.version === metadata.resourceVersion ? entry.dueAtMs : 0;
    for (const [workload, entry] of due.sort((a, b) => urgency(a) - urgency(b))) {
      void this.#run(workload, entry, signal, async () => {
        Object.assign(entry, { version: workload.metadata.resourceVersion, dueAtMs: nowMs + RECHECK_MS });
        if (await entry.reconciler.reconcile(finding, signal)) entry.dueAtMs = Math.min(entry.dueAtMs, nowMs);
      });
    }
  }

  /** Returns an entry for each workload, and forgets all other entries that are idle. */
  #track(workloads: GameWorkload[]): [GameWorkload, Entry][] {
    const uids = new Set(workloads.map(({ metadata }) => metadata.uid));
    for (const [uid, { isBusy }] of this.#entries) if (!isBusy && !uids.has(uid)) this.#entries.delete(uid);
    return workloads.map((workload) => {
      const { uid } = workload.metadata;
      const entry = this.#entries.get(uid) ?? {
        reconciler: new OutageReconciler(this.#ports, workload),
        dueAtMs: 0,
        isBusy: false,
      };
      this.#entries.set(uid, entry);
      return [workload, entry];
    });
  }

  /** Does nothing if the workload or the loop is busy. A later tick tries again. */
  async #run(
    { kind, metadata }: GameWorkload,
    entry: Entry,
    signal: AbortSignal,
    work: () => Promise<void>,
  ): Promise<void> {
    if (entry.isBusy || this.#busyCount >= MAX_CONCURRENT) return;
    entry.isBusy = true;
    this.#busyCount += 1;
    try {
      await work();
    } catch (error) {
      if (signal.aborted || isApiError(error, 'conflict', 'notFound')) return;
      const fields = {
        workload: { kind, namespace: metadata.namespace, name: metadata.name },
        problem: formatErrorLine(error),
      };
      this.#ports.log.warn(fields, 'failed to reconcile a workload in outage mode; retrying');
    } finally {
      entry.isBusy = false;
      this.#busyCount -= 1;
    }
  }
}
