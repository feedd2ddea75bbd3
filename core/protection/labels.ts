/** Decides the labels by which the deletion webhook and the budget select servers. */
import { HELD_LABEL, PROTECTED_LABEL } from '../../crds/api.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { isDraining } from '../admission/drains.ts';
import { isRemovalAllowed } from '../admission/protection.ts';
import { planAutoscalerAnnotations } from '../claims/autoscalers.ts';
import { isClaimed } from '../claims/claim.ts';
import { isPlayerGuard } from '../kinds.ts';
import { mayHavePlayers } from '../pods/player-state.ts';
import { isActive } from '../pods/predicates.ts';
import { holdsUpDrains } from '../pods/protected.ts';
import { hasController } from '../util/ownership.ts';
import { AKS_NODE_LABEL } from '../well-known-keys.ts';

interface Surroundings {
  workload?: WorkloadOrGuard;
  node?: Node;
  hasBudget: boolean;
}

export const isInUse = (pod: Pod): boolean => (isClaimed(pod) || mayHavePlayers(pod)) && !isRemovalAllowed(pod);

/** On a draining node the webhook decides alone, and an autoscaler must not give up at the budget. */
const keepsNode = (pod: Pod, { node, hasBudget }: Surroundings): boolean =>
  hasBudget && isInUse(pod) && !isDraining(node);

/** AKS refuses to start an upgrade while any budget allows no disruption. */
const isOnAks = ({ node }: Surroundings): boolean => node?.metadata.labels?.[AKS_NODE_LABEL] !== undefined;

/** Without the budget, the Cluster Autoscaler would start to drain a guarded server in use. It leaves game workloads alone. */
export const planGuardAnnotations = (pod: Pod, surroundings: Surroundings): object | undefined =>
  planAutoscalerAnnotations(pod, isOnAks(surroundings) && keepsNode(pod, surroundings) ? 'claimed' : undefined, true);

/** The labels to merge into the pod's. Undefined if they are right. */
export function planLabels(pod: Pod, surroundings: Surroundings): object | undefined {
  const { workload } = surroundings;
  // The cache may lack a new workload, and a deleted one must not leave its servers unprotected.
  if (!isActive(pod) || (workload === undefined && hasController(pod))) return undefined;
  const changes = Object.entries({
    [PROTECTED_LABEL]: workload !== undefined && !isPlayerGuard(workload) && holdsUpDrains(workload),
    [HELD_LABEL]: workload !== undefined && keepsNode(pod, surroundings) && !isOnAks(surroundings),
  }).filter(([key, isWanted]) => pod.metadata.labels?.[key] !== (isWanted ? 'true' : undefined));
  if (changes.length === 0) return undefined;
  return Object.fromEntries(changes.map(([key, isWanted]) => [key, isWanted ? 'true' : null]));
}
