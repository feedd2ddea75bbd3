/**
 * The two scans that find what the stores cannot reveal, by listing workflows. Each sends one query for all controllers,
 * so a further kind adds no calls to Temporal.
 */

import type { Client } from '@temporalio/client';
import { failedWithResult } from '../../core/util/run-result.ts';
import type { Controller, Scan } from './controller.ts';

interface Workflows {
  workflow: Pick<Client['workflow'], 'list'>;
}

export interface Run {
  type: string;
  runId: string;
  workflowId: string;
  memo?: Record<string, unknown>;
}

/** Shorter than the resync, because an object without a workflow is unmanaged until it is found. */
const UNMATCHED_RETRY_MS = 30_000;
/** Each scan is a single list query, and its result is nearly always empty. */
export const SCAN_INTERVAL_MS = 15_000;
/** Allows for visibility lag and clock skew. Older runs are covered by an earlier scan or by the resync. */
const LOOK_BACK_MS = 120_000;
export const RUNNING = "ExecutionStatus = 'Running'";
const ENDED = "ExecutionStatus IN ('Terminated', 'Failed', 'TimedOut', 'Canceled')";

/**
 * Finds workflows without an object and objects without a workflow. A workflow that missed the deletion would wait
 * forever. An object whose workflow was terminated, or lost with Temporal's database, would stay unmanaged. A lagging
 * store or workflow list is harmless: a workflow confirms a deletion with the API server, and a workflow that does exist
 * only gets an extra signal.
 */
export function createUnmatchedScan(temporal: Workflows, controllers: readonly Controller[]): Scan {
  const matchedTypesOf = ({ workflow: { type, childType }, expectsChildren }: Controller): string[] => [
    (expectsChildren && childType) || type,
  ];
  return {
    retryMs: UNMATCHED_RETRY_MS,
    failureMessage: 'failed to match workflows with objects',
    async find() {
      const runs = await listRuns(temporal, controllers.flatMap(matchedTypesOf), RUNNING);
      return controllers.flatMap((controller) => {
        const running = toKeys(runs, controller, matchedTypesOf(controller));
        // Read the stores after the list, so that they include the object of a workflow that just started.
        const expected = new Set(controller.expectedIds(running));
        return [...running, ...expected].filter((key) => running.has(key) !== expected.has(key));
      });
    },
  };
}

/**
 * Finds runs that were terminated, were canceled, timed out or failed without a result, each once. Their objects would
 * otherwise be unmanaged until the next resync. Only recently closed runs are queried, so the cost does not depend on the
 * number of objects. If a new run has already started, the extra request is harmless.
 */
export function createTerminatedScan(
  temporal: Workflows,
  controllers: readonly Controller[],
  nowMs: () => number,
): Scan {
  let reported = new Set<string>();
  return {
    everyMs: SCAN_INTERVAL_MS,
    failureMessage: 'failed to scan for terminated workflows',
    async find() {
      const since = new Date(nowMs() - LOOK_BACK_MS).toISOString();
      const runs = await listRuns(temporal, controllers.flatMap(typesOf), `${ENDED} AND CloseTime > '${since}'`);
      const unreported = runs.filter(({ runId, memo }) => !reported.has(runId) && !failedWithResult(memo));
      reported = new Set(runs.map(({ runId }) => runId));
      return controllers.flatMap((controller) => [...toKeys(unreported, controller, typesOf(controller))]);
    },
  };
}

export const typesOf = ({ workflow: { type, childType } }: Controller): string[] =>
  childType ? [type, childType] : [type];

export const queryOf = (types: readonly string[], filter: string): string =>
  `WorkflowType IN (${[...new Set(types)].map((type) => `'${type}'`).join(', ')}) AND ${filter}`;

export async function listRuns({ workflow }: Workflows, types: readonly string[], filter: string): Promise<Run[]> {
  const query = queryOf(types, filter);
  const runs: Run[] = [];
  for await (const { type, runId, workflowId, memo } of workflow.list({ query }))
    runs.push({ type, runId, workflowId, memo });
  return runs;
}

/** The queue keys of a controller's runs that have one of `types`. A child counts for its parent. */
function toKeys(runs: Run[], { workflow: { ids, childType } }: Controller, types: string[]): Set<string> {
  const keys = runs
    .filter(({ type }) => types.includes(type))
    .map(({ type, workflowId }) =>
      type === childType ? workflowId.slice(0, workflowId.lastIndexOf('/')) : workflowId,
    );
  return new Set(keys.filter((key) => ids.has(key)));
}
