/** A timer that keeps running while its wait is unchanged, so that the UI timeline shows one bar per wait. */
import { CancellationScope, isCancellation, sleep } from '@temporalio/workflow';
import { NOTE_TIMER_MS, toSummary } from '../core/audit/text.ts';
import type { Wait } from '../core/rollout/next-action.ts';

/** A wait without a deadline still needs a timer to appear in the timeline. It is restarted after a year. */
const YEAR_MS = 365 * 24 * 3_600_000;

export class StepTimer {
  #key?: string;
  #endsAtMs = 0;
  #scope?: CancellationScope;
  /** The timer has fired. */
  isDue = false;

  /** Starts, keeps or cancels the timer. One that would fire too early is kept, and set again after it fires. */
  set(wait: Wait | undefined): void {
    if (wait) this.#keep(wait);
    else this.cancel();
  }

  #keep({ key, untilMs, summary }: Wait): void {
    const nowMs = Date.now();
    const endsAtMs = Math.min(untilMs ?? Number.POSITIVE_INFINITY, nowMs + YEAR_MS);
    if (this.#key === key && !this.isDue && this.#endsAtMs <= endsAtMs) return;
    this.cancel();
    this.#key = key;
    this.#endsAtMs = endsAtMs;
    this.#start(Math.max(NOTE_TIMER_MS + 1, endsAtMs - nowMs), toSummary(summary));
  }

  cancel(): void {
    this.#scope?.cancel();
    this.#scope = undefined;
    this.#key = undefined;
    this.isDue = false;
  }

  #start(ms: number, summary: string): void {
    const scope = new CancellationScope();
    this.#scope = scope;
    scope
      .run(() => sleep(ms, { summary }))
      .then(() => {
        if (this.#scope === scope) this.isDue = true;
      })
      .catch((error: unknown) => {
        if (!isCancellation(error)) throw error;
      });
  }
}
