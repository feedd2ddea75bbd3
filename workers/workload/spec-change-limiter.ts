/**
 * Limits how many idle workloads are woken for a spec change at once. Temporal's task queue is first in, first out.
 * Without a limit, a bulk edit delays the tasks that finish rollouts and replace pods until all its rollouts have
 * started (docs/adr/0032).
 */
import { CONTROLLER_INDEX, type Stores } from '../../activities/ports.ts';
import { WORKLOAD_KINDS, workloadStoreOf } from '../../activities/workload/kinds.ts';
import { isActive } from '../../core/pods/predicates.ts';
import { getFullStatusGeneration } from '../../core/workload/status/stalled.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ReconcileRequest } from '../dispatch/work-queue.ts';
import { hasUnobservedGeneration } from './projections.ts';
import { ownerKey, WORKLOAD_IDS, workloadKey } from './queue-keys.ts';

export const MAX_STARTING_WORKLOADS = 32;
/** A workload that writes no status must not keep its slot. */
export const SLOT_TIMEOUT_MS = 30_000;

type Requeue = (request: ReconcileRequest) => void;

const namespaceOf = (key: string): string => WORKLOAD_IDS.parse(key)?.namespace ?? '';

export class SpecChangeLimiter {
  readonly #stores: Stores;
  /** Workloads that were admitted and have not written a status since. */
  readonly #admitted = new Set<string>();
  readonly #slots = new Map<string, { namespace: string; timer: NodeJS.Timeout }>();
  /** Oldest first. */
  readonly #waiting = new Map<string, { namespace: string; reason: string }>();
  #requeue: Requeue = () => undefined;

  constructor(stores: Stores) {
    this.#stores = stores;
  }

  /** `requeue` gets each delayed request when it may be sent. Returns a function that stops the limiter. */
  start(requeue: Requeue): () => void {
    this.#requeue = requeue;
    const stops = [
      ...WORKLOAD_KINDS.map((kind) =>
        workloadStoreOf(this.#stores, kind).onChange(({ object }) => this.#recheck(workloadKey(object))),
      ),
      this.#stores.pods.onChange(({ object }) => this.#recheck(ownerKey(object))),
    ];
    return () => {
      for (const stop of stops) stop();
      for (const { timer } of this.#slots.values()) clearTimeout(timer);
    };
  }

  /** Returns false if the request has to wait. */
  admit({ key, reason }: ReconcileRequest): boolean {
    if (this.#admitted.has(key) || !this.#mayWait(key)) return true;
    const namespace = namespaceOf(key);
    if (this.#slots.size < MAX_STARTING_WORKLOADS) {
      this.#takeSlot(key, namespace);
      return true;
    }
    // Keep the reason `resync`: it also makes the workflow check its rollout and rewrite the status.
    if (this.#waiting.get(key)?.reason !== 'resync') this.#waiting.set(key, { namespace, reason });
    return false;
  }

  /** Pauses, deletions, scale-out and the replacement of pods never wait. */
  #mayWait(key: string): boolean {
    const workload = this.#findChanged(key);
    if (workload === undefined) return false;
    const { metadata, spec, status } = workload;
    if (metadata.deletionTimestamp !== undefined) return false;
    const isNew = getFullStatusGeneration(status) <= 0;
    if (isNew) return true;
    const active = this.#stores.pods.byIndex(CONTROLLER_INDEX, metadata.uid ?? '').filter(isActive);
    return status?.moving !== true && spec.updateStrategy?.paused !== true && active.length >= (spec.replicas ?? 1);
  }

  #findChanged(key: string): GameWorkload | undefined {
    const ref = WORKLOAD_IDS.parse(key);
    const workload = ref && workloadStoreOf(this.#stores, ref.kind).get(ref);
    return workload !== undefined && hasUnobservedGeneration(workload) ? workload : undefined;
  }

  #recheck(key: string | undefined): void {
    if (key === undefined) return;
    if (this.#waiting.has(key) && !this.#mayWait(key)) this.#endWait(key);
    if (!this.#admitted.has(key) || this.#findChanged(key) !== undefined) return;
    this.#admitted.delete(key);
    this.#releaseSlot(key);
  }

  #takeSlot(key: string, namespace: string): void {
    this.#admitted.add(key);
    this.#slots.set(key, { namespace, timer: setTimeout(() => this.#releaseSlot(key), SLOT_TIMEOUT_MS) });
  }

  #releaseSlot(key: string): void {
    clearTimeout(this.#slots.get(key)?.timer);
    if (!this.#slots.delete(key)) return;
    const next = this.#chooseNext();
    if (next === undefined) return;
    this.#takeSlot(next, namespaceOf(next));
    this.#endWait(next);
  }

  /** The oldest request of the namespace with the fewest slots, so that one namespace cannot block the others. */
  #chooseNext(): string | undefined {
    const slotsByNamespace = Map.groupBy(this.#slots.values(), ({ namespace }) => namespace);
    let best: { key: string; slots: number } | undefined;
    for (const [key, { namespace }] of this.#waiting) {
      const slots = slotsByNamespace.get(namespace)?.length ?? 0;
      if (best === undefined || slots < best.slots) best = { key, slots };
    }
    return best?.key;
  }

  #endWait(key: string): void {
    const waiting = this.#waiting.get(key);
    this.#waiting.delete(key);
    if (waiting !== undefined) this.#requeue({ key, reason: waiting.reason });
  }
}
