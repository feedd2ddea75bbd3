/** Lets running pods be the canary while a quota or a policy refuses new ones. An update in place needs no new pod. */
import { getRejectedCreateNames } from './create-limits.ts';
import type { PlanSnapshot } from './snapshot.ts';
import { createDiffLookup, isRecreated } from './updates.ts';

/**
 * Counts the missing pods that count as old ones, and so must get the stable revision. `filled` replicas have a pod. A
 * partition that is a number promises that many old pods, so it never counts them. At least one running pod stays old.
 */
export function countUncreatable(snapshot: PlanSnapshot, filled: number): number {
  const { input, limits, old, isPaused, splitsWhilePaused: sizesCanary } = snapshot;
  const rejected = getRejectedCreateNames(input).length;
  if (rejected === 0 || isPaused || !sizesCanary) return 0;
  const missing = limits.replicas - filled - (input.issued.length - rejected);
  if (missing <= 0 || missing >= limits.partition) return 0;
  const diffOf = createDiffLookup(snapshot);
  return old.some((view) => isRecreated(snapshot, diffOf(view))) ? 0 : missing;
}
