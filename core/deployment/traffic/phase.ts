/** Names the situation of a rollout's traffic. It is derived for each plan, so a crash cannot leave it behind. */
import { availableOf } from '../replica-sets.ts';
import type { Observation } from './observe.ts';
import { haveWeight } from './routes.ts';
import type { Settling } from './settling.ts';

type Phase =
  /** Only the stable revision has pods, and no canary may start. The Services are as in their manifests. */
  | 'atRest'
  /** A canary is on trial, but the canary Service does not reach a pod of it yet. The weight is 0. */
  | 'pinning'
  /** The canary Service reaches the canary, which gets its step's weight. */
  | 'serving'
  /** The canary has become the stable revision, and keeps its weight until the stable Service has it too. */
  | 'handingOver'
  /** Requests leave the other revisions, whose pods are then removed. The weight is 0. */
  | 'withdrawing';

export interface Situation extends Observation, Settling {
  phase: Phase;
}

export function phaseOf(observed: Observation, { isQuiet }: Settling): Phase {
  const { stored, pairs, stable, canary, selected, problem } = observed;
  const weight = stored?.weight ?? 0;
  // Weights that were reset have moved the requests already.
  const isMoved = selected.byStable === stable && (isQuiet || !haveWeight(pairs, weight));
  const keepsWeight = weight > 0 && problem === undefined && availableOf(stable) > 0 && !isMoved;
  if (keepsWeight && selected.byCanary === stable) return 'handingOver';
  if (observed.isServing) return 'serving';
  if (canary !== undefined && problem === undefined) return 'pinning';
  return observed.isStableAlone ? 'atRest' : 'withdrawing';
}
