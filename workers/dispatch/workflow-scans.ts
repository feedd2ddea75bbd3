/** The two scans that every controller gets. They find what the stores cannot reveal, by listing workflows. */
import type { Client } from '@temporalio/client';
import type { Controller, Scan } from './controller.ts';

interface Workflows {
  workflow: Pick<Client['workflow'], 'list'>;
}

/** Shorter than the resync, because an object without a workflow is unmanaged until it is found. */
const UNMATCHED_RETRY_MS = 30_000;
/** Each scan is a single list query, and its result is nearly always empty. */
const TERMINATED_SCAN_INTERVAL_MS = 15_000;
/** Allows for visibility lag and clock skew. Older runs are covered by an earlier scan or by the resync. */
const LOOK_BACK_MS = 120_000;
const ENDED = "ExecutionStatus IN ('Terminated', 'Failed', 'TimedOut', 'Canceled')";

/**
 * Finds workflows without an object and objects without a workflow. A workflow that missed the deletion would wait
 * forever. An object whose workflow was terminated, or lost with Temporal's database, would stay unmanaged. A lagging
 * store or workflow list is harmless: a workflow confirms a deletion with the API server, and a workflow that does exist
 * only gets an extra signal.
 */
export function createUnmatchedScan(temporal: Workflows, controller: Controller): Scan {
  const { type, childType } = controller.workflow;
  const query = `WorkflowType = '${controller.expectsChildren ? childType : type}' AND ExecutionStatus = 'Running'`;
  return {
    retryMs: UNMATCHED_RETRY_MS,
    failureMessage: 'failed to match workflows with objects',
    async find() {
      const running = new Set((await listRuns(temporal, controller, query)).values());
      // Read the stores after the list, so that they include the object of a workflow that just started.
      const expected = new Set(controller.expectedIds(running));
      return [...running, ...expected].filter((key) => running.has(key) !== expected.has(key));
    },
  };
}

/**
 * Finds runs that were terminated, were canceled, failed or timed out, each once. Their objects would otherwise be
 * unmanaged until the next resync. Only recently closed runs are queried, so the cost does not depend on the number of
 * objects. If a new run has already started, the extra request is harmless.
 */
export function createTerminatedScan(temporal: Workflows, controller: Controller, nowMs: () => number): Scan {
  const { type, childType } = controller.workflow;
  const types = childType === undefined ? `'${type}'` : `'${type}', '${childType}'`;
  let reported = new Map<string, string>();
  return {
    everyMs: TERMINATED_SCAN_INTERVAL_MS,
    failureMessage: 'failed to scan for terminated workflows',
    async find() {
      if (controller.isIdle?.()) return [];
      const since = new Date(nowMs() - LOOK_BACK_MS).toISOString();
      const query = `WorkflowType IN (${types}) AND ${ENDED} AND CloseTime > '${since}'`;
      const runs = await listRuns(temporal, controller, query);
      const keys = [...runs].filter(([runId]) => !reported.has(runId)).map(([, key]) => key);
      reported = runs;
      return [...new Set(keys)];
    },
  };
}

/** Maps run IDs to queue keys. A child counts for its parent, and the runs of other controllers are left out. */
async function listRuns(temporal: Workflows, { workflow }: Controller, query: string): Promise<Map<string, string>> {
  const { ids, childType } = workflow;
  const runs = new Map<string, string>();
  for await (const { runId, workflowId } of temporal.workflow.list({ query })) {
    const isChild = childType !== undefined && !ids.has(workflowId) && workflowId.endsWith(`/${childType}`);
    const key = isChild ? workflowId.slice(0, workflowId.lastIndexOf('/')) : workflowId;
    if (ids.has(key)) runs.set(runId, key);
  }
  return runs;
}
