/** Decides the labels by which the deletion webhook and the budget select servers. */
import { HELD_LABEL, PROTECTED_LABEL } from '../../crds/api.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { isDraining } from '../admission/drains.ts';
import { isRemovalAllowed } from '../admission/protection.ts';
import { isClaimed } from '../claims/claim.ts';
import { isPlayerGuard } from '../kinds.ts';
import { mayHavePlayers } from '../pods/player-state.ts';
import { isActive } from '../pods/predicates.ts';
import { holdsUpDrains } from '../pods/protected.ts';
import { hasController } from '../util/ownership.ts';

interface Surroundings {
  workload?: WorkloadOrGuard;
  node?: Node;
  hasBudget: boolean;
}

/** The labels to merge into the pod's. Undefined if they are right. */
export function planLabels(pod: Pod, { workload, node, hasBudget }: Surroundings): object | undefined {
  // The cache may lack a new workload, and a deleted one must not leave its servers unprotected.
  if (!isActive(pod) || (workload === undefined && hasController(pod))) return undefined;
  const isInUse = (isClaimed(pod) || mayHavePlayers(pod)) && !isRemovalAllowed(pod);
  const changes = Object.entries({
    [PROTECTED_LABEL]: workload !== undefined && !isPlayerGuard(workload) && holdsUpDrains(workload),
    // On a draining node the webhook decides alone, and an autoscaler must not give up at the budget.
    [HELD_LABEL]: workload !== undefined && hasBudget && isInUse && !isDraining(node),
  }).filter(([key, isWanted]) => pod.metadata.labels?.[key] !== (isWanted ? 'true' : undefined));
  if (changes.length === 0) return undefined;
  return Object.fromEntries(changes.map(([key, isWanted]) => [key, isWanted ? 'true' : null]));
}
