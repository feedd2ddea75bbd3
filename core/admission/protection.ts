/** Decides whether evicting or deleting a pod must wait for its claim or its pre-delete hook. */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { HookStep } from '../../crds/hook-step.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { claimExpiresAtMs, fleetOf, isClaimed, isClaimedForPlayers, isOffered, isRetired } from '../claims/claim.ts';
import { hasGameExited } from '../claims/exit.ts';
import { gameCannotStart } from '../players/game.ts';
import { isSkippedByKarpenter } from '../pods/autoscaler-annotations.ts';
import {
  conditionOf,
  getReadinessGateState,
  hasStarted,
  isNodeReady,
  isReady,
  isTerminating,
} from '../pods/predicates.ts';
import { controllerOf } from '../util/ownership.ts';
import { KARPENTER_TAINT } from '../well-known-keys.ts';
import { getLifecycleHook } from '../workload/plan/hooks/pod-hooks.ts';

/** `"true"` on a pod lets it be evicted or deleted in spite of its claim and its hook. */
export const ALLOW_REMOVAL_ANNOTATION = 'holdfast.dev/allow-removal';

/** What must happen before a pod is removed. If no field is set, it may be removed at once. */
export interface Protection {
  /** The claim must end. */
  isHeldByClaim?: boolean;
  /** The pod must be labeled `retired`, or it could be claimed between the review and its removal. */
  mustRetire?: boolean;
  hook?: HookStep;
}

export function getProtection(pod: Pod, workload: GameWorkload, node: Node | undefined, nowMs: number): Protection {
  if (isRemovalAllowed(pod) || isDisruptedInvoluntarily(pod) || !mayHavePlayers(pod, workload, node)) return {};
  const hook = getLifecycleHook(workload, 'predelete');
  const fleet = fleetOf(workload);
  // No match has to end for Holdfast's own claim, so the hook decides, and may have a deadline.
  if (isClaimed(pod) && !isClaimedForPlayers(pod))
    return hook !== undefined && nowMs >= claimExpiresAtMs(pod, fleet) ? { hook } : { isHeldByClaim: true };
  // An offer outlasts `spec.fleet` until the leader withdraws it.
  const isClaimable = isOffered(pod) || (fleet !== undefined && !isRetired(pod));
  return isClaimable ? { mustRetire: true, hook } : { hook };
}

/** Whether a drain has matches or a hook to wait for. */
export const holdsUpDrains = (workload: GameWorkload): boolean =>
  (fleetOf(workload) ?? getLifecycleHook(workload, 'predelete')) !== undefined;

/** The annotation that Holdfast gives such pods stops a consolidation, but not the deletion of a node for other reasons. */
export const isExposedToKarpenter = (workload: GameWorkload): boolean =>
  holdsUpDrains(workload) && isSkippedByKarpenter(workload.spec.template?.spec);

export const KARPENTER_FIX = `Name the keys in spec.template.spec.tolerations, and leave out ${KARPENTER_TAINT}.`;

export const isRemovalAllowed = (pod: Pod): boolean => pod.metadata.annotations?.[ALLOW_REMOVAL_ANNOTATION] === 'true';

/** Whether a removal could end a match, whether or not anything can make that removal wait. */
export function mayHavePlayers(pod: Pod, workload: GameWorkload, node: Node | undefined): boolean {
  if (isTerminating(pod) || !isRunning(pod) || hasGameExited(pod)) return false;
  if (node === undefined || !isNodeReady(node)) return false;
  return !isTerminating(workload) && workload.metadata.uid === controllerOf(pod)?.uid;
}

/**
 * A crash-looping pod has phase Running, but nothing in it can answer a hook. A pod that is only between two images
 * still holds its state.
 */
function isRunning(pod: Pod): boolean {
  if (!hasStarted(pod)) return false;
  const states = (pod.status?.containerStatuses ?? []).map(({ state }) => state);
  if (states.some((state) => state?.running !== undefined)) return true;
  const isBackingOff = states.some((state) => state?.waiting?.reason?.endsWith('BackOff'));
  return getReadinessGateState(pod) === 'closed' && !isBackingOff;
}

/** Schedulers, the taint manager and the pod garbage collector set this condition before they delete a pod. */
function isDisruptedInvoluntarily(pod: Pod): boolean {
  const condition = conditionOf(pod, 'DisruptionTarget');
  return condition?.status === 'True' && condition.reason !== 'EvictionByEvictionAPI';
}

/** The Warning for a pod whose hook, if it has one, has not passed. `pod` is the last state before the removal. */
export function describeEarlyRemoval(
  pod: Pod,
  workload: GameWorkload,
): { reason: string; message: string } | undefined {
  const { name } = pod.metadata;
  const describe = (reason: string, when: string) => ({
    reason,
    message: `Pod ${name} was removed ${when}${describeCause(pod)}.`,
  });
  // `podsToDelete` ends a claim on purpose.
  const isListed = workload.kind === 'GameDeployment' && workload.spec.scaleStrategy?.podsToDelete?.includes(name);
  if (isClaimed(pod) && !isListed) return describe('RemovedWhileClaimed', 'while it was claimed');
  if (gameCannotStart(pod, workload, true)) return undefined;
  // Holdfast itself replaces the idle servers that do not become ready, without their hook.
  if (fleetOf(workload) !== undefined && !isClaimed(pod) && !isReady(pod)) return undefined;
  return (
    getLifecycleHook(workload, 'predelete') && describe('RemovedBeforeHook', 'before its pre-delete hook had passed')
  );
}

function describeCause(pod: Pod): string {
  if (isRemovalAllowed(pod)) return `, as its annotation ${ALLOW_REMOVAL_ANNOTATION} allowed`;
  const disruption = conditionOf(pod, 'DisruptionTarget');
  return disruption?.status === 'True' ? ` (${disruption.reason})` : '';
}
