/** Which closed runs the trial Temporal keeps. A shorter retention makes no room, because it applies only to later runs. */
import type { Client } from '@temporalio/client';
import { msToTs } from '@temporalio/common';
import { KEPT_SINCE_KEY, keptSinceMs, VOLUME_KEY } from '../../../core/installation/trial-volume.ts';
import { MEMBER_WINDOW_MINUTES } from '../../../core/notifier/select.ts';
import { MIN_KEPT_MS } from '../../dispatch/deleted-scan.ts';
import { GRPC, grpcErrorOf } from '../errors.ts';

const DAY_MS = 86_400_000;
/** A message's closed run is what keeps it from being sent again, during its window and for late events. */
const NOTIFICATION_KEPT_MS = 2 * MEMBER_WINDOW_MINUTES * 60_000;

/** The server creates its namespace with a retention of one day, and has no flag for that. The first call ever raises it. */
export async function readNamespace(client: Client, nowMs: number): Promise<{ report?: string; sinceMs: number }> {
  const { namespace } = client.options;
  const { config, namespaceInfo } = await client.workflowService.describeNamespace({ namespace });
  const data = namespaceInfo?.data ?? {};
  const retentionMs = Number(config?.workflowExecutionRetentionTtl?.seconds) * 1_000;
  const isFirst = data[KEPT_SINCE_KEY] === undefined;
  const raises = isFirst && retentionMs === DAY_MS;
  // Runs that have already closed still expire after their one day.
  const leavesGap = raises && (await client.workflow.count(closedBefore(nowMs - MIN_KEPT_MS))).count > 0;
  const sinceMs = leavesGap ? nowMs : keptSinceMs(data, retentionMs, nowMs);
  if (isFirst)
    await client.workflowService.updateNamespace({
      namespace,
      updateInfo: { data: { [KEPT_SINCE_KEY]: new Date(sinceMs).toISOString() } },
      ...(raises && { config: { workflowExecutionRetentionTtl: msToTs(30 * DAY_MS) } }),
    });
  return { report: data[VOLUME_KEY], sinceMs };
}

const closedBefore = (timeMs: number): string =>
  `ExecutionStatus != 'Running' AND CloseTime < '${new Date(timeMs).toISOString()}'`;

/** The time by which `share` of the runs had closed. SQLite's lists cannot be ordered, so this bisects with counts. */
async function findCutoffMs({ workflow }: Client, share: number, nowMs: number): Promise<number | undefined> {
  const count = async (timeMs: number): Promise<number> => (await workflow.count(closedBefore(timeMs))).count;
  let [low, high] = [0, nowMs - MIN_KEPT_MS];
  const wanted = Math.min(await count(high), Math.ceil(share * (await count(nowMs))));
  if (wanted === 0) return undefined;
  while (high - low > 1_000) {
    const middle = Math.floor((low + high) / 2);
    if ((await count(middle)) < wanted) low = middle;
    else high = middle;
  }
  return high;
}

/** Deletes `share` of the closed runs, from the oldest. Returns false if none is old enough. */
export async function deleteOldestRuns(
  client: Client,
  share: number,
  sinceMs: number,
  nowMs: number,
): Promise<boolean> {
  const { workflowService, options } = client;
  const { namespace } = options;
  const cutoffMs = await findCutoffMs(client, share, nowMs);
  if (cutoffMs === undefined) return false;
  // This comes first, so that an audit never claims to be complete where it is not.
  const data = { [KEPT_SINCE_KEY]: new Date(Math.max(sinceMs, cutoffMs)).toISOString() };
  await workflowService.updateNamespace({ namespace, updateInfo: { data } });
  for await (const { type, workflowId, runId, closeTime } of client.workflow.list({ query: closedBefore(cutoffMs) })) {
    if (type === 'notification' && nowMs - Number(closeTime) < NOTIFICATION_KEPT_MS) continue;
    await workflowService
      .deleteWorkflowExecution({ namespace, workflowExecution: { workflowId, runId } })
      .catch((error: unknown) => {
        // The list lags behind deletions.
        if (grpcErrorOf(error)?.code !== GRPC.notFound) throw error;
      });
  }
  return true;
}
