/** Asks Temporal about a workload's rollout. Falls back to the summary on its revision. */

import type { Client, WorkflowHandle } from '@temporalio/client';
import { formatErrorLine } from '../../../core/errors.ts';
import { hasOpenRollout } from '../../../core/rollout/release-gate.ts';
import { readSummary } from '../../../core/rollout/summary.ts';
import type { RolloutResult } from '../../../core/rollout/types.ts';
import { hasResult, readResult } from '../../../core/util/run-result.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { controllerRevisions } from '../../../kubernetes/resource-types.ts';
import { rolloutId } from '../../../workflows/ids.ts';
import type { RolloutReport } from '../../../workflows/rollout/query.ts';
import { findOtherCluster } from '../commands/other-cluster.ts';
import type { WorkloadView } from '../workload/view.ts';

/** The rollout state, tagged with its source. Printed as is by `holdfast get -o json`, so the names must not change. */
export type RolloutLookup =
  | { from: 'run'; report: RolloutReport; startedAt: string }
  | { from: 'result'; result: RolloutResult }
  /** The workflow cannot be queried, for the reason in `why`. Only the workload status is available. */
  | { from: 'status'; why: string }
  | { from: 'nothing' };

const QUERY_TIMEOUT_MS = 5_000;

/** Reads the latest run of the rollout workflow: its state if it is running, its result if it has ended. */
export async function readRollout(
  temporal: Client,
  client: KubernetesClient,
  workload: WorkloadView,
): Promise<RolloutLookup> {
  const { kind, metadata } = workload;
  const key = { kind, namespace: metadata.namespace ?? '', name: metadata.name };
  const mismatch = await findOtherCluster(client, temporal, key);
  if (mismatch !== undefined) return { from: 'status', why: mismatch };
  const handle = temporal.workflow.getHandle(rolloutId(key));
  try {
    const { status, startTime, memo } = await handle.describe();
    // The run belongs to another workload with the same name.
    if ((memo?.uid ?? metadata.uid) !== metadata.uid) return await readWithoutRun(temporal, client, workload);
    if (hasResult({ status, memo })) return { from: 'result', result: await readResult<RolloutResult>(handle) };
    if (status.name !== 'RUNNING')
      return { from: 'status', why: `the rollout's workflow was ${status.name.toLowerCase()}` };
    const report = await queryRun(temporal, handle);
    if (report === undefined) return { from: 'status', why: 'no worker responded' };
    return { from: 'run', report, startedAt: startTime.toISOString() };
  } catch (error) {
    if (error instanceof Error && error.name === 'WorkflowNotFoundError')
      return await readWithoutRun(temporal, client, workload);
    return { from: 'status', why: formatErrorLine(error) };
  }
}

/**
 * Returns undefined if no worker responds in time. The deadline cancels the call, which would otherwise keep the
 * process running.
 */
async function queryRun({ connection }: Client, handle: WorkflowHandle): Promise<RolloutReport | undefined> {
  const { ServiceError } = await import('@temporalio/client');
  const query = connection.withDeadline(Date.now() + QUERY_TIMEOUT_MS, () => handle.query<RolloutReport>('state'));
  return await query.catch((error: unknown) => {
    // The server also fails the query early if no worker has polled recently.
    if (error instanceof ServiceError) return undefined;
    throw error;
  });
}

async function readWithoutRun(
  temporal: Client,
  client: KubernetesClient,
  workload: WorkloadView,
): Promise<RolloutLookup> {
  const { updateRevision, currentRevision } = workload.status ?? {};
  if (!updateRevision || !currentRevision || !hasOpenRollout(workload.status))
    return await readLastSummary(client, workload);
  const why = `namespace ${temporal.options.namespace} has no run of this rollout yet, or serves another cluster`;
  return { from: 'status', why };
}

export async function readWithoutTemporal(
  client: KubernetesClient,
  workload: WorkloadView,
  why: string,
): Promise<RolloutLookup> {
  if (hasOpenRollout(workload.status)) return { from: 'status', why };
  const summary = await readLastSummary(client, workload);
  return summary.from === 'nothing' ? { from: 'status', why } : summary;
}

/** Reads the rollout summary from the update revision. The annotation outlives Temporal's retention period. */
async function readLastSummary(client: KubernetesClient, { metadata, status }: WorkloadView): Promise<RolloutLookup> {
  try {
    const ref = { namespace: metadata.namespace, name: status?.updateRevision || 'none' };
    const revision = await client.get(controllerRevisions, ref);
    const result = readSummary(revision);
    return result === undefined ? { from: 'nothing' } : { from: 'result', result };
  } catch {
    return { from: 'nothing' };
  }
}
