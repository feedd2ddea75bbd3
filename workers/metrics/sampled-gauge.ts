import { Gauge, type Registry } from 'prom-client';

export type Sample = [labels: Record<string, string>, value: number];

/** Returns a function that registers a gauge whose series are read at scrape time. Samples with the same labels are summed. */
export const sampledGauges =
  (registry: Registry) =>
  (name: string, help: string, labelNames: string[], read: () => Sample[]): Gauge =>
    new Gauge({
      name,
      help,
      labelNames,
      registers: [registry],
      collect() {
        this.reset();
        for (const [labels, value] of read()) this.inc(labels, value);
      },
    });
