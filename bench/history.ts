/** Counts a workload's Temporal history events across all workflow runs. */
import type { Operator } from '../devstack/operator.ts';
import { rolloutId, workloadId } from '../workflows/ids.ts';
import type { BenchWorkloadRef } from './workloads.ts';

export interface HistoryCost {
  /** Events of the workload workflow. */
  events: number;
  /** Scheduled `observe` activities. */
  looks: number;
  /** Scheduled activities that write to pods. */
  moves: number;
  /** Events of the rollout workflows. */
  rolloutEvents: number;
}

const MOVE_ACTIVITIES = new Set(['createPods', 'deletePods', 'updatePodsInPlace', 'markPods', 'adoptPods']);

/** Returns cumulative counts. Use `costBetween` for an interval. */
export async function readHistoryCost({ temporal }: Operator, { kind, name }: BenchWorkloadRef): Promise<HistoryCost> {
  const key = { kind, namespace: 'default', name };
  const workload = await readHistories(temporal, workloadId(key));
  const rollout = await readHistories(temporal, rolloutId(key));
  return {
    events: workload.events,
    looks: workload.names.filter((each) => each === 'observe').length,
    moves: workload.names.filter((each) => MOVE_ACTIVITIES.has(each)).length,
    rolloutEvents: rollout.events,
  };
}

export function costBetween(before: HistoryCost, after: HistoryCost): HistoryCost {
  return {
    events: after.events - before.events,
    looks: after.looks - before.looks,
    moves: after.moves - before.moves,
    rolloutEvents: after.rolloutEvents - before.rolloutEvents,
  };
}

export function averageCost(costs: readonly HistoryCost[]): HistoryCost {
  const average = (field: keyof HistoryCost) => costs.reduce((sum, cost) => sum + cost[field], 0) / costs.length;
  return {
    events: average('events'),
    looks: average('looks'),
    moves: average('moves'),
    rolloutEvents: average('rolloutEvents'),
  };
}

export async function readHistories(
  temporal: Operator['temporal'],
  workflowId: string,
): Promise<{ events: number; names: string[] }> {
  let events = 0;
  const names: string[] = [];
  for await (const { runId } of temporal.workflow.list({ query: `WorkflowId = '${workflowId}'` })) {
    const history = await temporal.workflow.getHandle(workflowId, runId).fetchHistory();
    const all = history.events ?? [];
    events += all.length;
    const scheduled = all.map((event) => event.activityTaskScheduledEventAttributes?.activityType?.name);
    names.push(...scheduled.filter((name) => typeof name === 'string'));
  }
  return { events, names };
}
