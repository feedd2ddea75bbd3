/**
 * Shares the hook slots of one process between namespaces. An attempt without a slot ends at once and is retried,
 * because waiting here would occupy the very activity slot that is being saved.
 */
import type { HookAttemptResult } from './measure-run.ts';

/** A namespace may hold this many slots for each one that stays free: 80% of those that the others do not use. */
const HELD_PER_FREE_SLOT = 4;
const MIN_WAIT_MS = 1_000;
const MAX_WAIT_MS = 300_000;
/** Spaces the retries of a namespace, so that thousands of waiting runs do not overload Temporal. */
const RETRY_SPACING_MS = 20;

export class NamespaceSlots {
  readonly #nowMs: () => number;
  readonly #held = new Map<string, number>();
  /** When the last of a namespace's waiting runs is retried. */
  readonly #lastRetryMs = new Map<string, number>();
  #free: number;

  constructor(slots: number, nowMs: () => number) {
    this.#free = slots;
    this.#nowMs = nowMs;
  }

  /** The number of namespaces that have had to wait, and are still remembered. */
  get deferredNamespaces(): number {
    return this.#lastRetryMs.size;
  }

  /** Calls `measure` if the namespace may take another slot. Its first slot is never refused. */
  async run(namespace: string, measure: () => Promise<HookAttemptResult>): Promise<HookAttemptResult> {
    const held = this.#held.get(namespace) ?? 0;
    if (held > 0 && held >= HELD_PER_FREE_SLOT * (this.#free - 1)) return this.#defer(namespace);
    this.#add(namespace, 1);
    const result = await measure().finally(() => this.#add(namespace, -1));
    if (result.state === 'ended') return result;
    // Return behind the waiting runs. Otherwise a poll would take its slot back before any of them is retried.
    return { ...result, againInMs: Math.max(result.againInMs, this.#backlogMs(namespace)) };
  }

  #add(namespace: string, slots: number): void {
    const held = (this.#held.get(namespace) ?? 0) + slots;
    if (held === 0) this.#held.delete(namespace);
    else this.#held.set(namespace, held);
    this.#free -= slots;
  }

  #defer(namespace: string): HookAttemptResult {
    const nowMs = this.#nowMs();
    // `#backlogMs` removes an entry only if the namespace polls again.
    if (!this.#lastRetryMs.has(namespace)) for (const other of this.#lastRetryMs.keys()) this.#backlogMs(other);
    const afterLastMs = (this.#lastRetryMs.get(namespace) ?? 0) + RETRY_SPACING_MS - nowMs;
    const againInMs = Math.min(Math.max(afterLastMs, MIN_WAIT_MS), MAX_WAIT_MS);
    this.#lastRetryMs.set(namespace, nowMs + againInMs);
    return { state: 'waiting', againInMs, message: `namespace ${namespace} is using its share of --hook-slots` };
  }

  /** The time until every waiting run has been retried, with a margin for Temporal's timers. */
  #backlogMs(namespace: string): number {
    const backlogMs = (this.#lastRetryMs.get(namespace) ?? 0) + MIN_WAIT_MS - this.#nowMs();
    if (backlogMs <= 0) this.#lastRetryMs.delete(namespace);
    return backlogMs;
  }
}
