/** A Temporal namespace serves one cluster. The memo of the cluster identity workflow records the UID of that cluster. */

import type { Client } from '@temporalio/client';
import { temporalCommand } from '../../core/rollout/command-text.ts';
import { CLUSTER_IDENTITY_WORKFLOW_ID } from '../../workflows/cluster-identity/start.ts';
import { WORKFLOW_QUEUE } from '../../workflows/queues.ts';
import { ignoreNotFound, OtherClusterError } from './errors.ts';

type Workflows = Pick<Client, 'workflow'>;

/**
 * Starts the cluster identity workflow (workflow type `doorbell`) unless it is running.
 * @throws UserFacingError if the namespace belongs to another cluster.
 */
export async function claimCluster({ workflow }: Workflows, clusterUid: string): Promise<void> {
  const handle = await workflow.start('doorbell', {
    workflowId: CLUSTER_IDENTITY_WORKFLOW_ID,
    taskQueue: WORKFLOW_QUEUE,
    args: [],
    memo: { clusterUid },
    workflowIdConflictPolicy: 'USE_EXISTING',
    staticSummary: 'Records which cluster this Temporal namespace belongs to',
  });
  const { memo } = await handle.describe();
  const recorded = memo?.clusterUid;
  if (recorded === undefined || recorded === clusterUid) return;
  const terminateCommand = temporalCommand('terminate', CLUSTER_IDENTITY_WORKFLOW_ID, workflow.options.namespace);
  throw new OtherClusterError(
    `This Temporal namespace belongs to another cluster (kube-system ${recorded}, not ${clusterUid}): give each cluster its own. If that cluster no longer exists, \`${terminateCommand}\` frees the namespace`,
  );
}

/**
 * Restarts the cluster identity workflow if it was terminated or Temporal lost its data. Returns true if it was restarted.
 * @throws the same errors as `claimCluster`.
 */
export async function ensureIdentityWorkflow(client: Workflows, clusterUid: string): Promise<boolean> {
  if (await isRunning(client)) return false;
  await claimCluster(client, clusterUid);
  return true;
}

async function isRunning({ workflow }: Workflows): Promise<boolean> {
  const run = await ignoreNotFound(workflow.getHandle(CLUSTER_IDENTITY_WORKFLOW_ID).describe());
  return run?.status.name === 'RUNNING';
}
