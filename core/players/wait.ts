/** The HookRun that waits for a server's players, and what any HookRun has found out about them. */

import { API_VERSION, HOOK_TEMPLATE } from '../../crds/api.ts';
import type { HookRun, MetricResult } from '../../crds/hook-run.ts';
import type { HookStep } from '../../crds/hook-step.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import type { Metric } from '../../crds/metric.ts';
import { findMetricResult } from '../hooks/find-result.ts';
import { isWaitRun, WAIT_NAME } from '../hooks/names.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { waitEndOf } from './deadline.ts';

export const WAIT_HOOK: HookStep = { templateName: WAIT_NAME };

export const WAIT_TEMPLATE: HookTemplate = {
  apiVersion: API_VERSION,
  kind: HOOK_TEMPLATE.kind,
  metadata: { name: WAIT_NAME },
  spec: {
    metrics: [
      {
        name: WAIT_NAME,
        interval: '5s',
        successfulLimit: 1,
        successCondition: 'result == 0',
        dialect: 'Holdfast',
        provider: { players: {} },
      },
    ],
  },
};

/** The value of the measurement that gives up on a server that does not answer. */
export const UNKNOWN_COUNT = 'unknown';

/** A metric without a condition only records the count. */
export const waitsForPlayers = ({ provider, successCondition, failureCondition }: Metric): boolean =>
  provider?.players !== undefined && Boolean(successCondition || failureCondition);

function findCount(run: HookRun | undefined): MetricResult | undefined {
  const metric = run?.spec.metrics.findLast(waitsForPlayers);
  return metric && findMetricResult(run?.status ?? {}, metric.name);
}

/** Undefined if none of the measurements that the run has kept got an answer. */
export function lastCountOf(run: HookRun | undefined): number | undefined {
  const value = findCount(run)?.measurements?.findLast((each) => each.value)?.value;
  return value === undefined || value === UNKNOWN_COUNT ? undefined : Number(value);
}

export const hasFoundPlayers = (run: HookRun | undefined): boolean => (findCount(run)?.failed ?? 0) > 0;

export const hasFoundEmpty = (run: HookRun | undefined): boolean => findCount(run)?.measurements?.at(-1)?.value === '0';

/** Whether a metric has stopped waiting for players: at `maxWaitSeconds`, or on terms of the user's own. */
export function hasGivenUp(run: HookRun | undefined): boolean {
  const count = findCount(run);
  if (count?.phase !== 'Successful' || hasFoundEmpty(run)) return false;
  // The wait ends without a value if `spec.players` is removed.
  return count.name !== WAIT_NAME || count.measurements?.at(-1)?.value !== undefined;
}

export const wasAbortedInWait = (run: HookRun | undefined): boolean =>
  run?.status?.phase === 'Terminated' && findCount(run)?.phase === 'Terminated';

/** Whether skipping this failed run cuts the players off: it is the wait, or its wait is over. */
export const skipEndsWait = (run: HookRun): boolean =>
  isWaitRun(run) || hasGivenUp(run) || wasAbortedInWait(run) || waitEndOf(run) !== undefined;

/** Whether people went on playing during the wait, so that a save from before it is out of date. */
export const wasOutlastedByPlayers = (run: HookRun | undefined): boolean =>
  (findMetricResult(run?.status ?? {}, WAIT_NAME)?.failed ?? 0) > 0;

/** When the wait last found a player, or 0. */
export function getFoundPlayersAtMs({ status = {} }: HookRun): number {
  const { measurements = [] } = findMetricResult(status, WAIT_NAME) ?? {};
  return parseTimestampMs(measurements.findLast(({ phase }) => phase === 'Failed')?.finishedAt) || 0;
}
