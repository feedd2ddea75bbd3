/** The sizes of the ReplicaSets in a rollout with traffic weights, and what the status makes of their pods. */
import type { ReplicaSet } from '../../../crds/deployment.ts';
import type { BaseSnapshot } from '../base-snapshot.ts';
import { availableOf, isActive, type Sizes, sizeOf, sumOf } from '../replica-sets.ts';
import { hasCanaryPods, podsForWeight } from './observe.ts';
import { haveWeight } from './routes.ts';
import { isPinnedTo, pinOf } from './selectors.ts';
import type { Traffic } from './state.ts';

/** A new pod would otherwise get traffic from a Service that selects all revisions. */
const arePinned = ({ stableService, canaryService }: Traffic): boolean =>
  pinOf(stableService) !== undefined && pinOf(canaryService) !== undefined;

/** A canary shrinks only with `replicas`, because its pods may be serving. */
function canarySize(traffic: Traffic, canary: ReplicaSet, { isBlocked, record }: BaseSnapshot): number {
  const { goal, next, problem, budget } = traffic;
  const kept = Math.min(sizeOf(canary), budget.replicas);
  if (!arePinned(traffic) || problem !== undefined) return kept;
  if (!isBlocked) return Math.max(kept, goal.pods);
  // Scaling continues while the rollout is held.
  const hasOwnSize = record?.last?.allowance.traffic?.canaryReplicas !== undefined;
  return hasOwnSize ? kept : Math.max(kept, podsForWeight(next.weight, budget.replicas));
}

export function planTrafficSizes(traffic: Traffic, base: BaseSnapshot): Sizes {
  const { stable, canary, stableService, canaryService, selected, isQuiet } = traffic;
  const { replicas } = traffic.budget;
  const sizeFor = (set: ReplicaSet): number => {
    if (set === stable) return replicas;
    // The previous stable revision can get all traffic until the hand-over has moved the stable Service.
    if (set === selected.byStable && isActive(set)) return replicas;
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
export const isBackAtRest = ({ isStableAlone, stableService, canaryService }: Traffic): boolean =>
  isStableAlone && (pinOf(stableService) ?? pinOf(canaryService)) === undefined;

export function isTrafficReached(traffic: Traffic, base: BaseSnapshot): boolean {
  const { phase, stable, canary, goal, next, pairs, isSettled, budget } = traffic;
  if (base.isBlocked) return false;
  if (canary === undefined) return isBackAtRest(traffic) && availableOf(stable) === budget.replicas;
  const hasItsWeight = next.weight === goal.weight && haveWeight(pairs, goal.weight);
  const isRouted = arePinned(traffic) && (phase === 'serving' || !isActive(canary)) && hasItsWeight && isSettled;
  return isRouted && base.sets.includes(canary) && hasCanaryPods(traffic) && next.isInterrupted === undefined;
}

/** Counts only the pods that get requests, because idle ones would hide an outage. */
export function isTrafficAvailable({ selected, pairs, next, budget }: Traffic, { sets }: BaseSnapshot): boolean {
  const { byStable, byCanary } = selected;
  const weight = pairs.length > 0 ? next.weight : 0;
  if (byStable === undefined || byCanary === undefined) return sumOf(sets, availableOf) >= budget.minAvailable;
  const serving = [...new Set([...(weight < 100 ? [byStable] : []), ...(weight > 0 ? [byCanary] : [])])];
  const hasEmptySide = budget.minAvailable > 0 && serving.some((set) => availableOf(set) === 0);
  return !hasEmptySide && sumOf(serving, availableOf) >= budget.minAvailable;
}
