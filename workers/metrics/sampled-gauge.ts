import { Gauge, type Registry } from 'prom-client';
import { defineMetric, type Labels, type MetricsMode, selectLabels } from './mode.ts';

export type Sample = [labels: Labels, value: number];

/**
 * Returns a function that registers a gauge whose series are read at scrape time. Samples with the same labels are
 * summed. Without `mode`, the gauge keeps its labels in both modes.
 */
export const sampledGauges =
  (registry: Registry, mode: MetricsMode = 'full') =>
  (name: string, help: string, labelNames: string[], read: () => Sample[]): Gauge =>
    new Gauge({
      ...defineMetric(mode, { name, help, labelNames }),
      registers: [registry],
      collect() {
        this.reset();
        for (const [labels, value] of read()) this.inc(selectLabels(mode, labels), value);
      },
    });
