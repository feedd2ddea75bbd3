/** Resolves maxSurge and maxUnavailable. */
import type { RollingBudget } from '../../crds/deployment.ts';
import { resolveIntOrPercent } from '../util/int-or-percent.ts';

export interface Budget {
  replicas: number;
  /** The limit on the sum of all ReplicaSet sizes. */
  maxTotal: number;
  minAvailable: number;
  /** False for the Recreate strategy. */
  isRolling: boolean;
}

/** `rolling` is undefined for the Recreate strategy. */
export function resolveBudget(replicas: number, rolling: RollingBudget | undefined): Budget {
  if (rolling === undefined) return { replicas, maxTotal: replicas, minAvailable: replicas, isRolling: false };
  const surge = resolveIntOrPercent(rolling.maxSurge, replicas, 'up') ?? 0;
  const resolved = resolveIntOrPercent(rolling.maxUnavailable, replicas, 'down') ?? 0;
  // Rounding can make both zero, and no pod could be replaced then.
  const unavailable = surge === 0 && resolved === 0 ? 1 : resolved;
  return { replicas, maxTotal: replicas + surge, minAvailable: Math.max(0, replicas - unavailable), isRolling: true };
}
