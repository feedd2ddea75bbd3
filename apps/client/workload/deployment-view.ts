/** Presents a Deployment in the terms of a game workload. */

import { findNewReplicaSet } from '../../../core/deployment/find-new-replica-set.ts';
import { isPausedByUser } from '../../../core/deployment/forms.ts';
import { findReplicaFailure, REPLICA_FAILURE } from '../../../core/deployment/outcome.ts';
import { RECORD_CONDITION, readRecord } from '../../../core/deployment/rollout-record.ts';
import { readDeploymentHistory } from '../../../core/deployment/skip-steps.ts';
import { readDeploymentWaiting } from '../../../core/deployment/waiting.ts';
import { listImages } from '../../../core/pods/images.ts';
import { toReleaseStatus } from '../../../core/rollout/release-gate.ts';
import type { Deployment, DeploymentCondition, ReplicaSet } from '../../../crds/deployment.ts';
import { findStableSet } from './deployment-sets.ts';
import type { WorkloadView } from './view.ts';

export async function toDeploymentView(deployment: Deployment, sets: ReplicaSet[]): Promise<WorkloadView> {
  // Imported lazily, because building the schema would slow down every other command.
  const { readCanarySettings } = await import('../../../crds/canary-annotation.ts');
  const { apiVersion, kind, metadata, spec, status = {} } = deployment;
  const settings = readCanarySettings(deployment);
  const record = readRecord(deployment);
  const { phase, stepIndex, pause, release, stepEvents, followsUnapproved } = record?.last?.view ?? {};
  const updateRevision = findNewReplicaSet(deployment, sets)?.metadata.name ?? record?.to;
  const currentRevision = (phase === 'Completed' ? record?.to : record?.from) ?? findStableSet(sets)?.metadata.name;
  const { waiting, commands } = readDeploymentWaiting(deployment);
  const images = listImages(sets.filter((set) => set.status?.replicas).map((set) => set.spec.template));
  const updateStrategy = {
    paused: isPausedByUser(deployment),
    canary:
      typeof settings === 'object'
        ? { steps: settings.steps, rollbackWindow: settings.rollbackWindow, backgroundHook: settings.backgroundHook }
        : { steps: [] },
  };
  return {
    apiVersion,
    kind,
    metadata,
    spec: { replicas: spec.replicas, selector: spec.selector, template: spec.template, updateStrategy },
    status: {
      ...status,
      updatedReplicas: status.updatedReplicas ?? 0,
      conditions: listConditions(deployment, sets),
      currentRevision,
      previousRevisions: [...readDeploymentHistory(deployment, sets, currentRevision ?? '').previous],
      updateRevision,
      images: images.length > 0 ? images : undefined,
      waiting: waiting.length > 0 ? waiting : undefined,
      commands,
      currentStepIndex: stepIndex,
      canary: (stepEvents ?? followsUnapproved) && { stepEvents, followsUnapproved },
      pauseConditions: pause && [{ reason: pause.reason }],
      release: release && toReleaseStatus(release),
      traffic: record?.traffic && { weight: record.traffic.weight, isHandingOver: phase === 'Completed' },
    },
  };
}

function listConditions({ status }: Deployment, sets: ReplicaSet[]): DeploymentCondition[] | undefined {
  const conditions = status?.conditions?.filter(({ type }) => type !== RECORD_CONDITION);
  const failure = findReplicaFailure(sets);
  if (failure === undefined) return conditions;
  return [...(conditions ?? []).filter(({ type }) => type !== REPLICA_FAILURE), failure];
}
