/** Decides whether evicting or deleting a pod must wait at all. */

import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { claimExpiresAtMs, fleetOf, isClaimed, isOffered, isOpen, isRetired, isShared } from '../claims/claim.ts';
import { advanceStop } from '../game-stop/advance.ts';
import { decideStop } from '../game-stop/decide.ts';
import { needsQuery } from '../game-stop/last-check.ts';
import { findRemovalCause } from '../game-stop/occasion.ts';
import { readServer } from '../game-stop/server.ts';
import { readServerState } from '../game-stop/server-state.ts';
import type { Stop } from '../game-stop/types.ts';
import { isPlayerGuard } from '../kinds.ts';
import { isSkippedByKarpenter } from '../pods/autoscaler-annotations.ts';
import { readHookRecord } from '../pods/hooked-game.ts';
import { getMoveMark, isWaitMark } from '../pods/marks.ts';
import { conditionOf, hasStarted, isActive, isNodeReady } from '../pods/predicates.ts';
import { holdsUpDrains } from '../pods/protected.ts';
import { ALLOW_REMOVAL_ANNOTATION, WITHOUT_HOOK_ANNOTATION } from '../pods/stop-commands.ts';
import { isControlledBy } from '../util/ownership.ts';
import { KARPENTER_TAINT } from '../well-known-keys.ts';
import { isDeletedWithPods, isRestartRequested } from './requests.ts';

/** What must happen before a pod is removed. If no field is set, it may be removed at once. */
interface Protection {
  /** The claim must end. */
  isBlockedByClaim?: boolean;
  /** The pod must be labeled `retired`, or be closed if it is shared. Otherwise it could be claimed between the review and its removal. */
  mustRetire?: boolean;
  /** `decideRemoval` must judge the pod's HookRuns and players. */
  mustAsk?: boolean;
  /** Once the removal is allowed, the expired claim must end. Otherwise it could be joined before the pod is deleted. */
  mustEndClaim?: boolean;
}

/** Undefined for a removal that Holdfast has no say in. */
export function toEviction(
  pod: Pod,
  workload: WorkloadOrGuard,
  node: Node | undefined,
  nowMs: number,
): Stop | undefined {
  const isOwn = isPlayerGuard(workload) || isControlledBy(pod, workload.metadata);
  if (!isActive(pod) || !isOwn) return undefined;
  const isOverridden = skipsHook(pod) || isDisruptedInvoluntarily(pod);
  return {
    cause: 'eviction',
    hookCause: findRemovalCause(pod, workload, {
      isOwnerDeleted: isDeletedWithPods(workload),
      isRestart: isRestartRequested(pod),
    }),
    pod,
    workload,
    isNodeReady: node !== undefined && isNodeReady(node),
    nowMs,
    isForced: isOverridden || isRemovalAllowed(pod),
    isOverridden,
  };
}

export function getProtection(stop: Stop): Protection {
  const { pod, workload } = stop;
  const decision = decideStop(stop);
  if (decision.next === 'claim') return { isBlockedByClaim: true };
  const mustAsk = decision.next !== 'stop' || needsQuery(decision.permit) || mayBeInHook(stop);
  // An offer outlasts `spec.fleet` until the leader withdraws it.
  const isClaimable =
    isOffered(pod) || isOpen(pod) || (fleetOf(workload) !== undefined && !isRetired(pod) && !isClaimed(pod));
  // A forced pod takes no new match while its hook has its last attempt.
  const goesNow = stop.isForced && decision.next === 'stop';
  const mayServe = !goesNow && !['lost', 'down', 'restarting'].includes(readServerState(stop).process);
  const isExpired = isClaimed(pod) && !isShared(pod) && claimExpiresAtMs(pod, fleetOf(workload)) <= stop.nowMs;
  return {
    ...(isClaimable && hasStarted(pod) && mayServe && { mustRetire: true }),
    ...(mustAsk && { mustAsk }),
    ...(isExpired && mayServe && !stop.isForced && { mustEndClaim: true }),
  };
}

/** The hook of an update or of another removal may be saving, although the removal has no hook of its own. */
function mayBeInHook({ pod, isOverridden }: Stop): boolean {
  const mark = getMoveMark(pod);
  return !isOverridden && ((mark !== undefined && !isWaitMark(mark)) || readHookRecord(pod)?.hookRun !== undefined);
}

/** Whether a forced removal needs nothing of Holdfast: it has no hook, and none of the pod's hooks is in a step. */
export function mayGoAtOnce(stop: Stop, runs: readonly HookRun[]): boolean {
  return advanceStop(readServer(stop.pod, stop, stop.nowMs), { ...stop, runs: [], rivals: runs }).next === 'stop';
}

/** The annotation that Holdfast gives such pods stops a consolidation, but not the deletion of a node for other reasons. */
export const isExposedToKarpenter = (workload: WorkloadOrGuard): boolean =>
  holdsUpDrains(workload) && isSkippedByKarpenter(workload.spec.template?.spec);

export const KARPENTER_FIX = `Name the keys in spec.template.spec.tolerations, and leave out ${KARPENTER_TAINT}.`;

export const skipsHook = (pod: Pod): boolean => pod.metadata.annotations?.[WITHOUT_HOOK_ANNOTATION] === 'true';

/** Whether a removal waits for neither the claim nor the players. */
export const isRemovalAllowed = (pod: Pod): boolean =>
  skipsHook(pod) || pod.metadata.annotations?.[ALLOW_REMOVAL_ANNOTATION] === 'true';

/** These removals can wait. */
const VOLUNTARY_REASONS: readonly unknown[] = ['EvictionByEvictionAPI', 'DeletionByTaintManager'];

/** Schedulers, kubelets and the pod garbage collector set this condition before they delete a pod. */
function isDisruptedInvoluntarily(pod: Pod): boolean {
  const condition = conditionOf(pod, 'DisruptionTarget');
  return condition?.status === 'True' && !VOLUNTARY_REASONS.includes(condition.reason);
}
