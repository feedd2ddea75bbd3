/** Tells `applyWaves` when to write a status whose decisions have changed. core/workload/status/decisions.ts says what those are. */
import { backoffMs } from '../../core/util/backoff.ts';
import { DEBOUNCE_MS, type Decisions, decisionsOf } from '../../core/workload/status/decisions.ts';
import type { GameWorkloadStatus } from '../../crds/game-workload.ts';

/** Bounds the writes of a decision that flaps. It doubles while writes fail. */
const MIN_INTERVAL_MS = 1_000;
const MAX_INTERVAL_MS = 16_000;

export class DecisionTimer {
  readonly #startedAtMs: number;
  /** What this activity last wrote, which the cache may not show yet. */
  #written: Decisions | undefined;
  #nextAtMs = 0;
  #failures = 0;
  #compared: { stored: GameWorkloadStatus | undefined; atMs: number } | undefined;
  /** Undefined while the status has the decisions of the last plan. */
  dueAtMs: number | undefined;
  /** An obstacle has come, gone or changed. Otherwise pods move on, so the write can double as that of the counters. */
  isUrgent = false;

  constructor(startedAtMs: number) {
    this.#startedAtMs = startedAtMs;
  }

  get showsObstacle(): boolean {
    return this.#written?.hasObstacle === true;
  }

  /** Whether a comparison with this stored status has just found no obstacle. */
  isRecent(stored: GameWorkloadStatus | undefined, nowMs: number): boolean {
    const last = this.#compared;
    return last !== undefined && last.stored === stored && !this.isUrgent && nowMs < last.atMs + MIN_INTERVAL_MS;
  }

  /** Returns `dueAtMs`. Without `next`, nothing is due. */
  compare(stored: GameWorkloadStatus | undefined, next?: GameWorkloadStatus, nowMs = 0): number | undefined {
    this.#compared = next && { stored, atMs: nowMs };
    const shown = this.#written ?? decisionsOf(stored);
    const current = next === undefined ? shown : decisionsOf(next);
    this.isUrgent = shown.hasObstacle || current.hasObstacle;
    const earliestMs = this.isUrgent ? 0 : this.#startedAtMs + DEBOUNCE_MS;
    this.dueAtMs = shown.key === current.key ? undefined : Math.max(earliestMs, this.#nextAtMs);
    return this.dueAtMs;
  }

  /** `written` is undefined after a failure. */
  recordWrite(written: GameWorkloadStatus | undefined, nowMs: number): void {
    if (written !== undefined) this.#written = decisionsOf(written);
    this.#failures = written === undefined ? this.#failures + 1 : 0;
    this.#nextAtMs = nowMs + backoffMs(Math.max(0, this.#failures - 1), MIN_INTERVAL_MS, MAX_INTERVAL_MS);
    this.dueAtMs = undefined;
    this.#compared = undefined;
  }
}
