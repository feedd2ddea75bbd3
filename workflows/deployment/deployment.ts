/**
 * Workflow `deployment/<namespace>/<name>`. It brings a Deployment's ReplicaSets and status up to date, and completes.
 * All state is in Kubernetes, so a Deployment at rest has no running workflow, and a new run continues where a
 * terminated one stopped.
 */
import { condition, continueAsNew, proxyActivities, setHandler, workflowInfo } from '@temporalio/workflow';
import type { DeploymentActivities, DeploymentKey, SyncReport } from '../../activities/deployment/types.ts';
import { isWake } from '../message-validation.ts';
import { wake } from '../messages.ts';
import { DEPLOYMENT_QUEUE } from '../queues.ts';

const { syncDeployment } = proxyActivities<DeploymentActivities>({
  taskQueue: DEPLOYMENT_QUEUE,
  startToCloseTimeout: '15m',
  heartbeatTimeout: '10s',
  retry: { initialInterval: '1s', maximumInterval: '15s' },
});

const MAX_HISTORY_EVENTS = 1_000;

export async function deployment(key: DeploymentKey): Promise<SyncReport> {
  let needsReconcile = false;
  let isResync = false;
  setHandler(wake, (message: unknown) => {
    needsReconcile = true;
    isResync ||= isWake(message) && message.reason === 'resync';
  });
  for (;;) {
    const request = { ...key, isResync };
    [needsReconcile, isResync] = [false, false];
    const report = await syncDeployment(request);
    if (report.recheckInMs === undefined && !needsReconcile) return report;
    await condition(() => needsReconcile, Math.max(1, report.recheckInMs ?? 0));
    if (workflowInfo().historyLength > MAX_HISTORY_EVENTS) await continueAsNew<typeof deployment>(key);
  }
}
