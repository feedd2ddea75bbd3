/**
 * What claims change in the plan of a GameDeployment: which pods count as replicas, and the limits for those.
 * See docs/adr/0044-claims.md.
 */

import type { IntOrString, Pod } from '../../../../crds/kubernetes.ts';
import { claimExpiresAtMs, claimedAtMs, fleetOf, isClaimed, isOffered, isRetired } from '../../../claims/claim.ts';
import { findAbortedRevision, findWhySpent } from '../../../claims/spent.ts';
import { describeContainerFailure, isActive, isTerminal, revisionOf } from '../../../pods/predicates.ts';
import { factsOf } from '../../../reasons.ts';
import { findCondition } from '../../../util/conditions.ts';
import { Budget } from '../budget.ts';
import { getLifecycleHook } from '../hooks/pod-hooks.ts';
import { resolveBudgets, resolveDeploymentLimits, type WorkloadLimits } from '../limits.ts';
import { isOnUnreachableNode, type PodView } from '../pod-view.ts';
import type { PlanSnapshot } from '../snapshot.ts';
import type { PlanInput } from '../types.ts';
import { areUpdatesHalted } from '../updates.ts';

/** The pods that do not count as replicas. */
export interface SetAside {
  /** Only the active ones. */
  claimed: Pod[];
  /** The pods that will never be offered again, each with the reason. */
  spent: ReadonlyMap<Pod, string>;
  /** Idle pods on nodes that are not Ready. Kubernetes evicts them only after minutes, and they may come back. */
  lost: ReadonlySet<Pod>;
  /** Terminal pods whose replacement must not wait for a backoff: those of an aborted revision. */
  finished: ReadonlySet<Pod>;
}

export const isSetAside = (pod: Pod, { spent, lost, finished }: SetAside): boolean =>
  isClaimed(pod) || spent.has(pod) || lost.has(pod) || finished.has(pod);

/** An abort gives the stable revision as the allowance. In outage mode other states do so too, and the status tells. */
function findAborted({ workload, allowance, isOutage, stableRevision, updateRevision }: PlanInput): string | undefined {
  if (isOutage) return findAbortedRevision(workload);
  const isReturning = allowance?.revision === stableRevision && !allowance.paused;
  return isReturning && updateRevision !== stableRevision ? updateRevision : undefined;
}

/** Returns undefined for an ordinary workload. One that is no longer a fleet keeps its claimed pods. */
export function setPodsAside(input: PlanInput): SetAside | undefined {
  const { workload, pods, nodes } = input;
  const { fleet, scaleStrategy } = workload.spec;
  if (fleet === undefined && !pods.some((pod) => isClaimed(pod) || isRetired(pod))) return undefined;
  const abortedRevision = findAborted(input);
  const listed = new Set(scaleStrategy?.podsToDelete);
  const finished = new Set(pods.filter((pod) => fleet && isTerminal(pod) && revisionOf(pod) === abortedRevision));
  const aside = { claimed: [] as Pod[], spent: new Map<Pod, string>(), lost: new Set<Pod>(), finished };
  for (const pod of pods.filter(isActive)) {
    if (isClaimed(pod)) aside.claimed.push(pod);
    else if (fleet !== undefined || isRetired(pod)) {
      const node = nodes[pod.spec.nodeName ?? ''];
      const isCordoned = node?.ready === true && node.isCordoned === true;
      const why = findWhySpent(pod, { workload, abortedRevision, isCordoned, isListed: listed.has(pod.metadata.name) });
      if (why !== undefined) aside.spent.set(pod, why);
      else if (node?.ready === false) aside.lost.add(pod);
    }
  }
  return aside;
}

/**
 * Shrinks the buffer to the room below `maxPods`. The partition then rounds up, or a nearly full fleet would give every
 * new match to the canary. One canary pod is allowed, so that the step can be reached.
 */
export function resolveFleetLimits(
  { workload: { spec }, allowance, omitted }: PlanInput,
  partition: IntOrString | undefined,
  { claimed, spent, lost }: SetAside,
): WorkloadLimits {
  const limits = resolveDeploymentLimits(spec, partition);
  const { maxPods = Number.POSITIVE_INFINITY } = spec.fleet ?? {};
  const claims = claimed.length + (omitted?.count(({ isClaimed }) => isClaimed) ?? 0);
  const room = Math.max(0, maxPods - claims - spent.size - lost.size);
  if (room >= limits.replicas + limits.maxSurge) return limits;
  const replicas = Math.min(limits.replicas, room);
  const budgets = resolveBudgets({ ...spec.updateStrategy, maxSurge: room - replicas }, replicas);
  const share = replicas === 0 ? 0 : Math.ceil((limits.partition * replicas) / limits.replicas);
  const isCanary = (pod: Pod): boolean => revisionOf(pod) === allowance?.revision;
  const needsCanary = replicas > 0 && limits.partition < limits.replicas && !claimed.some(isCanary);
  return { ...limits, ...budgets, replicas, partition: needsCanary ? Math.min(share, replicas - 1) : share };
}

