/**
 * Shortens the simulation of a large workload. Updating 10,000 pods one at a time takes 10,000 plans of 10,000 pods
 * each. A higher `maxUnavailable` changes the pace but not the outcome, except at the end of a surge.
 */
import type { GameWorkload } from '../../crds/game-workload.ts';
import { isGameStatefulSet } from '../workload/kinds.ts';
import type { Plan } from '../workload/plan/types.ts';

export interface SimulationProgress {
  limits: Plan['resolved'];
  /** The old pods that the partition lets be updated. */
  remaining: number;
  usesSurge: boolean;
}

/** The last waves keep their real size, because they decide which pods a surge replaces. */
const EXACT_LAST_WAVES = 2;

export function withWiderBudget(
  workload: GameWorkload,
  { limits, remaining, usesSurge }: SimulationProgress,
): GameWorkload {
  const { maxSurge, replicas } = limits;
  const wave = limits.maxUnavailable + maxSurge;
  const skipped = Math.max(0, Math.floor(remaining / wave) - EXACT_LAST_WAVES) * wave;
  const budget = { maxSurge, maxUnavailable: usesSurge ? limits.maxUnavailable + skipped : replicas };
  if (!isGameStatefulSet(workload))
    return { ...workload, spec: { ...workload.spec, updateStrategy: { ...workload.spec.updateStrategy, ...budget } } };
  const { updateStrategy } = workload.spec;
  const rollingUpdate = { ...updateStrategy?.rollingUpdate, ...budget };
  return {
    ...workload,
    spec: { ...workload.spec, podManagementPolicy: 'Parallel', updateStrategy: { ...updateStrategy, rollingUpdate } },
  };
}
