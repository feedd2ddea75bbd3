/** Turns a fleet's canary step into a share of its new matches, and keeps a free pod on each side. */
import type { IntOrString } from '../../../../crds/kubernetes.ts';
import { isSplit } from '../../../claims/share.ts';
import { resolveReplicas } from '../../../kinds.ts';
import { isPercent } from '../../../util/int-or-percent.ts';
import { getActivePartition, resolveDeploymentLimits, type WorkloadLimits } from '../limits.ts';
import type { PlanInput } from '../types.ts';

/** Undefined unless a step or the partition keeps the update revision below 100%. */
export function findCanaryShare(input: PlanInput): IntOrString | undefined {
  const { allowance, workload, updateRevision, stableRevision, isOutage } = input;
  const { spec, status } = workload;
  if (spec.fleet === undefined || updateRevision === stableRevision) return undefined;
  // Only the status then knows the step.
  if (isOutage || !allowance) return status?.updateRevision === updateRevision ? status.fleet?.canaryShare : undefined;
  if (allowance.revision !== updateRevision) return undefined;
  if (allowance.canaryPods) return allowance.canaryPods;
  const partition = allowance.canaryPods === 0 ? '100%' : (getActivePartition(input) ?? 0);
  const kept = Math.min(100, toPercent(partition, resolveReplicas(spec)));
  return kept === 0 ? undefined : `${100 - kept}%`;
}

/** Rounding leaves a share to each side that has a pod. */
function toPercent(partition: IntOrString, replicas: number): number {
  const count = Number.parseInt(String(partition), 10);
  if (isPercent(partition) || count === 0) return count;
  return count >= replicas ? 100 : Math.min(99, Math.ceil((100 * count) / replicas));
}

/** A side without a free pod would lose its matches to the other, so a small buffer grows by one pod. */
export function resolveBufferLimits(input: PlanInput): WorkloadLimits {
  const limits = resolveDeploymentLimits(input.workload.spec, getActivePartition(input));
  const isUpdating = input.allowance?.revision === input.updateRevision;
  if (limits.replicas === 0 || !isUpdating || !isSplit(findCanaryShare(input))) return limits;
  const partition = Math.max(1, limits.partition);
  return { ...limits, partition, replicas: partition + Math.max(1, limits.replicas - limits.partition) };
}
