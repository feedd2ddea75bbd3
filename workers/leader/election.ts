/**
 * Leader election with a Lease, which works without Temporal. As in client-go, a Lease has expired once this process has
 * seen it unchanged for its duration, so clocks need not agree. The holder chooses that duration and writes it into the
 * Lease, so replicas need not agree on it either. It is longer while the API server is slow.
 *
 * The Lease also decides which revision of the controller works (docs/adr/0049). A replica is active while the Lease belongs
 * to its own revision. Otherwise it is a standby, which lets the replicas of the active revision take the Lease first.
 */

import type { Logger } from '../../activities/ports.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { leaseSecondsFor, renewDeadlineMsOf } from '../../core/installation/lease-times.ts';
import type { TemporalCause } from '../../crds/api.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import type { TemporalHealthCheck } from '../temporal/health-check.ts';
import type { LeaseLock, LeaseRecord } from './lease.ts';
import type { OtherReplicas } from './revision.ts';

const RENEW_INTERVAL_MS = 2_000;
const RETRY_INTERVAL_MS = 1_000;
/** A leader whose stores are stale for this long steps down, so that another process can take over. */
const MAX_STALE_MS = 30_000;
/** Nothing is reconciled from the release of the Lease until a standby has noticed it. */
const STANDBY_INTERVAL_MS = 200;
/**
 * How long a standby leaves the Lease to an active follower, which reads it every second. To see it expire, a follower needs
 * one read for the last renewal, and another at the end. A pod may be ready although its node is dead.
 */
const STANDBY_DELAYS_MS: Record<OtherReplicas, { free: number; expired: number }> = {
  none: { free: 0, expired: 0 },
  unknown: { free: 1_500, expired: 3_000 },
  some: { free: 5_000, expired: 5_000 },
};
/**
 * Time for the leader to notice that Temporal is back: two health checks. It refills fleets in the meantime, whereas a replica
 * that takes its Lease can create no pod until the leader must have stepped down.
 */
const RECONNECT_MS = 10_000;
/** A health check that has not succeeded after this long has failed, or hangs. */
const FAILED_CHECK_MS = 3_000;

export interface LeaderElectionOptions {
  lock: LeaseLock;
  /** Unique to this process. */
  holder: string;
  /** The Lease's duration while the API server is quick. */
  leaseSeconds: number;
  temporal: Pick<TemporalHealthCheck, 'problem' | 'unavailableForMs' | 'wasReachableAfter'> & { cause?: TemporalCause };
  areStoresWatching: () => boolean;
  /** Must not throw. */
  findOtherReplicas: () => Promise<OtherReplicas>;
  onLeaderChange: (isLeader: boolean) => void;
  log: Logger;
}

export interface Term {
  /** How long the previous leader may still work: until its renew deadline, or not at all if the Lease was free. */
  overlapMs: number;
}

/** Starts work that only the leader does. Returns the function that stops it, which must not throw. */
export type LeaderTask = (term: Term) => () => void;

export class LeaderElection {
  readonly #options: LeaderElectionOptions;
  readonly #tasks: LeaderTask[] = [];
  /** Stops the running tasks. Undefined unless this process leads. */
  #stops: (() => void)[] | undefined;
  #term: Term = { overlapMs: 0 };
  /** The duration that the next write gives the Lease. */
  #seconds: number;
  readonly #standbyListeners: ((isStandby: boolean) => void)[] = [];
  /** Undefined until the Lease has been read. */
  #isStandby: boolean | undefined;
  /** The last version of the Lease, and when this process first saw it. */
  #observed = { resourceVersion: '', atMs: 0 };
  /** When this process first saw that the holder cannot reach Temporal. Reset while its own checks fail. */
  #withoutTemporalSinceMs: number | undefined;
  #lastWatchingAtMs = 0;
  #problem: string | undefined;
  #timer: NodeJS.Timeout | undefined;
  #deadline: NodeJS.Timeout | undefined;
  #round: Promise<void>;
  #isStopped = false;

  constructor(options: LeaderElectionOptions) {
    this.#options = options;
    this.#seconds = options.leaseSeconds;
    this.#round = this.#runRound();
  }

  /** What the Lease said when it was last read. */
  get isLeaderWithoutTemporal(): boolean {
    return this.#withoutTemporalSinceMs !== undefined;
  }

  /** True while the Lease belongs to another revision, and until it has been read. */
  get isStandby(): boolean {
    return this.#isStandby !== false;
  }

  onStandbyChange(listener: (isStandby: boolean) => void): void {
    this.#standbyListeners.push(listener);
  }

  /** Runs `task` during every term, including the current one. If it fails to start, the other tasks still run. */
  whileLeading(task: LeaderTask, name?: string): void {
    const start: LeaderTask = (term) => {
      try {
        return task(term);
      } catch (error) {
        this.#options.log.warn({ task: name, problem: formatErrorLine(error) }, 'failed to start a task of the leader');
        return () => {};
      }
    };
    this.#tasks.push(start);
    this.#stops?.push(start(this.#term));
  }

