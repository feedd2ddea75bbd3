/** Reads a Prometheus endpoint of a local process. */
import { readMetrics } from '../devstack/metrics.ts';
import { metricsAddressOf, type Operator } from '../devstack/operator.ts';

export interface Sample {
  name: string;
  labels: Record<string, string>;
  value: number;
}

export async function scrape(address: string): Promise<Sample[]> {
  const response = await fetch(`http://${address}/metrics`);
  if (!response.ok) throw new Error(`http://${address}/metrics answered with status ${response.status}`);
  return parseSamples(await response.text());
}

export async function scrapeController({
  stack,
  controller,
}: Pick<Operator, 'stack' | 'controller'>): Promise<Sample[]> {
  return parseSamples(await readMetrics(stack, metricsAddressOf(controller)));
}

/** Label values keep their escapes. */
export const parseSamples = (text: string): Sample[] =>
  [...text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)].map(([, name = '', labels = '', value]) => ({
    name,
    labels: Object.fromEntries([...labels.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)].map(([, key, each]) => [key, each])),
    value: Number(value),
  }));
