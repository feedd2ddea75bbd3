import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { exposeVmMetrics } from '../compute-node/metrics.ts';
import { exposePlayers } from './players.ts';
import { createMetrics, exposeTemporal } from './registry.ts';

const PAGE = readFileSync(new URL('../../docs/reference/metrics.md', import.meta.url), 'utf8');

/** The page lists both workload kinds together, and describes the `_max` and `_min` gauges once for all durations. */
const toDocumentedName = (name: string): string => {
  const shared = name.replace(/_duration_seconds_(max|min)$/, '_duration_seconds');
  const ofKind = shared.replace(/^bkbcs_(gamedeployment|gamestatefulset)_/, 'bkbcs_<kind>_');
  return PAGE.includes(`\`${ofKind}\``) ? ofKind : shared;
};

test('the metrics reference lists every metric and label', async () => {
  const metrics = createMetrics('full');
  metrics.watchStores(new PodActivityFixture().cluster.stores);
  exposeTemporal(metrics.registry, () => true);
  exposePlayers(metrics, () => []);
  exposeVmMetrics(metrics.registry, 'full', {} as never);
  const exported = metrics.registry.getMetricsAsArray().filter(({ name }) => /^(bkbcs|holdfast)_/.test(name));
  expect(exported.length).toBeGreaterThan(30);
  expect(exported.map(({ name }) => name).filter((name) => !PAGE.includes(`\`${toDocumentedName(name)}\``))).toEqual(
    [],
  );
  const labels = exported.flatMap((metric) => (metric as unknown as { labelNames: string[] }).labelNames);
  expect([...new Set(labels)].filter((label) => !PAGE.includes(`\`${label}\``))).toEqual([]);
});
