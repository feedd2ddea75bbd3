/** JSON types for the fields of apps/v1 Deployments, ReplicaSets and StatefulSets that Holdfast reads. The API server fills in defaults. */
import type { Condition, IntOrString, KubernetesObject, LabelSelector, PodTemplateSpec } from './kubernetes.ts';

export interface DeploymentCondition extends Condition {
  lastUpdateTime?: string | null;
}

export interface RollingBudget {
  maxSurge?: IntOrString;
  maxUnavailable?: IntOrString;
}

interface ReplicaStatus {
  observedGeneration?: number;
  replicas?: number;
  readyReplicas?: number;
  availableReplicas?: number;
  terminatingReplicas?: number;
  conditions?: DeploymentCondition[];
}

export interface DeploymentStatus extends ReplicaStatus {
  updatedReplicas?: number;
  unavailableReplicas?: number;
  collisionCount?: number;
}

interface ReplicaSpec {
  replicas: number;
  selector: LabelSelector;
  template: PodTemplateSpec;
  minReadySeconds?: number;
}

export interface Deployment extends KubernetesObject {
  apiVersion: 'apps/v1';
  kind: 'Deployment';
  spec: ReplicaSpec & {
    strategy?: { type?: 'RollingUpdate' | 'Recreate'; rollingUpdate?: RollingBudget };
    paused?: boolean;
    revisionHistoryLimit?: number;
    progressDeadlineSeconds?: number;
  };
  status?: DeploymentStatus;
}

export interface ReplicaSet extends KubernetesObject {
  spec: ReplicaSpec;
  status?: ReplicaStatus;
}

export interface StatefulSet extends KubernetesObject {
  spec: ReplicaSpec & {
    ordinals?: { start?: number };
    podManagementPolicy?: string;
    updateStrategy?: { type?: string; rollingUpdate?: { partition?: number } };
  };
  status?: ReplicaStatus & { updateRevision?: string };
}
