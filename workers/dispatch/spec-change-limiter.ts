/**
 * Limits how many idle workloads are woken for a spec change at once, or how many new HookRuns are started.
 * Without a limit, a bulk edit delays the tasks that finish rollouts and replace pods until all its rollouts have
 * started (docs/adr/0065).
 */
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import type { ReconcileRequest } from './work-queue.ts';

export const MAX_STARTING_WORKLOADS = 32;
/** For the other namespaces while one holds most slots, because its objects may be giving way to them. */
export const SPARE_SLOTS = 8;
/** A workload that writes no status must not keep its slot. */
export const SLOT_TIMEOUT_MS = 30_000;

/** What the limiter needs to know about a kind. Keys are those of the work queue. */
export interface SpecChanges<T extends KubernetesObject> {
  /** Returns the workload while its workflow has yet to take up a spec change. It holds its slot that long. */
  findPending(key: string): T | undefined;
  /** False if the pending change is urgent. It then needs no slot. */
  mayWait(workload: T): boolean;
  /** A further limit on the slots of one namespace, at least 1. It is read again whenever a slot is freed. */
  limitOf?(namespace: string): number;
  /** Calls `recheck` whenever the result of either function may have changed. */
  watch(recheck: (key: string | undefined) => void): Unsubscribe[];
}

type Requeue = (request: ReconcileRequest) => void;

export class SpecChangeLimiter<T extends KubernetesObject> {
  readonly #changes: SpecChanges<T>;
  /** Workloads that were admitted and whose change is still pending. */
  readonly #admitted = new Set<string>();
  readonly #slots = new Map<string, { namespace: string; timer: NodeJS.Timeout }>();
  /** Oldest first. */
  readonly #waiting = new Map<string, { namespace: string; reason: string }>();
  #requeue: Requeue = () => undefined;

  constructor(changes: SpecChanges<T>) {
    this.#changes = changes;
  }

  /** `requeue` gets each delayed request when it may be sent. Returns a function that stops the limiter. */
  start(requeue: Requeue): () => void {
    this.#requeue = requeue;
    const stops = this.#changes.watch((key) => this.#recheck(key));
    return () => {
      for (const stop of stops) stop();
      for (const { timer } of this.#slots.values()) clearTimeout(timer);
    };
  }

  /** Returns false if the request has to wait. */
  admit({ key, reason }: ReconcileRequest): boolean {
    const workload = this.#admitted.has(key) ? undefined : this.#findDeferrable(key);
    if (workload === undefined) return true;
    const { namespace = '' } = workload.metadata;
    if (this.#hasRoom(namespace)) {
      this.#takeSlot(key, namespace);
      return true;
    }
    // Keep the reason `resync`: it also makes the workflow check its rollout and rewrite the status.
    if (this.#waiting.get(key)?.reason !== 'resync') this.#waiting.set(key, { namespace, reason });
    return false;
  }

  #hasRoom(namespace: string): boolean {
    const slotsByNamespace = Map.groupBy(this.#slots.values(), (slot) => slot.namespace);
    const limit = this.#changes.limitOf?.(namespace) ?? Number.POSITIVE_INFINITY;
    if ((slotsByNamespace.get(namespace)?.length ?? 0) >= limit) return false;
    if (this.#slots.size < MAX_STARTING_WORKLOADS) return true;
    if (this.#slots.size >= MAX_STARTING_WORKLOADS + SPARE_SLOTS) return false;
    slotsByNamespace.delete(namespace);
    return [...slotsByNamespace.values()].some(({ length }) => length > MAX_STARTING_WORKLOADS / 2);
  }

  #findDeferrable(key: string): T | undefined {
    const workload = this.#changes.findPending(key);
    return workload !== undefined && this.#changes.mayWait(workload) ? workload : undefined;
  }

  #recheck(key: string | undefined): void {
    if (key === undefined) return;
    if (this.#waiting.has(key) && this.#findDeferrable(key) === undefined) this.#endWait(key);
    if (!this.#admitted.has(key) || this.#changes.findPending(key) !== undefined) return;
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
    for (let next = this.#chooseNext(); next !== undefined; next = this.#chooseNext()) {
      this.#takeSlot(next.key, next.namespace);
      this.#endWait(next.key);
    }
  }

  /** The oldest request of the namespace with the fewest slots, so that one namespace cannot block the others. */
  #chooseNext(): { key: string; namespace: string } | undefined {
    const slotsByNamespace = Map.groupBy(this.#slots.values(), ({ namespace }) => namespace);
    let best: { key: string; namespace: string; slots: number } | undefined;
    const seen = new Set<string>();
    for (const [key, { namespace }] of this.#waiting) {
      if (seen.has(namespace)) continue;
      seen.add(namespace);
      const slots = slotsByNamespace.get(namespace)?.length ?? 0;
      if ((best === undefined || slots < best.slots) && this.#hasRoom(namespace)) best = { key, namespace, slots };
    }
    return best;
  }

  #endWait(key: string): void {
    const waiting = this.#waiting.get(key);
    this.#waiting.delete(key);
    if (waiting !== undefined) this.#requeue({ key, reason: waiting.reason });
  }
}
