/** What sets the HookRun of a background hook apart from that of a step. */
import type { HookRun } from '../../crds/hook-run.ts';
import type { HookTemplateSpec } from '../../crds/hook-template.ts';
import type { Metric } from '../../crds/metric.ts';
import { BACKGROUND_HOOK_LABEL } from '../well-known-keys.ts';
import type { HookProblem } from './field-errors.ts';
import { DEFAULT_ERROR_LIMIT, resolveMetricRules } from './metric-defaults.ts';

export const isBackgroundRun = ({ metadata }: Pick<HookRun, 'metadata'>): boolean =>
  metadata.labels?.[BACKGROUND_HOOK_LABEL] === 'true';

/** A metric that cannot fail would let a version pass on its first lucky measurement. */
export function findBackgroundProblems({ metrics, policy }: HookTemplateSpec): HookProblem[] {
  return metrics.flatMap((metric, index) => {
    const { mode, failureLimit, successes, consecutiveSuccesses } = resolveMetricRules(metric);
    if (mode !== 'poll') return [];
    if (!Number.isFinite(failureLimit)) {
      const message =
        'Must be at least 1 in a background hook, because this polling metric could otherwise never fail.';
      return [{ path: `spec.metrics[${index}].failureLimit`, message }];
    }
    const isEndless = !Number.isFinite(Math.min(successes, consecutiveSuccesses));
    if (policy !== 'Ordered' || !isEndless || index === metrics.length - 1) return [];
    const message = `Must be Parallel, because metric ${metric.name} polls without end and the next would never start.`;
    return [{ path: 'spec.policy', message }];
  });
}

/** A metric that tolerated errors without limit would let the rollout continue unmeasured. */
export const withErrorLimit = (metric: Metric): Metric => ({
  ...metric,
  consecutiveErrorLimit: metric.consecutiveErrorLimit ?? DEFAULT_ERROR_LIMIT,
});
