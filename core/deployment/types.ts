/** The input and the output of the Deployment planner. */

import type { Autoscaler } from '../../crds/autoscaler.ts';
import type { CanarySettings } from '../../crds/canary-annotation.ts';
import type { Deployment, DeploymentStatus, ReplicaSet } from '../../crds/deployment.ts';
import type { DisruptionBudget, Route, Service } from '../../crds/gateway.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { ImageLoader } from '../../crds/image-loader.ts';
import type { PodTemplateSpec } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import type { Reason } from '../reasons.ts';
import type { EventNote } from '../util/events.ts';
import type { DeploymentMode } from './forms.ts';
import type { RolloutSignal } from './rollout-spec.ts';
import type { WeightChange } from './traffic/routes.ts';

export type Problem = Cause<Reason>;

export interface DeploymentInput {
  mode: DeploymentMode;
  deployment: Deployment;
  /** The parsed canary annotation, or the reason why it is invalid. */
  settings: CanarySettings | string | undefined;
  /** The ReplicaSets that the Deployment controls, and those in its namespace that have no controller. */
  replicaSets: readonly ReplicaSet[];
  imageLoaders: readonly ImageLoader[];
  hookRuns: readonly HookRun[];
  /** The Services that are labeled with the Deployment's name. */
  services?: readonly Service[];
  /** The PodDisruptionBudgets with that label. */
  budgets?: readonly DisruptionBudget[];
  /** The HorizontalPodAutoscalers that scale it, if it uses traffic weights. */
  autoscalers?: readonly Autoscaler[];
  /** The HTTPRoutes and GRPCRoutes of its namespace. */
  routes?: readonly Route[];
  /** A watch of routes is failing, so no change counts as settled. */
  areRoutesStale?: boolean;
  nowMs: number;
  /** In opt-in mode, the admission policy that holds back the native controller is not installed. */
  isUnguarded?: boolean;
  /** Temporal is unavailable, so no rollout workflow is started or signaled. */
  isBootstrap?: boolean;
  /** An action that cannot be taken now. The plan then only updates the status. */
  obstacle?: { reason: 'OldPodsRunning' | 'ReplicaSetCreateError' | 'WriteRejected'; message: string };
}

/** Changes to labels or annotations. A null value removes the key. */
export type KeyChanges = Record<string, string | null>;

export interface ReplicaSetUpdate {
  set: ReplicaSet;
  annotations?: KeyChanges;
  labels?: KeyChanges;
  replicas?: number;
  minReadySeconds?: number;
}

export interface RouteWrite {
  route: Route;
  changes: WeightChange[];
}

/** `selector` is all of a Service's `spec.selector`, or of a budget's `spec.selector.matchLabels`. */
export interface Selection {
  object: Service | DisruptionBudget;
  selector: Record<string, string>;
}

export type TrafficAction =
  /** `isReset`: somebody else has changed the weights. */
  | (RouteWrite & {
      type: 'set-weights';
      others: RouteWrite[];
      percent: number;
      isLowering: boolean;
      isReset?: boolean;
    })
  | { type: 'set-selectors'; selections: Selection[] }
  /** Removes Holdfast's entry from `managedFields`. */
  | { type: 'disown'; object: Service | DisruptionBudget | Route };

/** `afterOldPods`: the Recreate strategy may add pods only once no pod of these ReplicaSets is running. */
export type DeploymentAction =
  | { type: 'adopt' | 'orphan' | 'delete'; set: ReplicaSet }
  | { type: 'create'; set: ReplicaSet; afterOldPods?: ReplicaSet[] }
  | { type: 'update'; updates: ReplicaSetUpdate[]; afterOldPods?: ReplicaSet[] }
  | { type: 'roll-back'; template?: PodTemplateSpec; annotations: KeyChanges; event: EventNote }
  | { type: 'write-status'; status: DeploymentStatus; revision?: string; events: EventNote[] }
  | { type: 'create-image-loader'; loader: ImageLoader }
  | { type: 'delete-dependent'; object: ImageLoader | HookRun }
  | TrafficAction
  | RolloutSignal
  | { type: 'end-rollout'; status: DeploymentStatus };

export interface DeploymentPlan {
  /** The next action. After it, the Deployment is planned again. */
  action?: DeploymentAction;
  /** Pods or the rollout workflow are expected to change soon. */
  isInTransition: boolean;
  /** The action only updates the pod counts in the status, and nothing waits for it. The next update can replace it. */
  isDeferrable?: boolean;
  /** The progress deadline or the end of a settling, at which the plan changes without a watch event. */
  recheckAtMs?: number;
}
