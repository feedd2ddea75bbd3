/** The contract between the deployment workflow and its activity. */

import type { PodChange } from '../../core/rollout/pod-changes.ts';
import type { PodCursor } from '../../core/rollout/types.ts';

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

export interface NewPodsRequest extends Pick<PodChange, 'step'> {
  namespace: string;
  /** The name of a ReplicaSet, or of a ControllerRevision. */
  revision: string;
  /** Set for a game workload. */
  workloadUid?: string;
  since: PodCursor;
}

export interface NewPods {
  pods: PodChange;
  cursor: PodCursor;
}

/** A local activity of the rollout workflow. */
export interface NewPodsActivities {
  listNewPods(request: NewPodsRequest): Promise<NewPods>;
}
