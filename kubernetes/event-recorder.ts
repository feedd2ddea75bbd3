/**
 * Records Kubernetes events on a best-effort basis. Recording never throws or blocks, and the queue is bounded. Events
 * that cannot be written are dropped.
 */
import { randomBytes } from 'node:crypto';
import { Backoff } from './backoff.ts';
import type { KubernetesClient } from './client.ts';
import { pause } from './deadline.ts';
import { isApiError, isOutcomeUnknown } from './errors.ts';
import {
  buildEventObject,
  type EventNote,
  type EventReporter,
  eventSuffix,
  eventTimes,
  referenceTo,
} from './event-format.ts';
import { EventSeries, type Series, type SeriesClock } from './event-series.ts';
import { events } from './resource-types.ts';

interface EventRecorderOptions extends EventReporter {
  client: Pick<KubernetesClient, 'create' | 'patch'>;
  /** Maximum number of distinct events queued or cached. Defaults to 1,000. */
  capacity?: number;
  clock?: SeriesClock;
  /** Called when an event could not be written. */
  onWriteError?: (error: unknown) => void;
}

export interface EventRecorder {
  /** Returns immediately. An identical event within 10 minutes increments the series count. */
  record(note: EventNote): void;
  /** Number of events dropped because the queue was full. */
  readonly dropped: number;
  /** Waits until all queued events are written or dropped. Returns false on timeout. */
  flush(timeoutMs?: number): Promise<boolean>;
}

const MAX_FAILURES = 4;
const SYSTEM_CLOCK: SeriesClock = { wall: () => new Date(), monotonic: () => performance.now() };

export function createEventRecorder(options: EventRecorderOptions): EventRecorder {
  return new QueueingRecorder(options);
}

/** Records an event about `object`, given in the form that the planners return. */
export function recordEvent(
  recorder: Pick<EventRecorder, 'record'>,
  object: Parameters<typeof referenceTo>[0],
  action: string,
  { type, reason, message, annotations }: Pick<EventNote, 'type' | 'reason' | 'annotations'> & { message: string },
): void {
  recorder.record({ regarding: referenceTo(object), type, reason, action, note: message, annotations });
}

export function recordWarning(
  recorder: Pick<EventRecorder, 'record'>,
  object: Parameters<typeof referenceTo>[0],
  action: string,
  cause: { reason: string; message: string },
): void {
  recordEvent(recorder, object, action, { ...cause, type: 'Warning' });
}

class QueueingRecorder implements EventRecorder {
  readonly #options: EventRecorderOptions;
  readonly #series: EventSeries;
  readonly #backoff = new Backoff({ firstMs: 500, maxMs: 10_000 });
  #isWriting = false;
  #sequence = 0;
  /** Interrupts the wait between writes. */
  #wake = new AbortController();
  #flushes = 0;
  #idleWaiters: (() => void)[] = [];

  constructor(options: EventRecorderOptions) {
    this.#options = options;
    this.#series = new EventSeries({
      capacity: options.capacity ?? 1_000,
      clock: options.clock ?? SYSTEM_CLOCK,
      newSuffix: (at) => eventSuffix(at, this.#sequence++, randomBytes(4).toString('hex')),
    });
  }

  get dropped(): number {
    return this.#series.dropped;
  }

  record(note: EventNote): void {
    this.#series.add(note);
    this.#wakeWriter();
  }

  async flush(timeoutMs = 5_000): Promise<boolean> {
    if (this.#series.unwritten === 0) return true;
    const timer = new AbortController();
    const idle = new Promise<boolean>((resolve) => this.#idleWaiters.push(() => resolve(true)));
    this.#flushes += 1;
    this.#wakeWriter();
    try {
      const timeout = pause(timeoutMs, timer.signal).then(() => false);
      return await Promise.race([idle, timeout]);
    } finally {
      this.#flushes -= 1;
      timer.abort();
    }
  }

  #wakeWriter(): void {
    this.#wake.abort();
    if (this.#isWriting) return;
    this.#isWriting = true;
    void this.#writeAll();
  }

  async #writeAll(): Promise<void> {
    for (;;) {
      this.#wake = new AbortController();
      const next = this.#series.next(this.#flushes > 0);
      if (next === undefined) break;
      if (typeof next === 'number') await pause(next, this.#wake.signal);
      else await this.#write(next);
    }
    this.#isWriting = false;
    for (const resolve of this.#idleWaiters.splice(0)) resolve();
  }

  async #write(series: Series): Promise<void> {
    const { count } = series;
    try {
      if (series.writtenCount === 0) await this.#create(series, count);
      else await this.#patchSeries(series, count);
      this.#backoff.reset();
    } catch (error) {
      this.#handleWriteError(series, error);
    }
  }

  async #create(series: Series, count: number): Promise<void> {
    try {
      await this.#options.client.create(events, this.#buildEvent(series, count));
    } catch (error) {
      // The name is random, so AlreadyExists means that an earlier attempt succeeded and its response was lost.
      if (!isApiError(error, 'alreadyExists')) throw error;
    }
    this.#series.markWritten(series, count);
  }

  async #patchSeries(series: Series, count: number): Promise<void> {
    const { name, namespace } = this.#buildEvent(series, count).metadata;
    const body = { ...eventTimes(count, series.lastAt) };
    try {
      await this.#options.client.patch(events, { name, namespace }, { kind: 'merge', body });
      this.#series.markWritten(series, count);
    } catch (error) {
      // The API server expires events after an hour.
      if (!isApiError(error, 'notFound')) throw error;
      this.#series.restart(series);
    }
  }

  #buildEvent({ note, suffix, firstAt: at, lastAt }: Series, count: number) {
    return buildEventObject(note, this.#options, suffix, { at, ...eventTimes(count, lastAt) });
  }

  #handleWriteError(series: Series, error: unknown): void {
    const isTransient = isOutcomeUnknown(error) || isApiError(error, 'network', 'timeout', 'tooManyRequests');
    if (isTransient && series.failures + 1 < MAX_FAILURES) {
      this.#series.retryIn(series, this.#backoff.next());
      return;
    }
    this.#series.abandon(series);
    try {
      this.#options.onWriteError?.(error);
    } catch {
      // A failing error handler must not stop the recorder.
    }
  }
}
