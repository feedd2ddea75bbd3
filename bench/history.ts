/** Counts Temporal history events across all runs of a workflow. */
import type { Operator } from '../devstack/operator.ts';
import { rolloutId, workloadId } from '../workflows/ids.ts';
import { type BenchWorkloadRef, NAMESPACE } from './workloads.ts';

export interface HistoryCost {
  events: number;
  workflowTasks: number;
  /** Excludes local activities. */
  activities: number;
  localActivities: number;
}

/** The marker that the Temporal SDK records for the result of a local activity. */
const LOCAL_ACTIVITY_MARKER = 'core_local_activity';

/** Returns the cumulative cost of the workload workflow and its rollout workflows. Use `costBetween` for an interval. */
export function readHistoryCost({ temporal }: Operator, { kind, name }: BenchWorkloadRef): Promise<HistoryCost> {
  const key = { kind, namespace: NAMESPACE, name };
  return readHistories(temporal, workloadId(key), rolloutId(key));
}

export const costBetween = (before: HistoryCost, after: HistoryCost): HistoryCost => ({
  events: after.events - before.events,
  workflowTasks: after.workflowTasks - before.workflowTasks,
  activities: after.activities - before.activities,
  localActivities: after.localActivities - before.localActivities,
});

export async function readHistories(temporal: Operator['temporal'], ...workflowIds: string[]): Promise<HistoryCost> {
  const cost: HistoryCost = { events: 0, workflowTasks: 0, activities: 0, localActivities: 0 };
  const query = workflowIds.map((id) => `WorkflowId = '${id}'`).join(' OR ');
  for await (const { workflowId, runId } of temporal.workflow.list({ query })) {
    const { events } = await temporal.workflow.getHandle(workflowId, runId).fetchHistory();
    for (const event of events ?? []) {
      cost.events++;
      if (event.workflowTaskScheduledEventAttributes) cost.workflowTasks++;
      if (event.activityTaskScheduledEventAttributes) cost.activities++;
      if (event.markerRecordedEventAttributes?.markerName === LOCAL_ACTIVITY_MARKER) cost.localActivities++;
    }
  }
  return cost;
}

/** Follows the chain of continue-as-new from the current run, because the list of runs can lag behind. */
export async function countChainEvents({ workflow }: Operator['temporal'], workflowId: string): Promise<number> {
  let count = 0;
  let runId: string | undefined;
  do {
    const events = (await workflow.getHandle(workflowId, runId).fetchHistory()).events ?? [];
    count += events.length;
    runId = events[0]?.workflowExecutionStartedEventAttributes?.continuedExecutionRunId || undefined;
  } while (runId !== undefined);
  return count;
}
