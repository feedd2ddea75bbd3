/**
 * A duration histogram with `_max` and `_min` gauges, as the BCS operators export them. Each series has an owner object
 * and is removed with it, which bounds cardinality. In the small mode all objects share a series, and it stays.
 */
import { Gauge, Histogram, type Registry } from 'prom-client';
import { defineMetric, type Labels, type MetricDefinition, type MetricsMode, selectLabels } from './mode.ts';

/** The same buckets as in the BCS operators. */
const BUCKETS = [0.001, 0.01, 0.1, 0.5, 1, 2, 5, 10, 30, 60, 120];

/** No object has this key. */
const SHARED_OWNER = '';

interface Series {
  labels: Labels;
  min: number;
  max: number;
}

export class DurationSeries {
  readonly #mode: MetricsMode;
  readonly #histogram: Histogram;
  readonly #max: Gauge;
  readonly #min: Gauge;
  /** Keyed by owner, then by serialized labels. */
  readonly #owned = new Map<string, Map<string, Series>>();

  constructor(registry: Registry, mode: MetricsMode, definition: MetricDefinition) {
    const { name, help, labelNames } = defineMetric(mode, definition);
    this.#mode = mode;
    const registers = [registry];
    this.#histogram = new Histogram({ name, help, labelNames, registers, buckets: BUCKETS });
    const gauge = (suffix: string, extreme: string) =>
      new Gauge({
        name: `${name}_${suffix}`,
        help: `${help} This gauge holds the ${extreme} duration since the process started.`,
        labelNames,
        registers,
      });
    this.#max = gauge('max', 'longest');
    this.#min = gauge('min', 'shortest');
  }

  observe(object: string, allLabels: Labels, seconds: number): void {
    const owner = this.#mode === 'full' ? object : SHARED_OWNER;
    const labels = selectLabels(this.#mode, allLabels);
    const series = this.#owned.get(owner) ?? new Map<string, Series>();
    this.#owned.set(owner, series);
    const key = JSON.stringify(labels);
    const { max = seconds, min = seconds } = series.get(key) ?? {};
    const next = { labels, max: Math.max(max, seconds), min: Math.min(min, seconds) };
    series.set(key, next);
    this.#histogram.observe(labels, seconds);
    this.#max.set(labels, next.max);
    this.#min.set(labels, next.min);
  }

  forget(owner: string): void {
    for (const { labels } of this.#owned.get(owner)?.values() ?? []) this.#remove(labels);
    this.#owned.delete(owner);
  }

  /** Removes the matching series of all owners. */
  forgetMatching(matches: (labels: Labels) => boolean): void {
    for (const owned of this.#owned.values()) {
      for (const [key, { labels }] of owned) {
        if (!matches(labels)) continue;
        this.#remove(labels);
        owned.delete(key);
      }
    }
  }

  #remove(labels: Labels): void {
    for (const metric of [this.#histogram, this.#max, this.#min]) metric.remove(labels);
  }
}
