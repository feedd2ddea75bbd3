/** Says what each metric of a HookRun measured, and against which condition. The sentences become notes in a history. */
import type { HookRun, Measurement, MetricResult } from '../../crds/hook-run.ts';
import type { Metric } from '../../crds/metric.ts';
import { quote } from '../audit/text.ts';
import { utf8ByteLength } from '../util/status-message.ts';
import { truncateList } from '../util/truncate.ts';
import { startsWithMetric } from './condition-text.ts';
import { countMeasurements } from './metric-result.ts';
import { isFailurePhase } from './phases.ts';
import { recordedStatus } from './recorded-status.ts';

const MAX_METRICS = 5;
const MAX_CONDITION_LENGTH = 80;
const MAX_MESSAGE_LENGTH = 160;
/** With a metric's name, a part of this size fits one note. */
const QUERY_PART_BYTES = 220;

/** One sentence for each of the first metrics, beginning with those that failed. Their queries follow. */
export function describeMeasured(run: HookRun): string[] {
  const { metricResults = [] } = recordedStatus(run);
  const results = metricResults.toSorted((a, b) => Number(isFailurePhase(b.phase)) - Number(isFailurePhase(a.phase)));
  const sentences = results.slice(0, MAX_METRICS).flatMap((result) => {
    const metric = run.spec.metrics.find(({ name }) => name === result.name);
    return metric === undefined ? [] : describeMetric(metric, result);
  });
  const others = [...Map.groupBy(results.slice(MAX_METRICS), ({ phase }) => phase)];
  const counts = others.map(([phase, { length }]) => `${length} ${phase}`);
  const rest = others.length === 0 ? [] : [`other metrics: ${counts.join(', ')}`];
  return [...sentences, ...rest, ...results.slice(0, MAX_METRICS).flatMap(describeQuery)];
}

function describeQuery({ name, query = '' }: MetricResult): string[] {
  const length = Math.ceil((QUERY_PART_BYTES * query.length) / utf8ByteLength(JSON.stringify(query))) || 1;
  const parts = query.match(new RegExp(`.{1,${length}}(?: |$)|.{${length}}`, 'gu')) ?? [];
  return parts.map(
    (part, index) =>
      `metric ${quote(name, 63)} ${index === 0 ? 'query' : 'query, continued'}: ${quote(part, Infinity)}`,
  );
}

function describeMetric(metric: Metric, result: MetricResult): string {
  const last = result.measurements?.at(-1);
  const unfinished = countMeasurements(result) > 0 ? 'its last measurement did not finish' : 'no measurement finished';
  const what = last?.finishedAt === undefined ? unfinished : describeMeasurement(metric, last);
  const { job, kubernetes } = metric.provider;
  // These two providers decide by themselves.
  const conditions = job || kubernetes ? '' : `, against ${describeConditions(metric)}`;
  return `metric ${quote(metric.name, 63)} ${result.phase}: ${what}${conditions}${describeCounts(result)}`;
}

function describeMeasurement({ name, provider }: Metric, { phase, value, message = '' }: Measurement): string {
  const detail = quote(message, MAX_MESSAGE_LENGTH);
  const { job, exec, kubernetes } = provider;
  if (phase === 'Error') return value === undefined ? `error ${detail}` : `measured ${quote(value)}, error ${detail}`;
  if (job) return phase === 'Successful' ? 'its Job completed' : `its Job failed: ${detail}`;
  if (kubernetes) {
    if (phase !== 'Successful') return detail;
    const paths = truncateList(kubernetes.fields, 2, ({ path }) => quote(path, MAX_CONDITION_LENGTH));
    return kubernetes.function === 'get' ? `found the expected value at ${paths}` : `patched ${paths}`;
  }
  const measured = value === undefined ? 'a value that is not recorded' : value === '' ? 'nothing' : quote(value);
  if (!exec) return `measured ${measured}`;
  // Conditions are evaluated only after exit code 0. Any other code is in the provider's own message.
  return phase === 'Failed' && !startsWithMetric(name, message) ? detail : `exit code 0, printed ${measured}`;
}

function describeConditions(metric: Metric): string {
  const conditions = (['successCondition', 'failureCondition'] as const).flatMap((field) =>
    metric[field] ? `${field} ${quote(metric[field], MAX_CONDITION_LENGTH)}` : [],
  );
  return conditions.join(' and ') || 'no condition';
}

function describeCounts(result: MetricResult): string {
  const total = countMeasurements(result);
  if (total <= 1) return '';
  const { failed = 0, inconclusive = 0, error = 0 } = result;
  const counts = [
    [failed, 'failed'],
    [inconclusive, 'inconclusive'],
    [error, 'in error'],
  ] as const;
  const parts = counts
    .filter(([count]) => count > 0)
    .map(([count, what], index) => (index === 0 ? `${count} of ${total} measurements ${what}` : `${count} ${what}`));
  return ` (${parts.join(', ') || `all ${total} measurements succeeded`})`;
}
