/**
 * Leader election with a Lease, which works without Temporal. As in client-go, a Lease has expired once this process has
 * seen it unchanged for its duration, so clocks need not agree.
 */
import type { Logger } from '../../activities/ports.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import type { TemporalHealthCheck } from '../temporal/health-check.ts';
import { LEASE_SECONDS, type LeaseLock, type LeaseRecord } from './lease.ts';

const LEASE_MS = LEASE_SECONDS * 1_000;
/** A leader steps down this long after it sent its last successful renewal, well before the Lease expires. */
export const RENEW_DEADLINE_MS = 7_000;
const RENEW_INTERVAL_MS = 2_000;
const RETRY_INTERVAL_MS = 1_000;
/** A leader whose stores are stale for this long steps down, so that another process can take over. */
const MAX_STALE_MS = 30_000;

export interface LeaderElectionOptions {
  lock: LeaseLock;
  /** Unique to this process. */
  holder: string;
  temporal: Pick<TemporalHealthCheck, 'problem' | 'wasReachableAfter'>;
  areStoresFresh: () => boolean;
  onLeaderChange: (isLeader: boolean) => void;
  log: Logger;
}

/** Starts work that only the leader does. Returns the function that stops it, which must not throw. */
export type LeaderTask = () => () => void;

export class LeaderElection {
  readonly #options: LeaderElectionOptions;
  readonly #tasks: LeaderTask[] = [];
  /** Stops the running tasks. Undefined unless this process leads. */
  #stops: (() => void)[] | undefined;
  /** The last version of the Lease, and when this process first saw it. */
  #observed = { resourceVersion: '', atMs: 0 };
  /** When this process first saw that the holder cannot reach Temporal. */
  #withoutTemporalSinceMs: number | undefined;
  #freshAtMs = 0;
  #problem: string | undefined;
  #timer: NodeJS.Timeout | undefined;
  #deadline: NodeJS.Timeout | undefined;
  #round: Promise<void>;
  #isStopped = false;

  constructor(options: LeaderElectionOptions) {
    this.#options = options;
    this.#round = this.#runRound();
  }

  /** What the Lease said when it was last read. */
  get isLeaderWithoutTemporal(): boolean {
    return this.#withoutTemporalSinceMs !== undefined;
  }

  /** Runs `task` during every term, including the current one. */
  whileLeading(task: LeaderTask): void {
    this.#tasks.push(task);
    this.#stops?.push(task());
  }

  /** Stops the tasks and releases the Lease, so that another replica need not wait for it to expire. */
  async stop(): Promise<void> {
    if (this.#isStopped) return;
    this.#isStopped = true;
    clearTimeout(this.#timer);
    this.#stepDown();
    await this.#round;
    try {
      await this.#release(await this.#options.lock.read());
    } catch (error) {
      this.#options.log.warn({ problem: formatErrorLine(error) }, 'failed to release the leader Lease');
    }
  }

  async #runRound(): Promise<void> {
    let delayMs = RETRY_INTERVAL_MS;
    try {
      await this.#acquireOrRenew(await this.#options.lock.read());
      this.#problem = undefined;
      if (this.#stops !== undefined) delayMs = RENEW_INTERVAL_MS;
    } catch (error) {
      if (!isApiError(error, 'conflict', 'alreadyExists')) this.#report(formatErrorLine(error));
    }
    if (this.#isStopped) return;
    this.#timer = setTimeout(() => {
      this.#round = this.#runRound();
    }, delayMs);
  }

  async #acquireOrRenew(record: LeaseRecord): Promise<void> {
    const { lock, holder, temporal, areStoresFresh, log } = this.#options;
    const nowMs = performance.now();
    this.#observe(record, nowMs);
    if (record.holder !== holder) {
      this.#stepDown();
      if (!this.#mayAcquire(record, nowMs)) return;
    }
    if (record.holder !== holder || areStoresFresh()) this.#freshAtMs = nowMs;
    if (nowMs - this.#freshAtMs > MAX_STALE_MS) {
      log.warn({}, 'stepping down as leader: the caches are stale');
      this.#stepDown();
      return await this.#release(record);
    }
    if (this.#isStopped) return;
    await lock.write(record, { holder, isWithoutTemporal: temporal.problem !== undefined });
    this.#leadUntil(nowMs + RENEW_DEADLINE_MS);
  }

  #observe({ resourceVersion, isWithoutTemporal }: LeaseRecord, nowMs: number): void {
    if (resourceVersion !== this.#observed.resourceVersion) this.#observed = { resourceVersion, atMs: nowMs };
    this.#withoutTemporalSinceMs = isWithoutTemporal ? (this.#withoutTemporalSinceMs ?? nowMs) : undefined;
  }

  /** A process with stale stores lets the others go first. It still leads if nobody else does. */
  #mayAcquire({ holder }: LeaseRecord, nowMs: number): boolean {
    const { areStoresFresh, temporal } = this.#options;
    const isFresh = areStoresFresh();
    const waitMs = (holder === '' ? 0 : LEASE_MS) + (isFresh ? 0 : LEASE_MS);
    if (nowMs - this.#observed.atMs >= waitMs) return true;
    // Only a later health check shows that the outage is the holder's alone.
    const sinceMs = this.#withoutTemporalSinceMs;
    return isFresh && sinceMs !== undefined && temporal.wasReachableAfter(sinceMs);
  }

  #leadUntil(deadlineMs: number): void {
    const remainingMs = deadlineMs - performance.now();
    if (this.#isStopped || remainingMs <= 0) return;
    clearTimeout(this.#deadline);
    this.#deadline = setTimeout(() => this.#stepDown(), remainingMs);
    if (this.#stops !== undefined) return;
    this.#options.onLeaderChange(true);
    this.#stops = this.#tasks.map((task) => task());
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
    if (record.holder === holder) await lock.write(record, { holder: '', isWithoutTemporal: false });
  }

  #report(problem: string): void {
    if (problem !== this.#problem) this.#options.log.warn({ problem }, 'failed to update the leader Lease; retrying');
    this.#problem = problem;
  }
}