  /** Stops the tasks and releases the Lease, so that another replica need not wait for it to expire. */
  async stop(): Promise<void> {
    if (this.#isStopped) return;
    this.#isStopped = true;
    clearTimeout(this.#timer);
    this.#stepDown();
    await this.#round;
    try {
      await this.#release(await this.#options.lock.read(this.#seconds));
    } catch (error) {
      this.#options.log.warn({ problem: formatErrorLine(error) }, 'failed to release the leader Lease');
    }
  }

  async #runRound(): Promise<void> {
    const startedMs = performance.now();
    let delayMs = RETRY_INTERVAL_MS;
    try {
      await this.#acquireOrRenew(await this.#options.lock.read(this.#seconds));
      this.#problem = undefined;
      if (this.#stops !== undefined) delayMs = RENEW_INTERVAL_MS;
      if (this.isStandby) delayMs = STANDBY_INTERVAL_MS;
    } catch (error) {
      // Most likely another standby has won the Lease, and this one must join it.
      if (isApiError(error, 'conflict', 'alreadyExists')) delayMs = this.isStandby ? STANDBY_INTERVAL_MS : delayMs;
      else this.#onFailure(formatErrorLine(error));
    }
    if (this.#isStopped) return;
    const tookMs = performance.now() - startedMs;
    this.#seconds = Math.max(this.#seconds, leaseSecondsFor(tookMs));
    this.#timer = setTimeout(
      () => {
        this.#round = this.#runRound();
      },
      Math.max(0, delayMs - tookMs),
    );
  }

  async #acquireOrRenew(record: LeaseRecord): Promise<void> {
    const { lock, holder, leaseSeconds, temporal, areStoresWatching, log } = this.#options;
    const nowMs = performance.now();
    this.#observe(record, nowMs);
    if (record.holder !== holder) {
      this.#stepDown();
      // A Lease that someone has deleted and recreated says nothing about the replicas that run.
      if (record.revision !== undefined || this.#isStandby === undefined) this.#setStandby(record.revision === 'other');
      if (!(await this.#mayAcquire(record, nowMs))) return;
      // Before the write, which may succeed without a response.
      this.#term = { overlapMs: record.holder === '' ? 0 : renewDeadlineMsOf(record.seconds) };
    }
    if (record.holder !== holder || areStoresWatching()) this.#lastWatchingAtMs = nowMs;
    if (nowMs - this.#lastWatchingAtMs > MAX_STALE_MS) {
      log.warn({}, 'stepping down as leader: the caches are stale');
      this.#stepDown();
      return await this.#release(record);
    }
    if (this.#isStopped) return;
    await lock.write(record, {
      holder,
      seconds: this.#seconds,
      isWithoutTemporal: temporal.problem !== undefined,
      temporalCause: temporal.cause,
    });
    this.#setStandby(false);
    this.#leadFrom(nowMs);
    // One step at a time: if the next write commits without a response, its Lease must outlast the deadline of this one.
    this.#seconds = Math.max(this.#seconds - 1, leaseSeconds);
  }

  #observe({ resourceVersion, isWithoutTemporal }: LeaseRecord, nowMs: number): void {
    if (resourceVersion !== this.#observed.resourceVersion) this.#observed = { resourceVersion, atMs: nowMs };
    if (this.#options.temporal.unavailableForMs > FAILED_CHECK_MS) this.#withoutTemporalSinceMs = undefined;
    this.#withoutTemporalSinceMs = isWithoutTemporal ? (this.#withoutTemporalSinceMs ?? nowMs) : undefined;
  }

  /** A process with stale stores lets the others go first. It still leads if nobody else does. */
  async #mayAcquire({ holder, seconds }: LeaseRecord, nowMs: number): Promise<boolean> {
    const { areStoresWatching, temporal, findOtherReplicas } = this.#options;
    const isWatching = areStoresWatching();
    const waitMs = ((holder === '' ? 0 : seconds) + (isWatching ? 0 : seconds)) * 1_000;
    const overdueMs = nowMs - this.#observed.atMs - waitMs;
    const others = this.isStandby && overdueMs >= 0 ? await findOtherReplicas() : 'none';
    if (overdueMs >= STANDBY_DELAYS_MS[others][holder === '' ? 'free' : 'expired']) return true;
    // Only a later health check shows that the outage is the holder's alone.
    const sinceMs = this.#withoutTemporalSinceMs;
    return isWatching && sinceMs !== undefined && temporal.wasReachableAfter(sinceMs + RECONNECT_MS);
  }

  #setStandby(isStandby: boolean): void {
    if (this.#isStopped || isStandby === this.#isStandby) return;
    if (isStandby) this.#options.log.info({}, 'standing by: the Lease belongs to another revision of the controller');
    else if (this.#isStandby) this.#options.log.info({}, 'taking over from another revision of the controller');
    const hasChanged = isStandby !== this.isStandby;
    this.#isStandby = isStandby;
    if (hasChanged) for (const listener of this.#standbyListeners) listener(isStandby);
  }

  #leadFrom(sentAtMs: number): void {
    const writeMs = performance.now() - sentAtMs;
    const remainingMs = renewDeadlineMsOf(this.#seconds) - writeMs;
    // A term that would end during the next renewal begins after it, with a longer Lease.
    if (this.#isStopped || remainingMs <= (this.#stops === undefined ? writeMs : 0)) return;
    clearTimeout(this.#deadline);
    this.#deadline = setTimeout(() => this.#stepDown(), remainingMs);
    if (this.#stops !== undefined) return;
    this.#options.onLeaderChange(true);
    this.#stops = this.#tasks.map((task) => task(this.#term));
  }

  #stepDown(): void {
    clearTimeout(this.#deadline);
    if (this.#stops === undefined) return;
    for (const stop of this.#stops) stop();
    this.#stops = undefined;
    this.#options.onLeaderChange(false);
  }

  async #release(record: LeaseRecord): Promise<void> {
    const { lock, holder } = this.#options;
    if (record.holder === holder)
      await lock.write(record, { holder: '', seconds: this.#seconds, isWithoutTemporal: false });
  }

  #onFailure(problem: string): void {
    // The holder may have been unable to renew for the same reason. A standby would be the first to find the Lease expired.
    if (this.isStandby) this.#observed.resourceVersion = '';
    if (problem !== this.#problem) this.#options.log.warn({ problem }, 'failed to update the leader Lease; retrying');
    this.#problem = problem;
  }
}
