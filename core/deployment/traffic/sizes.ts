/** The sizes of the ReplicaSets in a rollout with traffic weights, and when such a rollout has reached its allowance. */
import type { ReplicaSet } from '../../../crds/deployment.ts';
import type { BaseSnapshot } from '../base-snapshot.ts';
import { availableOf, isActive, type Sizes, sizeOf } from '../replica-sets.ts';
import { hasCanaryPods, podsForWeight } from './observe.ts';
import { haveWeight } from './routes.ts';
import { isPinnedTo, pinOf } from './selectors.ts';
import type { Traffic } from './state.ts';

/** A new pod would otherwise get traffic from a Service that selects all revisions. */
export const arePinned = ({ stableService, canaryService }: Traffic): boolean =>
  pinOf(stableService) !== undefined && pinOf(canaryService) !== undefined;

/** A canary shrinks only with `replicas`, because its pods may be serving. */
function canarySize(
  traffic: Traffic,
  canary: ReplicaSet,
  { budget: { replicas }, isHeld, record }: BaseSnapshot,
): number {
  const { goal, next, problem } = traffic;
  const kept = Math.min(sizeOf(canary), replicas);
  if (!arePinned(traffic) || problem !== undefined) return kept;
  if (!isHeld) return Math.max(kept, goal.pods);
  // Scaling continues while the rollout is held.
  const hasOwnSize = record?.last?.allowance.traffic?.canaryReplicas !== undefined;
  return hasOwnSize ? kept : Math.max(kept, podsForWeight(next.weight, replicas));
}

export function planTrafficSizes(traffic: Traffic, base: BaseSnapshot): Sizes {
  const { stable, canary, stableService, canaryService, isQuiet } = traffic;
  const { replicas } = base.budget;
  const sizeFor = (set: ReplicaSet): number => {
    if (set === stable) return replicas;
    // The previous stable revision can get all traffic until the hand-over has moved the stable Service.
    if (isPinnedTo(stableService, set) && isActive(set)) return replicas;
    if (set === canary) return canarySize(traffic, canary, base);
    // A stable Service that has lost its label may still select an earlier revision.
    if (stableService === undefined && set.metadata.name !== base.record?.to) return Math.min(sizeOf(set), replicas);
    const isSelected = [stableService, canaryService].some(
      (service) => service && (pinOf(service) === undefined || isPinnedTo(service, set)),
    );
    return isSelected || !isQuiet || base.problem !== undefined ? Math.min(sizeOf(set), replicas) : 0;
  };
  return new Map([...new Set([...base.sets, ...(canary ? [canary] : [])])].map((set) => [set, sizeFor(set)]));
}

/** The Services and routes are as they are between rollouts. */
export const isBackAtRest = (traffic: Traffic): boolean =>
  traffic.isStableAlone && (pinOf(traffic.stableService) ?? pinOf(traffic.canaryService)) === undefined;

export function isTrafficReached(traffic: Traffic, base: BaseSnapshot): boolean {
  const { stable, canary, canaryService, goal, next, pairs, isSettled } = traffic;
  if (base.isHeld) return false;
  if (canary === undefined) return isBackAtRest(traffic) && availableOf(stable) === base.budget.replicas;
  const hasItsWeight = next.weight === goal.weight && haveWeight(pairs, goal.weight);
  const isRouted = arePinned(traffic) && isPinnedTo(canaryService, canary) && hasItsWeight && isSettled;
  return isRouted && base.sets.includes(canary) && hasCanaryPods(traffic) && next.isInterrupted === undefined;
}
