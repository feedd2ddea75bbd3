/**
 * The dispatcher feeds store events and periodic resyncs into the work queue, and sends the reconcile requests that are
 * due. It runs only on the leader.
 */
import type { Logger } from '../../activities/ports.ts';
import { formatErrorLine } from '../../core/errors.ts';
import type { ReconcileSender } from './reconcile-sender.ts';
import { type ReconcileRequest, WorkQueue } from './work-queue.ts';

export interface DispatcherOptions {
  /** Adds the event handlers, which call `onEvent` after using the queue. Returns a function that removes them. */
  listen: (queue: WorkQueue, onEvent: () => void) => () => void;
  /** The minimum time between two requests for one key. Defaults to 1 s. */
  requestIntervalMs?: number;
  /** A request is dropped if this returns false. The function's owner must enqueue it again. */
  admit?: (request: ReconcileRequest) => boolean;
  send: ReconcileSender;
  /** Returns the keys of objects that may have missed a reconcile request. */
  findStale?: () => Promise<string[]>;
  /** Reports stuck workflows on their objects. Returns the keys of those that have recovered. */
  reportStuck?: () => Promise<string[]>;
  /** Returns the keys of workflows without an object and of workloads without a workflow. */
  findUnmatched?: () => Promise<string[]>;
  /**
   * Returns the keys of objects whose workflow or rollout was recently terminated. Without it, the resync finds them.
   */
  findTerminated?: () => Promise<string[]>;
  log: Logger;
  /** `result` is a label value of `holdfast_bells_total`; `rung` means sent. */
  onSendResult: (reason: string, result: 'rung' | 'failed') => void;
  /** Defaults to 5 minutes. */
  resyncEveryMs?: number;
}

export interface Dispatcher {
  /** Resolves when the in-flight requests have finished. */
  stop(): Promise<void>;
}

const RESYNC_MS = 300_000;
const UNMATCHED_RETRY_MS = 30_000;
/** Each scan is a single list query, and its result is nearly always empty. */
const TERMINATED_SCAN_INTERVAL_MS = 15_000;
const JITTER = 0.2;
const MAX_CONCURRENT_SENDS = 20;

/** Starts with a resync, to catch up on changes made while there was no leader (docs/adr/0007). */
export function startDispatcher(options: DispatcherOptions): Dispatcher {
  return new StoreDispatcher(options);
}

class StoreDispatcher implements Dispatcher {
  readonly #options: DispatcherOptions;
  readonly #queue: WorkQueue;
  readonly #inFlight = new Set<Promise<void>>();
  readonly #stopListening: () => void;
  #timer: NodeJS.Timeout | undefined;
  #timerAt = Number.POSITIVE_INFINITY;
  #resyncTimer: NodeJS.Timeout | undefined;
  #unmatchedTimer: NodeJS.Timeout | undefined;
  #terminatedTimer: NodeJS.Timeout | undefined;
  #isStopped = false;

  constructor(options: DispatcherOptions) {
    this.#options = options;
    this.#queue = new WorkQueue(options.requestIntervalMs);
    this.#stopListening = options.listen(this.#queue, () => this.#schedule());
    this.#resync();
    this.#scheduleTerminatedScan();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#stopListening();
    clearTimeout(this.#timer);
    clearTimeout(this.#resyncTimer);
    clearTimeout(this.#unmatchedTimer);
    clearTimeout(this.#terminatedTimer);
    await Promise.all(this.#inFlight);
  }

  #enqueueAll(keys: string[]): void {
    for (const key of keys) this.#queue.enqueue(key, 'resync', 'object');
    this.#schedule();
  }

  #resync(): void {
    const { resyncEveryMs = RESYNC_MS, findStale, reportStuck } = this.#options;
    const afterMs = resyncEveryMs * (1 + JITTER * (Math.random() - 0.5));
    this.#resyncTimer = setTimeout(() => this.#resync(), afterMs);
    void this.#enqueueFound(findStale, 'failed to scan for stale objects');
    void this.#enqueueFound(reportStuck, 'failed to scan for stuck workflows');
    void this.#enqueueUnmatched();
  }

  /** Schedules the next scan only after this one ends, so that scans do not overlap when Temporal is slow. */
  async #enqueueTerminated(): Promise<void> {
    await this.#enqueueFound(this.#options.findTerminated, 'failed to scan for terminated workflows');
    if (!this.#isStopped) this.#scheduleTerminatedScan();
  }

  #scheduleTerminatedScan(): void {
    this.#terminatedTimer = setTimeout(() => void this.#enqueueTerminated(), TERMINATED_SCAN_INTERVAL_MS);
  }

  /**
   * A failed scan is retried before the next resync, because a workload without a workflow is unmanaged until found.
   */
  async #enqueueUnmatched(): Promise<void> {
    clearTimeout(this.#unmatchedTimer);
    const succeeded = await this.#enqueueFound(this.#options.findUnmatched, 'failed to match workflows with objects');
    if (succeeded || this.#isStopped) return;
    this.#unmatchedTimer = setTimeout(() => void this.#enqueueUnmatched(), UNMATCHED_RETRY_MS);
  }

  /** Returns false if `find` fails. The error is only logged, because a later scan retries. */
  async #enqueueFound(find: (() => Promise<string[]>) | undefined, failureMessage: string): Promise<boolean> {
    try {
      const keys = (await find?.()) ?? [];
      if (!this.#isStopped) this.#enqueueAll(keys);
      return true;
    } catch (error) {
      this.#options.log.warn({ problem: formatErrorLine(error) }, failureMessage);
      return false;
    }
  }

  /**
   * Keeps one timer, for the earliest due request. At the concurrency limit, the next send to finish calls this again.
   */
  #schedule(): void {
    if (this.#isStopped || this.#inFlight.size >= MAX_CONCURRENT_SENDS) return;
    const nextAt = this.#queue.nextDueAt();
    if (nextAt === undefined || nextAt >= this.#timerAt) return;
    clearTimeout(this.#timer);
    this.#timerAt = nextAt;
    this.#timer = setTimeout(() => this.#sendDue(), Math.max(0, nextAt - performance.now()));
  }

  #sendDue(): void {
    this.#timerAt = Number.POSITIVE_INFINITY;
    for (const request of this.#queue.take(performance.now(), MAX_CONCURRENT_SENDS - this.#inFlight.size)) {
      if (this.#options.admit?.(request) === false) continue;
      const sending = this.#send(request).finally(() => {
        this.#inFlight.delete(sending);
        this.#schedule();
      });
      this.#inFlight.add(sending);
    }
    this.#schedule();
  }

  async #send(request: ReconcileRequest): Promise<void> {
    const { send, log, onSendResult } = this.#options;
    try {
      await send(request);
      this.#queue.markSent(request);
      onSendResult(request.reason, 'rung');
    } catch (error) {
      this.#queue.markFailed(request, performance.now());
      onSendResult(request.reason, 'failed');
      // `bell` is the released name of the log field for the queue key.
      log.warn(
        { bell: request.key, reason: request.reason, problem: formatErrorLine(error) },
        'failed to send a reconcile request; retrying',
      );
    }
  }
}
