/**
 * Finds workflows that were deleted while they ran. Temporal keeps no closed run of those, so the scan for terminated workflows
 * cannot see them. At rest, a scan only counts the running workflows, which Temporal Cloud does not bill.
 */
import type { Client } from '@temporalio/client';
import { ScanCounter } from '../repeated-scan.ts';
import { ignoreNotFound } from '../temporal/errors.ts';
import type { Controller, Scan } from './controller.ts';
import { listRuns, queryOf, RUNNING, type Run, SCAN_INTERVAL_MS, typesOf } from './workflow-scans.ts';

export interface DeletedScanPorts {
  temporal: { workflow: Pick<Client['workflow'], 'count' | 'list' | 'getHandle'> };
  nowMs(): number;
  /** For an object's own workflow. `startRollout` reports a rollout, whatever has led to its restart. */
  onHistoryLost(workflowId: string): void;
}

/** Time for a new object to get its workflow, and for a status to show that a rollout has ended. */
const SETTLE_MS = 1_000;
/** How long a closed run is kept at least, even on a full volume. One that was last seen longer ago may have closed and gone. */
export const MIN_KEPT_MS = 120_000;
const MAX_LIST_AGE_MS = 1_800_000;
/** A restarted workflow can be deleted again before any scan sees it. Some never start, as for a rejected template. */
const MAX_CHECKS = 3;

export function createDeletedScan(ports: DeletedScanPorts, controllers: readonly Controller[]): Scan {
  const { temporal, nowMs } = ports;
  const types = controllers.flatMap(typesOf);
  let listed = { runs: [] as Run[], atMs: Number.NEGATIVE_INFINITY };
  /** When those runs were last known to be open. */
  let seenAtMs = listed.atMs;
  /** For each workflow that should run and is not listed, how many scans in a row have looked for it. */
  const checks = new ScanCounter();
  const isDue = (id: string): boolean => checks.get(id) < MAX_CHECKS;
  const count = async (filter: string): Promise<number> =>
    (await temporal.workflow.count(queryOf(types, filter))).count;
  // Without the second count, a new run would hide a deleted one.
  const isListCurrent = async (): Promise<boolean> =>
    nowMs() - listed.atMs < MAX_LIST_AGE_MS &&
    !findMissing(controllers, listed.runs).some(isDue) &&
    (await count(RUNNING)) === listed.runs.length &&
    (await count(`${RUNNING} AND StartTime > '${new Date(listed.atMs).toISOString()}'`)) === 0;
  return {
    everyMs: SCAN_INTERVAL_MS,
    failureMessage: 'failed to scan for deleted workflows',
    async find() {
      const atMs = nowMs();
      if (await isListCurrent()) {
        seenAtMs = atMs;
        return [];
      }
      const before = atMs - seenAtMs < MIN_KEPT_MS ? listed.runs : [];
      const runs = await listRuns(temporal, types, RUNNING);
      const suspects = new Set(findMissing(controllers, runs).filter(isDue));
      if (suspects.size > 0) await new Promise((resolve) => setTimeout(resolve, SETTLE_MS));
      const missing = findMissing(controllers, runs);
      const runIds = new Set(runs.map(({ runId }) => runId));
      const ended = before.filter(({ runId }) => !runIds.has(runId));
      const deleted = new Set(await findAbsent(ports, ended));
      const unlisted = missing.filter((id) => suspects.has(id) && !deleted.has(id));
      const absent = await findAbsent(
        ports,
        unlisted.map((workflowId) => ({ workflowId })),
      );
      listed = { runs, atMs };
      seenAtMs = atMs;
      checks.record(missing);
      for (const id of deleted) if (keyOf(controllers, id) === id) ports.onHistoryLost(id);
      return [...new Set([...absent, ...deleted].flatMap((id) => keyOf(controllers, id) ?? []))];
    },
  };
}

/** The IDs of the workflows that should be running, and are not among `runs`. */
function findMissing(controllers: readonly Controller[], runs: Run[]): string[] {
  const running = new Set(runs.map(({ workflowId }) => workflowId));
  return controllers
    .flatMap((controller) => {
      const expected = controller.expectedIds(running);
      const toChildId = (id: string): string => `${id}/${controller.workflow.childType}`;
      if (controller.expectsChildren) return expected.map(toChildId);
      return [...expected, ...(controller.parentIds?.() ?? []).map(toChildId)];
    })
    .filter((id) => !running.has(id));
}

/** Returns the IDs of those that Temporal does not have, running or closed. Unlike a list, this read does not lag. */
async function findAbsent(
  { temporal }: DeletedScanPorts,
  runs: { workflowId: string; runId?: string }[],
): Promise<string[]> {
  const absent: string[] = [];
  for (const { workflowId, runId } of runs)
    if ((await ignoreNotFound(temporal.workflow.getHandle(workflowId, runId).describe())) === null)
      absent.push(workflowId);
  return absent;
}

/** The queue key of a workflow. A child counts for its parent. */
const keyOf = (controllers: readonly Controller[], id: string): string | undefined =>
  [id, id.slice(0, id.lastIndexOf('/'))].find((key) => controllers.some(({ workflow }) => workflow.ids.has(key)));
