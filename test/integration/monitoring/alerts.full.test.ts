/** The alert rules under `promtool test rules`, whose simulated clock saves waiting for each `for`. */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Registry } from 'prom-client';
import { aroundAll, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { createAllocatorMetrics } from '../../../apps/allocator/metrics.ts';
import { factsOf, READY_REASONS, type ReadyReason } from '../../../core/reasons.ts';
import { ObjectStore } from '../../../kubernetes/store.ts';
import { fetchProgram, type Program, prerequisiteOf } from '../../../tools/devstack/fetch.ts';
import { run } from '../../../tools/devstack/run.ts';
import { withScratch } from '../../../tools/devstack/scratch.ts';
import { exposeVmMetrics } from '../../../workers/compute-node/metrics.ts';
import { exposeClosedPaths } from '../../../workers/metrics/paths.ts';
import {
  createMetrics,
  exposeOutageMode,
  exposeTemporal,
  exposeTemporalDatabase,
} from '../../../workers/metrics/registry.ts';
import { exposeReleaseMetrics } from '../../../workers/release/metrics.ts';
import { exposeTrialVolume } from '../../../workers/temporal/built-in/trial-volume.ts';
import { ROOT } from '../../support/commands.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { ALERT_CASES, type AlertCase, type Labels, needsAttention, needsNobody } from './alert-cases.ts';

const RULES_PATH = join(ROOT, 'deploy/chart/alerts.yaml');
const { groups } = parse(readFileSync(RULES_PATH, 'utf8')) as {
  groups: { rules: { alert: string; labels: Labels; annotations: Labels }[] }[];
};
const RULES = groups.flatMap(({ rules }) => rules);

/** Each failure of the conditions reference must alert. The progress deadline has an alert of its own. */
const FAILURES = readFileSync(join(ROOT, 'docs/reference/conditions.md'), 'utf8')
  .split('### Failures')[1]!
  .split('\n## ')[0]!
  .match(/(?<=^\| `)\w+/gm)!
  .filter((reason) => reason !== 'ProgressDeadlineExceeded') as ReadyReason[];
const WAITS = (Object.keys(READY_REASONS) as ReadyReason[]).filter(
  (reason) => !FAILURES.includes(reason) && (factsOf(reason).needs !== 'repair' || factsOf(reason).isRoutine),
);
const CASES = [...ALERT_CASES, ...FAILURES.map(needsAttention), ...WAITS.map(needsNobody)];

/** conda-forge's Prometheus lacks it. */
const PROMTOOL: Program = { name: 'promtool', source: { kind: 'debian', package: 'prometheus' } };

const toSelector = (labels: Labels) =>
  `{${Object.entries(labels)
    .map(([name, value]) => `${name}="${value}"`)
    .join(',')}}`;

/** Two replicas, with the labels of the chart's ServiceMonitor. */
const toInput = ({ series }: Pick<AlertCase, 'series'>) =>
  series.flatMap(({ metric, labels, values }) =>
    [0, 1].map((replica) => ({
      series: metric + toSelector({ namespace: 'holdfast-system', pod: `holdfast-${replica}`, ...labels }),
      values: typeof values === 'string' ? values : values[replica],
    })),
  );

function toExpectations({ alert, fires }: AlertCase) {
  const firing = toSelector({ alertname: alert, alertstate: 'firing' });
  const silentUntil = (minute: number) => ({ expr: `count_over_time(ALERTS${firing}[1d])`, eval_time: `${minute}m` });
  if (fires === undefined) return { promql_expr_test: [silentUntil(60)] };
  const { labels, annotations } = RULES.find((rule) => rule.alert === alert)!;
  // A label that the alert lacks becomes "undefined" here, but an empty text in Prometheus.
  const expand = (text: string) =>
    text.replace(/{{ \$labels\.(\w+) }}/g, (_, name: string) => `${fires.labels[name]}`).replace('{{ $value }}', '1');
  const expected = {
    exp_labels: { ...labels, ...fires.labels },
    exp_annotations: Object.fromEntries(Object.entries(annotations).map(([key, text]) => [key, expand(text)])),
  };
  return {
    promql_expr_test: [silentUntil(fires.minute - 1)],
    alert_rule_test: [{ alertname: alert, eval_time: `${fires.minute}m`, exp_alerts: [expected] }],
  };
}

const verbOf = ({ fires }: AlertCase) => (fires ? 'fires' : 'is silent');

describeWith([prerequisiteOf(PROMTOOL)], 'promtool', () => {
  let folder: string;
  let promtool: string;
  aroundAll((runSuite) =>
    withScratch(async (scratch) => {
      folder = scratch;
      promtool = await fetchProgram(PROMTOOL, scratch);
      await runSuite();
    }),
  );

  test.each(CASES.map((each) => [each.alert, verbOf(each), each.when, each] as const))(
    '%s %s: %s',
    async (_alert, _verb, _when, each) => {
      const path = join(mkdtempSync(join(folder, 'case-')), 'test.yaml');
      const tests = [{ interval: '1m', input_series: toInput(each), ...toExpectations(each) }];
      writeFileSync(path, stringify({ rule_files: [RULES_PATH], evaluation_interval: '1m', tests }));
      expect(await run(promtool, ['test', 'rules', path])).toContain('SUCCESS');
    },
  );

  test('the query of free room counts two replicas once', async () => {
    const [expr] = /^.*holdfast_fleet_values{.*$/m.exec(readFileSync(join(ROOT, 'docs/reference/metrics.md'), 'utf8'))!;
    const rooms = { namespace: 'games', name: 'match', type: 'counter', key: 'rooms' };
    const series = [
      { labels: { ...rooms, state: 'free', measure: 'available' }, values: '40 40' },
      { labels: { ...rooms, state: 'claimed', measure: 'available' }, values: '60 120' },
      { labels: { ...rooms, state: 'claimed', measure: 'capacity' }, values: '800 800' },
      { labels: { ...rooms, type: 'list', state: 'claimed', measure: 'available' }, values: '500 500' },
    ].map((each) => ({ metric: 'holdfast_fleet_values', ...each }));
    const expected = [100, 160].map((value, minute) => ({ expr, eval_time: `${minute}m`, exp_samples: [{ value }] }));
    const path = join(mkdtempSync(join(folder, 'case-')), 'test.yaml');
    const tests = [{ interval: '1m', input_series: toInput({ series }), promql_expr_test: expected }];
    writeFileSync(path, stringify({ tests }));
    expect(await run(promtool, ['test', 'rules', path])).toContain('SUCCESS');
  });
});

test('every rule has a case in which it fires, and one in which it is silent', () => {
  const wanted = RULES.flatMap(({ alert }) => [`${alert} fires`, `${alert} is silent`]);
  expect(new Set(CASES.map((each) => `${each.alert} ${verbOf(each)}`))).toEqual(new Set(wanted));
});

test('the series of the cases have exactly the labels of the exported metrics', () => {
  const metrics = createMetrics('full');
  const { registry } = metrics;
  const store = new ObjectStore<never>();
  const stores = new Proxy({}, { get: () => store }) as never;
  metrics.watchStores(stores);
  exposeTemporal(registry, () => true);
  exposeTemporalDatabase(registry, () => false);
  exposeTrialVolume(registry, () => undefined, Date.now);
  exposeOutageMode(registry, () => false);
  exposeClosedPaths(registry, () => []);
  exposeVmMetrics(registry, 'full', stores);
  exposeReleaseMetrics(registry, 'full', store);
  const all = Registry.merge([registry, createAllocatorMetrics([]).registry]);
  for (const { metric, labels } of CASES.flatMap(({ series }) => series))
    expect(all.getSingleMetric(metric), metric).toHaveProperty('labelNames', Object.keys(labels));
});
