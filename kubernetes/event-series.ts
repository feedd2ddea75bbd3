/**
 * A bounded cache of recent events, like client-go's EventCorrelator. A repeated event increments the count of its
 * series instead of creating an object. Also tracks which series have unwritten changes.
 */
import { type EventNote, getEventKey } from './event-format.ts';

/** Identical events within this window form one series. */
const SERIES_WINDOW_MS = 10 * 60_000;
/** Minimum interval between writes of one series. */
const REWRITE_AFTER_MS = 5_000;

export interface Series {
  readonly note: EventNote;
  /** Part of the event's name. */
  readonly suffix: string;
  readonly firstAt: Date;
  lastAt: Date;
  count: number;
  /** The count stored in the API server. 0 if the event has not been created. */
  writtenCount: number;
  /** Monotonic milliseconds. */
  notBefore: number;
  failures: number;
}

export interface SeriesClock {
  wall(): Date;
  monotonic(): number;
}

export class EventSeries {
  readonly #capacity: number;
  readonly #clock: SeriesClock;
  readonly #newSuffix: (at: Date) => string;
  /** Ordered by last occurrence. */
  readonly #byKey = new Map<string, Series>();
  readonly #unwritten = new Set<Series>();
  #dropped = 0;

  constructor(options: { capacity: number; clock: SeriesClock; newSuffix: (at: Date) => string }) {
    this.#capacity = options.capacity;
    this.#clock = options.clock;
    this.#newSuffix = options.newSuffix;
  }

  /** Number of events dropped because the queue was full. */
  get dropped(): number {
    return this.#dropped;
  }

  get unwritten(): number {
    return this.#unwritten.size;
  }

  add(note: EventNote): void {
    const key = getEventKey(note);
    const at = this.#clock.wall();
    this.#evictExpired(at);
    const existing = this.#byKey.get(key);
    if (existing === undefined && this.#unwritten.size >= this.#capacity) {
      this.#dropped += 1;
      return;
    }
    const series = existing ?? this.#newSeries(note, at);
    series.count += 1;
    series.lastAt = at;
    this.#byKey.delete(key);
    this.#byKey.set(key, series);
    this.#unwritten.add(series);
    this.#evictOverCapacity();
  }

  /** Returns the first series that is due (any, if `isFlushing`), or the milliseconds until one is. */
  next(isFlushing: boolean): Series | number | undefined {
    const now = this.#clock.monotonic();
    let waitMs: number | undefined;
    for (const series of this.#unwritten) {
      if (isFlushing || series.notBefore <= now) return series;
      waitMs = Math.min(waitMs ?? Number.POSITIVE_INFINITY, series.notBefore - now);
    }
    return waitMs;
  }

  /** Records that the API server has stored `count` occurrences. */
  markWritten(series: Series, count: number): void {
    series.writtenCount = count;
    series.failures = 0;
    series.notBefore = this.#clock.monotonic() + REWRITE_AFTER_MS;
    if (series.count === count) this.#unwritten.delete(series);
  }

  /** Starts a new series for an event that no longer exists in the cluster. */
  restart(series: Series): void {
    this.abandon(series);
    this.add(series.note);
  }

  retryIn(series: Series, ms: number): void {
    series.failures += 1;
    series.notBefore = this.#clock.monotonic() + ms;
  }

  /** Drops the series without writing it. The next occurrence starts a new one. */
  abandon(series: Series): void {
    this.#unwritten.delete(series);
    this.#byKey.delete(getEventKey(series.note));
  }

  #newSeries(note: EventNote, at: Date): Series {
    return {
      note,
      suffix: this.#newSuffix(at),
      firstAt: at,
      lastAt: at,
      count: 0,
      writtenCount: 0,
      notBefore: 0,
      failures: 0,
    };
  }

  #evictExpired(now: Date): void {
    for (const [key, series] of this.#byKey) {
      if (now.getTime() - series.lastAt.getTime() < SERIES_WINDOW_MS) return;
      if (!this.#unwritten.has(series)) this.#byKey.delete(key);
    }
  }

  #evictOverCapacity(): void {
    for (const [key, series] of this.#byKey) {
      if (this.#byKey.size <= this.#capacity) return;
      if (!this.#unwritten.has(series)) this.#byKey.delete(key);
    }
  }
}
