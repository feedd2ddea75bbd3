/**
 * Resolves maxUnavailable, maxSurge and the partition from a workload's spec. This deliberately duplicates core/, so
 * that the checker does not share the controller's bugs.
 */
import type { GameDeployment } from '../../../crds/game-deployment.ts';
import type { GameStatefulSet } from '../../../crds/game-stateful-set.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { IntOrString, Pod } from '../../../crds/kubernetes.ts';

interface Limits {
  replicas: number;
  maxUnavailable: number;
  maxSurge: number;
}

type Rounding = 'up' | 'down';

export const isStatefulSet = (workload: GameWorkload): workload is GameStatefulSet =>
  workload.kind === 'GameStatefulSet';

/** Replicas and budgets with percentages resolved. */
export function getLimits(workload: GameWorkload): Limits {
  const { replicas, maxUnavailable, maxSurge } = isStatefulSet(workload)
    ? getStatefulSetLimits(workload)
    : getDeploymentLimits(workload);
  return { replicas, maxSurge, maxUnavailable: maxSurge === 0 && maxUnavailable === 0 ? 1 : maxUnavailable };
}

function getDeploymentLimits({ spec }: GameDeployment): Limits {
  const replicas = spec.replicas ?? 1;
  const { maxSurge = 0, maxUnavailable = '25%' } = spec.updateStrategy ?? {};
  const surge = resolveIntOrPercent(maxSurge, replicas, 'up');
  return {
    replicas,
    maxSurge: surge,
    maxUnavailable: resolveIntOrPercent(maxUnavailable, replicas, surge === 0 ? 'up' : 'down'),
  };
}

/** Surge applies only under the Parallel policy, and not under OnDelete. */
function getStatefulSetLimits({ spec }: GameStatefulSet): Limits {
  const replicas = spec.replicas ?? 1;
  const { rollingUpdate: { maxSurge = 0, maxUnavailable = '25%' } = {}, type } = spec.updateStrategy ?? {};
  const hasSurge = spec.podManagementPolicy === 'Parallel' && type !== 'OnDelete';
  const surge = hasSurge ? resolveIntOrPercent(maxSurge, replicas, 'up') : 0;
  return { replicas, maxSurge: surge, maxUnavailable: resolveIntOrPercent(maxUnavailable, replicas, 'up') };
}

export const getMinReadySeconds = (workload: GameWorkload): number =>
  isStatefulSet(workload) ? 0 : (workload.spec.minReadySeconds ?? 0);

export const ordinalOf = ({ metadata: { name } }: Pod): number => Number(name.slice(name.lastIndexOf('-') + 1));

/** The pod's zero-based position among the unreserved ordinals. Undefined for a GameDeployment. */
export function getPosition(workload: GameWorkload, pod: Pod): number | undefined {
  if (!isStatefulSet(workload)) return undefined;
  const ordinal = ordinalOf(pod);
  return ordinal - new Set(workload.spec.reserveOrders?.filter((reserved) => reserved < ordinal)).size;
}

/** Whether the pod has one of the first `replicas + surge` unreserved ordinals. */
export function hasDesiredOrdinal(workload: GameStatefulSet, pod: Pod, surge = 0): boolean {
  const { replicas = 1, reserveOrders = [] } = workload.spec;
  return !reserveOrders.includes(ordinalOf(pod)) && getPosition(workload, pod)! < replicas + surge;
}

/** Whether the pod counts toward `replicas + maxSurge`. Surplus GameStatefulSet pods do not. */
export const countsTowardMaxPods = (workload: GameWorkload, pod: Pod): boolean =>
  !isStatefulSet(workload) || hasDesiredOrdinal(workload, pod, getLimits(workload).maxSurge);

/**
 * What decides how many pods stay old. Without steps, this is the spec's partition. With steps, it is the latest
 * partition at or before `stepIndex`: all replicas if there is none, and 0 past the last step.
 */
export function getSplitAtStep(workload: GameWorkload, stepIndex: number): Split {
  const steps = workload.spec.updateStrategy?.canary?.steps ?? [];
  if (steps.length === 0) return partitionOf(workload) ?? 0;
  if (stepIndex >= steps.length) return 0;
  const step = steps.slice(0, stepIndex + 1).findLast((each) => (each.partition ?? each.canaryReplicas) !== undefined);
  return step?.canaryReplicas === undefined ? (step?.partition ?? '100%') : { canaryReplicas: step.canaryReplicas };
}

/** A partition, or the pods to update. */
export type Split = IntOrString | { canaryReplicas: IntOrString };

/** `canaryReplicas` and percentages promise a size of the canary. A number promises that many old pods. */
export const sizesCanary = (split: Split): boolean => typeof split === 'object' || String(split).endsWith('%');

export function resolvePartition(split: Split, { spec: { replicas = 1 } }: GameWorkload): number {
  if (typeof split === 'object')
    return Math.max(0, replicas - resolveIntOrPercent(split.canaryReplicas, replicas, 'up'));
  return Math.min(replicas, resolveIntOrPercent(split, replicas, 'down'));
}

const partitionOf = (workload: GameWorkload): IntOrString | undefined =>
  isStatefulSet(workload)
    ? workload.spec.updateStrategy?.rollingUpdate?.partition
    : workload.spec.updateStrategy?.partition;

function resolveIntOrPercent(value: IntOrString, total: number, rounding: Rounding): number {
  const percent = typeof value === 'string' ? /^(\d+)%$/.exec(value)?.[1] : undefined;
  if (percent === undefined) return Number(value);
  const share = (total * Number(percent)) / 100;
  return rounding === 'up' ? Math.ceil(share) : Math.floor(share);
}
