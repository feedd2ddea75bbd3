/** The part of a Deployment's snapshot that does not depend on its Services and routes. snapshot.ts builds it. */
import type { CanarySettings } from '../../crds/canary-annotation.ts';
import type { Deployment, ReplicaSet } from '../../crds/deployment.ts';
import type { ImageLoader } from '../../crds/image-loader.ts';
import type { Budget } from './budget.ts';
import type { Sizes } from './replica-sets.ts';
import type { RolloutRecord } from './rollout-record.ts';
import type { DeploymentRolloutSpec } from './rollout-spec.ts';
import type { ReplicaSets } from './stable.ts';
import type { DeploymentInput, Problem } from './types.ts';

export interface Revisions extends ReplicaSets {
  input: DeploymentInput;
  deployment: Deployment;
  settings: CanarySettings | undefined;
  problem: Problem | undefined;
  /** Nothing keeps the native controller from rolling out, so Holdfast only reports the problem. */
  isOverruled: boolean;
  /** The native controller has given all pods to the new ReplicaSet in spite of the policy, and that has been reported. */
  isBypassOver: boolean;
}

export interface BaseSnapshot extends Revisions {
  budget: Budget;
  record: RolloutRecord | undefined;
  /** The record is for a rollout that has to be stored before anything else happens. */
  isRecordNew: boolean;
  rolloutSpec: DeploymentRolloutSpec;
  /** The stable revision, also at rest and when it is the new one. */
  stableName: string | undefined;
  /** The old ReplicaSet that the rollout keeps or returns to. */
  stable: ReplicaSet | undefined;
  /** The ReplicaSet that pods move to: the new one, or the stable one after an abort or until the rollout can start. */
  target: ReplicaSet;
  /** The number of pods that may stay in the stable ReplicaSet. */
  partition: number;
  goals: Sizes;
  /** No pod is replaced. Scaling continues. */
  isBlocked: boolean;
  /** Blocked until its Release admits it. */
  isUnadmitted: boolean;
  isReached: boolean;
  /** A canary without pods proves nothing, so the rollout does not advance until the Deployment is scaled up. */
  awaitsReplicas: boolean;
  imageLoader: ImageLoader | undefined;
  prewarmHold: Problem | undefined;
}
