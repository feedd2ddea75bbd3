/** The contract between the deployment workflow and its activity. */

export interface DeploymentKey {
  namespace: string;
  name: string;
}

export interface SyncRequest extends DeploymentKey {
  /** Also checks that the rollout workflow is running if, and only if, it should be. */
  isResync: boolean;
}

export interface SyncReport {
  /** The writes to ReplicaSets, oldest first, for the audit trail. Only the last 100 are listed. */
  changes: string[];
  /** When to sync again without a reconcile request. Absent if the workflow can complete. */
  recheckInMs?: number;
}

export interface DeploymentActivities {
  /** Plans and applies until the Deployment is at rest, has not changed for 30 seconds, or for ten minutes. */
  syncDeployment(request: SyncRequest): Promise<SyncReport>;
}
