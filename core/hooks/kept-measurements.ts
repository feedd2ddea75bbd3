/** How many recent measurements a HookRun's status keeps for each metric. The counters cover all measurements. */
import type { HookRun } from '../../crds/hook-run.ts';
import { HOOK_RUN_TYPE_LABEL } from '../well-known-keys.ts';
import type { HookRunType } from './new-hook-run.ts';

/** Low, because a workload can have a lifecycle HookRun for each of its pods. */
export const DEFAULT_KEPT_MEASUREMENTS = 10;

/** A rollout or a Release has few runs, and the dashboard plots them. Background hooks have the type `canary-step`. */
const PLOTTED_TYPES: readonly HookRunType[] = ['canary-step', 'release-stage'];
const MAX_PLOTTED_PER_METRIC = 60;
const MAX_PLOTTED_PER_RUN = 240;

export function keptMeasurementsOf({ metadata, spec }: HookRun): number {
  if (!PLOTTED_TYPES.some((type) => type === metadata.labels?.[HOOK_RUN_TYPE_LABEL])) return DEFAULT_KEPT_MEASUREMENTS;
  return Math.min(MAX_PLOTTED_PER_METRIC, Math.floor(MAX_PLOTTED_PER_RUN / spec.metrics.length));
}
