/**
 * The trial's server creates its namespace with a retention of one day, and has no flag for that. The controller raises it,
 * so that the server's pod stays as it is, and so that it also happens where the chart cannot see the cluster.
 */
import { WorkflowNotFoundError } from '@temporalio/client';
import { msToTs } from '@temporalio/common';
import { trialRetentionDays } from '../../../core/installation/trial-retention.ts';
import { CLUSTER_IDENTITY_WORKFLOW_ID } from '../../../workflows/cluster-identity/start.ts';
import type { TemporalConnections } from '../connection.ts';

const DAY_SECONDS = 86_400;

/** Call it before `claimCluster`, whose workflow shows that a controller of any release has used the namespace. */
export async function setTrialRetention({ client, namespace }: TemporalConnections, volumeSize: string): Promise<void> {
  const { workflowService } = client;
  const { config } = await workflowService.describeNamespace({ namespace });
  if (Number(config?.workflowExecutionRetentionTtl?.seconds) !== DAY_SECONDS) return;
  try {
    await client.workflow.getHandle(CLUSTER_IDENTITY_WORKFLOW_ID).describe();
  } catch (error) {
    if (!(error instanceof WorkflowNotFoundError)) throw error;
    const workflowExecutionRetentionTtl = msToTs(trialRetentionDays(volumeSize) * DAY_SECONDS * 1000);
    await workflowService.updateNamespace({ namespace, config: { workflowExecutionRetentionTtl } });
  }
}
