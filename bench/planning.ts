/** Counts the plans, waves and heartbeats of Holdfast's game workloads. */
import type { Operator } from '../devstack/operator.ts';
import { type Sample, scrape } from './prometheus-text.ts';
import { sum } from './statistics.ts';

export interface Planning {
  plans: number;
  waves: number;
  /** Checkpoints, and the heartbeats of an activity that waits. */
  heartbeats: number;
}

const total = (samples: Sample[]): number => sum(samples.map(({ value }) => value));

const isHeartbeat = ({ name, labels }: Sample): boolean =>
  name === 'service_requests' &&
  labels.service_name === 'frontend' &&
  labels.operation === 'RecordActivityTaskHeartbeat';

/** The totals since the controller started. Undefined if it is not running. */
export async function readPlanning({ controller, stack }: Operator): Promise<Planning | undefined> {
  if (!controller.isRunning) return undefined;
  const { args } = controller.spec;
  const own = await scrape(args[args.indexOf('--listen') + 1]!);
  const temporal = await scrape(`127.0.0.1:${stack.ports.temporalMetrics}`);
  return {
    plans: total(own.filter(({ name }) => name === 'holdfast_plan_duration_seconds_count')),
    waves: controller.tail(Number.POSITIVE_INFINITY).split('"moves finished"').length - 1,
    heartbeats: total(temporal.filter(isHeartbeat)),
  };
}

export const planningBetween = (before: Planning, after: Planning): Planning => ({
  plans: after.plans - before.plans,
  waves: after.waves - before.waves,
  heartbeats: after.heartbeats - before.heartbeats,
});