export const claimedViewsOf = ({ setAside }: PlanSnapshot): PodView[] => setAside.filter(({ pod }) => isClaimed(pod));

/** A claimed pod may be unready because it is full, so only a failure counts against it. */
export const isServingMatch = (view: PodView): boolean =>
  isClaimed(view.pod) && !isOnUnreachableNode(view) && describeContainerFailure(view.pod) === undefined;

const hasServed = (view: PodView): boolean => view.isAvailable || isClaimed(view.pod);

/**
 * Claims replace pods whatever the budget says. Until a pod of the target revision serves, the partition therefore keeps
 * all pods that an ordinary update would not have touched yet.
 */
export function getGuardedPartition({ limits, active, setAside, target, stable }: PlanSnapshot, surge: number): number {
  if (target === stable) return limits.partition;
  const serving = [...active.filter(({ isAvailable }) => isAvailable), ...setAside.filter(isServingMatch)];
  const isUnproven = serving.length > 0 && serving.every(({ revision }) => revision !== target);
  // A change of metadata gets no surge, and must reach one pod even if maxUnavailable is 0.
  const tried = Math.max(limits.maxUnavailable, surge === 0 ? 1 : 0);
  return isUnproven ? Math.max(limits.partition, limits.replicas - tried) : limits.partition;
}

/** Whether claims must be refilled with the stable revision, or they would go on with an update that has been stopped. */
export function isContained(snapshot: PlanSnapshot): boolean {
  const { workload, isOutage } = snapshot.input;
  if (fleetOf(workload) === undefined) return false;
  if (areUpdatesHalted({ ...snapshot, isPaused: false })) return true;
  const { reason } = findCondition(workload.status?.conditions, 'Paused', 'True') ?? {};
  // Unlike a pause step, the other halts mean that somebody doubts the target revision.
  const isDoubted = factsOf(reason).isHalt === true && reason !== 'PausedByCanaryPauseStep';
  return (snapshot.isPaused || isOutage === true) && isDoubted;
}

/** Creation timestamps are whole seconds. */
const TIMESTAMP_RESOLUTION_MS = 1_000;

/**
 * A lower bound on the claims whose replacements are not available yet. A claim that is newer than every pod that has
 * served cannot have one.
 */
function countOpenClaims(snapshot: PlanSnapshot): number {
  const { active, limits, input } = snapshot;
  const claimed = claimedViewsOf(snapshot);
  const served = [...active, ...claimed].filter(hasServed);
  const newestMs = served.reduce((newest, { createdAtMs }) => Math.max(newest, createdAtMs), 0);
  const isOpen = ({ pod }: PodView): boolean =>
    claimedAtMs(pod) >= newestMs + TIMESTAMP_RESOLUTION_MS && claimedAtMs(pod) <= input.nowMs;
  const starting = active.filter((view) => !view.isAvailable && view.stage.stage === 'none' && !isOffered(view.pod));
  return Math.min(claimed.filter(isOpen).length, starting.length + Math.max(0, limits.replicas - active.length));
}

/** Whether a move has withdrawn the pod's offer. */
export const isWithdrawnByMove = ({ mark, postUpdateMark, resize, stage }: PodView): boolean =>
  (mark ?? postUpdateMark ?? resize) !== undefined || stage.stage !== 'none';

/** Protects the free pods. One that is ready, but not offered yet, takes a slot without giving one. */
export function createFleetBudget(snapshot: PlanSnapshot): Budget {
  const { active, limits } = snapshot;
  const minFree = limits.replicas - limits.maxUnavailable;
  const credit = Math.min(countOpenClaims(snapshot), Math.max(0, Math.floor(minFree / 2)));
  const offered = active.filter(({ pod }) => isOffered(pod));
  return new Budget(offered, minFree - credit, (view) => !isOffered(view.pod) && isWithdrawnByMove(view));
}

/** Chooses the spent pods, and the claimed ones that are listed or expired, each with the reason. */
export function findPodsToRemove(snapshot: PlanSnapshot, input: PlanInput, { spent }: SetAside): Map<PodView, string> {
  const { workload, nowMs } = input;
  const listed = new Set(workload.spec.scaleStrategy?.podsToDelete);
  const hasHook = getLifecycleHook(workload, 'predelete') !== undefined;
  const findWhy = ({ pod, name, isNodeReady }: PodView): string | undefined => {
    if (!isClaimed(pod)) return spent.get(pod);
    if (listed.has(name)) return 'it is listed in spec.scaleStrategy.podsToDelete';
    // Only the hook can tell that the match is over.
    const canAsk = hasHook && isNodeReady && pod.status?.phase === 'Running';
    const isExpired = claimExpiresAtMs(pod, workload.spec.fleet) <= nowMs;
    return canAsk && isExpired ? 'its claim is older than spec.fleet.claimSeconds' : undefined;
  };
  const reasons = snapshot.setAside.map((view) => [view, findWhy(view)] as const);
  return new Map(reasons.filter((entry): entry is [PodView, string] => entry[1] !== undefined));
}
