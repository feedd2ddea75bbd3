/**
 * Runs one controller on the leader. Its event handlers and scans fill a work queue, and the dispatcher sends the
 * reconcile requests that are due.
 */
import type { Client } from '@temporalio/client';
import type { Logger } from '../../activities/ports.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import type { Metrics } from '../metrics/registry.ts';
import { formatTemporalError } from '../temporal/format-error.ts';
import type { Controller, Scan } from './controller.ts';
import { sendRequest } from './reconcile-sender.ts';
import { type ReconcileRequest, WorkQueue } from './work-queue.ts';
import { createTerminatedScan, createUnmatchedScan } from './workflow-scans.ts';

const RESYNC_MS = 300_000;
const JITTER = 0.2;

export interface DispatcherPorts {
  temporal: Pick<Client, 'workflow'>;
  log: Logger;
  metrics: Pick<Metrics, 'recordReconcileRequest'>;
  nowMs: () => number;
}

const MAX_CONCURRENT_SENDS = 20;

export class Dispatcher {
  readonly #controller: Controller;
  readonly #ports: DispatcherPorts;
  readonly #queue: WorkQueue;
  readonly #stops: Unsubscribe[];
  #inFlight = 0;
  #timer: NodeJS.Timeout | undefined;
  #timerAt = Number.POSITIVE_INFINITY;
  #isStopped = false;

  constructor(controller: Controller, ports: DispatcherPorts) {
    const { temporal, log, nowMs } = ports;
    this.#controller = controller;
    this.#ports = ports;
    this.#queue = new WorkQueue(controller.requestIntervalMs, () => this.#schedule());
    const scans = [
      ...(controller.scans ?? []),
      createUnmatchedScan(temporal, controller),
      createTerminatedScan(temporal, controller, nowMs),
    ];
    this.#stops = [
      ...controller.watch(this.#queue),
      startScans(scans, (key) => this.#queue.enqueue(key, 'resync', 'object'), log),
    ];
  }

  /** Does not wait for requests in flight: they are harmless, and hang while Temporal does. */
  stop(): void {
    this.#isStopped = true;
    for (const stop of this.#stops) stop();
    clearTimeout(this.#timer);
  }

  /**
   * Keeps one timer, for the earliest due request. At the concurrency limit, the next send to finish calls this again.
   */
  #schedule(): void {
    if (this.#isStopped || this.#inFlight >= MAX_CONCURRENT_SENDS) return;
    const nextAt = this.#queue.nextDueAt();
    if (nextAt === undefined || nextAt >= this.#timerAt) return;
    clearTimeout(this.#timer);
    this.#timerAt = nextAt;
    this.#timer = setTimeout(() => this.#sendDue(), Math.max(0, nextAt - performance.now()));
  }

  #sendDue(): void {
    this.#timerAt = Number.POSITIVE_INFINITY;
    for (const request of this.#queue.take(performance.now(), MAX_CONCURRENT_SENDS - this.#inFlight)) {
      // An owner reference can hold any name. Such a request would fail on every retry.
      if (!this.#controller.workflow.ids.has(request.key) || this.#controller.admit?.(request) === false) continue;
      this.#inFlight += 1;
      void this.#send(request).finally(() => {
        this.#inFlight -= 1;
        this.#schedule();
      });
    }
    this.#schedule();
  }

  async #send(request: ReconcileRequest): Promise<void> {
    const { temporal, log, metrics } = this.#ports;
    try {
      await sendRequest(temporal, this.#controller, request);
      this.#queue.markSent(request);
      metrics.recordReconcileRequest(request.reason, 'rung');
    } catch (error) {
      this.#queue.markFailed(request, performance.now());
      metrics.recordReconcileRequest(request.reason, 'failed');
      // `bell` is the released name of the log field for the queue key.
      log.warn(
        { bell: request.key, reason: request.reason, problem: formatTemporalError(error) },
        'failed to send a reconcile request; retrying',
      );
    }
  }
}

/**
 * Runs scans on their schedules. Starts with a resync, to catch up on changes made while there was no leader
 * (docs/adr/0007).
 */
function startScans(scans: Scan[], onFound: (key: string) => void, log: Logger): Unsubscribe {
  const timers = new Map<Scan | 'resync', NodeJS.Timeout>();
  let isStopped = false;
  // The pause starts when a run ends, so that runs do not overlap when Temporal is slow.
  const runAfter = (scan: Scan, afterMs: number | undefined): void => {
    if (isStopped || afterMs === undefined) return;
    clearTimeout(timers.get(scan));
    const timer = setTimeout(() => void run(scan), afterMs);
    timers.set(scan, timer);
  };
  const run = async (scan: Scan): Promise<void> => {
    clearTimeout(timers.get(scan));
    try {
      for (const key of await scan.find()) onFound(key);
      runAfter(scan, scan.everyMs);
    } catch (error) {
      log.warn({ problem: formatTemporalError(error) }, scan.failureMessage ?? 'failed to scan for stale objects');
      runAfter(scan, scan.everyMs ?? scan.retryMs);
    }
  };
  const resync = (): void => {
    timers.set('resync', setTimeout(resync, RESYNC_MS * (1 + JITTER * (Math.random() - 0.5))));
    for (const scan of scans) if (scan.everyMs === undefined) void run(scan);
  };
  resync();
  for (const scan of scans) runAfter(scan, scan.everyMs);
  return () => {
    isStopped = true;
    for (const timer of timers.values()) clearTimeout(timer);
  };
}
