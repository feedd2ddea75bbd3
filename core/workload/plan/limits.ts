/** Resolves a workload's update limits, which may be percentages, against its replica count. */

import { MAX_REPLICAS } from '../../../crds/api.ts';
import type { GameDeploymentSpec } from '../../../crds/game-deployment.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { IntOrString } from '../../../crds/kubernetes.ts';
import { fleetOf } from '../../claims/claim.ts';
import { isGameStatefulSet, resolveReplicas } from '../../kinds.ts';
import { type PodSplit, partitionAt } from '../../rollout/allowance.ts';
import { stepsOf } from '../../rollout/steps-hash.ts';
import { isPercent, resolveIntOrPercent } from '../../util/int-or-percent.ts';
import type { PlanInput } from './types.ts';

export interface WorkloadLimits {
  replicas: number;
  maxUnavailable: number;
  maxSurge: number;
  /** The number of pods that stay at an old revision, from 0 to `replicas`. */
  partition: number;
  minReadySeconds: number;
  gracePeriodSeconds: number;
}

export const resolveMaxSurge = (maxSurge: IntOrString | undefined, replicas: number): number =>
  Math.min(resolveIntOrPercent(maxSurge, replicas, 'up') ?? 0, MAX_REPLICAS);

export const getSpecPartition = (workload: GameWorkload): IntOrString | undefined =>
  isGameStatefulSet(workload)
    ? workload.spec.updateStrategy?.rollingUpdate?.partition
    : workload.spec.updateStrategy?.partition;

type PartitionInput = Pick<PlanInput<GameWorkload>, 'allowance' | 'workload'>;

/** Returns the allowance's partition, or the spec's if the allowance defers to it. */
export const getActivePartition = ({ allowance, workload }: PartitionInput): IntOrString | undefined =>
  allowance?.partition === 'spec'
    ? getSpecPartition(workload)
    : allowance
      ? partitionAt(allowance, resolveReplicas(workload.spec))
      : undefined;

/** Whether a canary step says how many pods to update, and not how many to keep. */
export const sizesCanary = (split: PodSplit | null): boolean =>
  split !== null && (split.canaryPods !== undefined || isPercent(split.partition));

const hasPartition = (workload: GameWorkload): boolean => resolvePartition(getSpecPartition(workload), 100) > 0;

/** Whether the spec keeps a new template from some pods at first. */
export const hasStepsOrPartition = (workload: GameWorkload): boolean =>
  stepsOf(workload.spec).length > 0 || hasPartition(workload);

/** Returns the spec's partition if it is in effect and above zero. */
export const getActiveSpecPartition = ({ allowance, workload }: PartitionInput): IntOrString | undefined =>
  allowance?.partition === 'spec' && hasPartition(workload) ? getSpecPartition(workload) : undefined;

/** Percentages round down. The result is clamped to `replicas`, so that a larger partition can still be reached. */
export function resolvePartition(partition: IntOrString | undefined, replicas: number): number {
  const resolved = resolveIntOrPercent(partition, replicas, 'down') ?? 0;
  return Math.min(Math.max(resolved, 0), replicas);
}

/**
 * maxSurge rounds up. maxUnavailable rounds down if there is a surge, and up otherwise. If both are zero,
 * maxUnavailable becomes 1 so that updates can proceed.
 */
export function resolveBudgets(
  strategy: { maxUnavailable?: IntOrString; maxSurge?: IntOrString },
  replicas: number,
): { maxUnavailable: number; maxSurge: number } {
  const maxSurge = resolveMaxSurge(strategy.maxSurge, replicas);
  const rounding = maxSurge === 0 ? 'up' : 'down';
  const maxUnavailable = resolveIntOrPercent(strategy.maxUnavailable ?? '25%', replicas, rounding) ?? 0;
  return { maxSurge, maxUnavailable: maxSurge === 0 && maxUnavailable === 0 ? 1 : maxUnavailable };
}

export function resolveDeploymentLimits(spec: GameDeploymentSpec, partition: IntOrString | undefined): WorkloadLimits {
  const replicas = resolveReplicas(spec);
  const strategy = spec.updateStrategy ?? {};
  return {
    replicas,
    ...resolveBudgets(strategy, replicas),
    partition: resolvePartition(partition, replicas),
    minReadySeconds: spec.minReadySeconds ?? 0,
    gracePeriodSeconds: strategy.inPlaceUpdateStrategy?.gracePeriodSeconds ?? 0,
  };
}

export const hasOneServer = (workload: GameWorkload): boolean =>
  (fleetOf(workload)?.maxPods ?? resolveReplicas(workload.spec)) === 1;
