/** Tells a hook that gets no answer from one whose answer is "not yet". */
import type { HookRun, Measurement, MetricResult } from '../../crds/hook-run.ts';
import type { Metric } from '../../crds/metric.ts';
import { findMetricResult } from './find-result.ts';
import { finishedMeasurements } from './metric-result.ts';
import { isTerminal } from './phases.ts';

/**
 * A refused connection, a timeout and an unexpected HTTP status are errors. A command's exit code is a failed measurement,
 * but it is the answer only if no condition expects one in the output.
 */
const isUnanswered = ({ phase, exitCode }: Measurement, metric: Metric | undefined): boolean =>
  phase === 'Error' || (exitCode !== undefined && Boolean(metric?.successCondition || metric?.failureCondition));

/** One miss among answers means little, and with a long interval it stays the latest result for a long time. */
function lacksAnswer(result: MetricResult, metric: Metric | undefined): boolean {
  const { phase, count = 0, consecutiveError = 0 } = result;
  if (phase === 'Successful') return false;
  if (phase === 'Error' || consecutiveError > (count === 0 ? 0 : 1)) return true;
  const latest = finishedMeasurements(result).slice(-2);
  return latest.some(({ exitCode }) => exitCode !== undefined) && latest.every((each) => isUnanswered(each, metric));
}

export const findUnansweredMetric = ({ spec, status }: HookRun): MetricResult | undefined =>
  status?.metricResults?.find((result) =>
    lacksAnswer(
      result,
      spec.metrics.find(({ name }) => name === result.name),
    ),
  );

/** Whether none of the run's metrics is getting anywhere. A Job beside a failing poll is. */
export function getsNoAnswers(run: HookRun): boolean {
  const { spec, status = {} } = run;
  if (status.phase === 'Error') return true;
  if (findUnansweredMetric(run) === undefined) return false;
  const isOverOrUnanswered = (metric: Metric): boolean => {
    const result = findMetricResult(status, metric.name);
    return result !== undefined && (isTerminal(result.phase) || lacksAnswer(result, metric));
  };
  return spec.policy === 'Ordered' || spec.metrics.every(isOverOrUnanswered);
}

export const hasReachedGame = (run: HookRun | undefined): boolean =>
  run?.status?.metricResults?.some(({ successful }) => successful) ?? false;

/** Undefined if the run gets answers. The text can have a pod's output, so it must not enter a workflow history. */
export function describeUnanswered(run: HookRun): string | undefined {
  const result = findUnansweredMetric(run);
  if (result === undefined) return undefined;
  const cause = result.measurements?.findLast(({ phase, exitCode }) => phase === 'Error' || exitCode)?.message;
  return `HookRun ${run.metadata.name} cannot measure ${result.name}${cause ? `: ${cause.replace(/\.$/, '')}` : ''}`;
}
