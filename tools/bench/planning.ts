/** Counts the plans, waves and heartbeats of Holdfast's game workloads. */
import type { Operator } from '../devstack/operator.ts';
import { countHeartbeats, toCalls } from './capacity/usage.ts';
import { scrape, scrapeController } from './prometheus-text.ts';

export interface Planning {
  plans: number;
  waves: number;
  /** Checkpoints, and the heartbeats of an activity that waits. */
  heartbeats: number;
}

/** The totals since the controller started. Undefined if it is not running. */
export async function readPlanning({ controller, stack }: Operator): Promise<Planning | undefined> {
  if (!controller.isRunning) return undefined;
  const own = await scrapeController({ stack, controller });
  const temporal = await scrape(`127.0.0.1:${stack.ports.temporalMetrics}`);
  return {
    plans: own.find(({ name }) => name === 'holdfast_plan_duration_seconds_count')?.value ?? 0,
    waves: controller.tail(Number.POSITIVE_INFINITY).split('"moves finished"').length - 1,
    heartbeats: countHeartbeats(toCalls(temporal)),
  };
}

export const planningBetween = (before: Planning, after: Planning): Planning => ({
  plans: after.plans - before.plans,
  waves: after.waves - before.waves,
  heartbeats: after.heartbeats - before.heartbeats,
});
