/** Resolves the partition of a Deployment's allowance to pod counts. */
import { partitionAt } from '../rollout/allowance.ts';
import { resolveIntOrPercent } from '../util/int-or-percent.ts';
import type { Budget } from './budget.ts';
import type { StoredAllowance } from './rollout-record.ts';

export interface Split {
  /** The number of pods that may stay in the stable ReplicaSet. */
  partition: number;
  /** The target gets this many pods, also if that takes a surge. */
  minUpdated: number;
}

interface PartitionInput {
  budget: Budget;
  last: StoredAllowance | undefined;
  hasSteps: boolean;
}

/** A percentage between 0 and 100 asks for both revisions, so rounding leaves each at least one pod. */
export function resolvePartition({ budget, last, hasSteps }: PartitionInput): Split {
  const { replicas, maxTotal } = budget;
  const written = last ? partitionAt(last.allowance, replicas) : hasSteps ? '100%' : 0;
  const partition = resolveIntOrPercent(written, replicas, 'down') ?? 0;
  const isRoundedAway = partition === 0 && Number.parseInt(String(written), 10) > 0;
  return isRoundedAway && replicas > 0 && maxTotal > 1 ? { partition: 1, minUpdated: 1 } : { partition, minUpdated: 0 };
}
