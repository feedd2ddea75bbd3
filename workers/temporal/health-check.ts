/**
 * Tracks whether Temporal is reachable and stores work. During an outage the process keeps running, because it still maintains its
 * caches, sets readiness gates to True and may enter outage mode. The error is reported in the log and by /readyz.
 */

import type { Logger } from '../../activities/ports.ts';
import { UserFacingError } from '../../core/errors.ts';
import type { TemporalCause } from '../../crds/api.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import { retryTransientErrors } from '../startup-retry.ts';
import { isTransientTemporalError } from './connection.ts';
import { DatabaseError, OtherClusterError } from './errors.ts';
import { formatTemporalError } from './format-error.ts';

const CHECK_INTERVAL_MS = 5_000;
/** Without work nothing waits for a write, except /readyz and the metric, whose alert takes five minutes. */
const REST_INTERVAL_MS = 90_000;
/** One slow response is not an outage. Two consecutive failed checks take at least ten seconds. */
const FAILURE_THRESHOLD = 2;

/** A UserFacingError names its cause, such as the database, or another cluster that has claimed the namespace. */
const describeFailure = (error: unknown): string =>
  error instanceof UserFacingError ? error.message : `Temporal is unavailable: ${formatTemporalError(error)}`;

/** Calls `onAnswer` once Temporal has answered. The steps after that wait behind other work, so only their failure counts. */
type Check<T> = (onAnswer: () => void) => Promise<T>;

/** `waiting` means that work can become due at any time, as in a paused rollout. That can last for weeks. */
export type TemporalNeed = 'work' | 'waiting' | 'none';

/** Temporal Cloud bills the write, and not the reads. */
export type PeriodicCheck = (onAnswer: () => void, scope: { writes: boolean }) => Promise<unknown>;

export class TemporalHealthCheck {
  readonly #log: Logger;
  #problem: string | undefined;
  #lastError: unknown;
  #failures = 0;
  /** When the last successful check with a write started, and when the first one after any success did, on the `performance.now()` clock. */
  #reachedAtMs = Number.NEGATIVE_INFINITY;
  #tryingSinceMs: number | undefined;
  #timer: NodeJS.Timeout | undefined;
  readonly #recoveries = new Set<() => void>();
  readonly #stopping = new AbortController();

  constructor(log: Logger) {
    this.#log = log;
  }

  /** The current error message. Undefined while Temporal is healthy, and before the first check. */
  get problem(): string | undefined {
    return this.#problem;
  }

  /** The kind of the problem, if it is known. Unlike `problem`, it may be shown to any user. */
  get cause(): TemporalCause | undefined {
    if (this.isDatabaseFailing) return 'Database';
    return this.#problem !== undefined && this.#lastError instanceof OtherClusterError ? 'OtherCluster' : undefined;
  }

  /** True if the problem is Temporal's database. */
  get isDatabaseFailing(): boolean {
    return this.#problem !== undefined && this.#lastError instanceof DatabaseError;
  }

  /** For how long no check has succeeded. A check that waits for Temporal's first answer counts too. */
  get unavailableForMs(): number {
    return this.#tryingSinceMs === undefined ? 0 : performance.now() - this.#tryingSinceMs;
  }

  /** Whether a check that started after this `performance.now()` time has stored its write. */
  wasReachableAfter(atMs: number): boolean {
    return this.#reachedAtMs > atMs;
  }

  /** Calls `listener` whenever a check succeeds after one that failed. */
  onRecovery(listener: () => void): Unsubscribe {
    this.#recoveries.add(listener);
    return () => void this.#recoveries.delete(listener);
  }

  /**
   * Retries `open` until it succeeds.
   * @throws permanent errors, such as a missing namespace, and AbortError after `stop`.
   */
  async connect<T>(open: () => Promise<T>): Promise<T> {
    const onProblem = (problem: string) => this.#setProblem(problem);
    const opened = await retryTransientErrors(() => this.#track(open), {
      isTransient: isTransientTemporalError,
      onProblem,
      signal: this.#stopping.signal,
    });
    this.#setHealthy();
    return opened;
  }

  /**
   * Runs `check` until `stop`. It writes every 5 s while there is work or after a failure, and otherwise every 90 s.
   * While something is waiting, it reads every 5 s in between.
   */
  monitor(check: PeriodicCheck, getNeed: () => TemporalNeed): void {
    if (this.#stopping.signal.aborted) return;
    const tick = async (): Promise<void> => {
      const need = this.#failures > 0 ? 'work' : getNeed();
      const writes = need === 'work' || !this.wasReachableAfter(performance.now() - REST_INTERVAL_MS);
      if (writes || need === 'waiting') await this.#runCheck(check, writes);
      this.monitor(check, getNeed);
    };
    this.#timer = setTimeout(() => void tick(), CHECK_INTERVAL_MS);
  }

  stop(): void {
    this.#stopping.abort();
    clearTimeout(this.#timer);
  }

  async #runCheck(check: PeriodicCheck, writes: boolean): Promise<void> {
    try {
      await this.#track((onAnswer) => check(onAnswer, { writes }), writes);
      this.#setHealthy();
    } catch (error) {
      this.#failures += 1;
      if (this.#failures >= FAILURE_THRESHOLD) this.#setProblem(describeFailure(error));
    }
  }

  async #track<T>(check: Check<T>, writes = true): Promise<T> {
    const startedAtMs = performance.now();
    const failingSinceMs = this.#tryingSinceMs;
    this.#tryingSinceMs ??= startedAtMs;
    try {
      const result = await check(() => {
        this.#tryingSinceMs = failingSinceMs;
      });
      if (writes) this.#reachedAtMs = startedAtMs;
      this.#tryingSinceMs = undefined;
      return result;
    } catch (error) {
      this.#tryingSinceMs ??= startedAtMs;
      this.#lastError = error;
      throw error;
    }
  }

  #setHealthy(): void {
    if (this.#problem !== undefined) this.#log.info({}, 'Temporal is available again');
    if (this.#failures > 0) for (const listener of this.#recoveries) listener();
    this.#problem = undefined;
    this.#failures = 0;
  }

  #setProblem(problem: string): void {
    if (this.#problem !== problem) {
      // The server's words may differ with each attempt, so they are not part of the problem.
      const cause = this.#lastError instanceof DatabaseError ? formatTemporalError(this.#lastError.cause) : undefined;
      this.#log.warn({ problem, cause }, 'waiting for Temporal; pod readiness gates are still being set to True');
    }
    this.#problem = problem;
  }
}
