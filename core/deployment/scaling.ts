/** Follows a change of `spec.replicas` without advancing the rollout. */
import type { ReplicaSet } from '../../crds/deployment.ts';
import type { Budget } from './budget.ts';
import {
  availableOf,
  countAnnotationOf,
  DESIRED_ANNOTATION,
  isActive,
  MAX_ANNOTATION,
  oldestFirst,
  type Sizes,
  sizeOf,
  sumOf,
} from './replica-sets.ts';

export interface ScalingInput {
  sets: readonly ReplicaSet[];
  /** Gets the pods if no ReplicaSet has any. Defaults to the newest. */
  preferred: ReplicaSet | undefined;
  budget: Budget;
  /** The Deployment's `status.replicas`. */
  statusReplicas: number;
}

/** Whether an active ReplicaSet was last sized for another replica count. */
export const isScalingEvent = (sets: readonly ReplicaSet[], replicas: number): boolean =>
  sets.some((set) => isActive(set) && (countAnnotationOf(set, DESIRED_ANNOTATION) ?? replicas) !== replicas);

/** The result can include unchanged sizes, whose annotations must be refreshed. */
export function scale(input: ScalingInput): Sizes {
  const { sets, preferred, budget } = input;
  const active = sets.filter(isActive);
  if (active.length <= 1) {
    const only = active[0] ?? preferred ?? sets.toSorted(oldestFirst).at(-1);
    return new Map(
      only === undefined || (active.length === 0 && budget.replicas === 0) ? [] : [[only, budget.replicas]],
    );
  }
  if (preferred !== undefined && isSaturated(preferred, budget.replicas))
    return new Map(active.filter((set) => set !== preferred).map((set) => [set, 0]));
  return budget.isRolling ? scaleProportionally(active, input) : new Map();
}

const isSaturated = (set: ReplicaSet, replicas: number): boolean =>
  [sizeOf(set), availableOf(set), countAnnotationOf(set, DESIRED_ANNOTATION)].every((count) => count === replicas);

/** Larger ReplicaSets are served first, and the largest takes what rounding leaves over. */
function scaleProportionally(active: ReplicaSet[], { budget, statusReplicas }: ScalingInput): Sizes {
  let remaining = (budget.replicas > 0 ? budget.maxTotal : 0) - sumOf(active, sizeOf);
  const isGrowing = remaining > 0;
  const ordered = active.toSorted(
    (a, b) => sizeOf(b) - sizeOf(a) || (isGrowing ? oldestFirst(b, a) : oldestFirst(a, b)),
  );
  const sizes: Sizes = new Map();
  for (const set of ordered) {
    const share = proportionalChange(set, budget, statusReplicas);
    const change = remaining === 0 ? 0 : (isGrowing ? Math.min : Math.max)(share, remaining);
    sizes.set(set, sizeOf(set) + change);
    remaining -= change;
  }
  const largest = ordered[0]!;
  return sizes.set(largest, Math.max(0, sizes.get(largest)! + remaining));
}

/** Relative to the total that the ReplicaSet was last sized for, so that a repeated pass changes nothing. */
export function proportionalChange(set: ReplicaSet, { replicas, maxTotal }: Budget, statusReplicas: number): number {
  if (replicas === 0) return -sizeOf(set);
  const previousTotal = countAnnotationOf(set, MAX_ANNOTATION) || statusReplicas;
  return previousTotal === 0 ? 0 : Math.round((sizeOf(set) * maxTotal) / previousTotal) - sizeOf(set);
}
