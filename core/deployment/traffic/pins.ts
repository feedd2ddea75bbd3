/** Decides which revision each of the two Services selects. Undefined stands for all revisions. */
import type { ReplicaSet } from '../../../crds/deployment.ts';
import type { BaseSnapshot } from '../base-snapshot.ts';
import { availableOf, isActive } from '../replica-sets.ts';
import { haveWeight } from './routes.ts';
import type { Traffic } from './state.ts';

export interface Pins {
  stable?: ReplicaSet;
  canary?: ReplicaSet;
}

/** A new ReplicaSet counts as empty only once it is observed. Pinning meanwhile would get a faulty route rewritten. */
const isBlockedAtRest = ({ problem, selected, stable }: Traffic, { sets }: BaseSnapshot): boolean =>
  problem !== undefined &&
  (selected.byStable ?? selected.byCanary) === undefined &&
  sets.every((set) => set === stable || !(isActive(set) || set.status?.replicas));

/** It leaves other pods only for pods that can take their place. */
function pinStableService(
  { stable, selected, budget, stableService }: Traffic,
  { sets }: BaseSnapshot,
): Pins['stable'] {
  const { byStable } = selected;
  const hasEnough = availableOf(stable) >= Math.min(budget.replicas, Math.max(1, budget.minAvailable));
  const reached = byStable ? [byStable] : stableService?.spec?.selector ? sets : [];
  return hasEnough || !reached.some((set) => set !== stable && availableOf(set) > 0) ? stable : byStable;
}

/** It selects the canary only while that has a pod, so that a rule for testers always gets an answer. */
function pinCanaryService(traffic: Traffic, { isRecordNew }: BaseSnapshot): Pins['canary'] {
  const { phase, stable, canary, selected, pairs, next, isQuiet } = traffic;
  const { byCanary: current } = selected;
  // With a weight that the gateway may still use, the canary would get requests that no step has allowed.
  const mayEnter = phase === 'pinning' && next.isDrained && !isRecordNew;
  if (mayEnter && canary !== undefined && availableOf(canary) > 0) return canary;
  if (current === undefined || (availableOf(current) === 0 && availableOf(stable) > 0)) return stable;
  // Some gateways fail requests while the endpoints of a Service are swapped.
  const isIdle = next.isDrained || (isQuiet && next.weight === 0 && haveWeight(pairs, 0));
  return current !== canary && isIdle && !isRecordNew ? stable : current;
}

/** A rollout moves no pin before its record is stored. A revert does, because the leader stores none while Temporal is down. */
export function choosePins(traffic: Traffic, base: BaseSnapshot): Pins {
  const { phase, selected, isStableAlone } = traffic;
  const { isRecordNew } = base;
  if (isRecordNew && isStableAlone) return { stable: selected.byStable, canary: selected.byCanary };
  if (phase === 'atRest' || isBlockedAtRest(traffic, base)) return {};
  const kept = isRecordNew && !base.record?.rolledBack ? selected.byStable : undefined;
  return { stable: kept ?? pinStableService(traffic, base), canary: pinCanaryService(traffic, base) };
}
