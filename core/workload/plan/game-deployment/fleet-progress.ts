/** Judges a fleet. Some replacements are always starting while claims come, so the rules for a settled workload do not fit. */

import { CLAIM_POLICY, VALUES_ANNOTATION } from '../../../../crds/api.ts';
import type { FleetStatus } from '../../../../crds/fleet.ts';
import {
  claimExpiresAtMs,
  claimedAtMs,
  isClaimed,
  isClaimedForPlayers,
  isFree,
  isOffered,
  isReserved,
} from '../../../claims/claim.ts';
import { countSeats, offersSeats } from '../../../claims/seats.ts';
import { findFleetSince } from '../../../claims/spent.ts';
import {
  availableAtMs,
  conditionOf,
  describeContainerFailure,
  describeInitContainerFailure,
} from '../../../pods/predicates.ts';
import { summarizeBlockers } from '../blockers.ts';
import { countByRevision, isAllowanceReached } from '../counts.ts';
import { isOnUnreachableNode, isServingMatch, type PodView } from '../pod-view.ts';
import type { Blocker, Move, Plan } from '../types.ts';
import { findCanaryShare, resolveBufferLimits } from './canary-share.ts';
import { claimedViewsOf, holderViewsOf, isContained, isWithdrawnByMove } from './fleet.ts';
import type { DeploymentSnapshot } from './types.ts';

/** `applyWaves` waits this long for the next claim. Waking the workflow for it would take a dozen history events. */
const NEXT_CLAIM_WAIT_MS = 15_000;

/** The old pods are within the partition, and enough pods of the target revision are free or claimed. */
export function isFleetAllowanceReached(snapshot: DeploymentSnapshot, moves: Move[]): boolean {
  const { active, old, limits, asked, target, outsideBuffer, outside, input } = snapshot;
  const counted = active.filter(({ pod }) => isOffered(pod));
  const claimed = outsideBuffer.filter((view) => view.revision === target && isServingMatch(view)).length;
  // A full fleet has no room for the new revision, which must not pass without having run.
  const hasRun = claimed > 0 || counted.some(({ revision, isAvailable }) => revision === target && isAvailable);
  if (!hasRun && asked.partition < asked.replicas) return false;
  const isOldPodComing = limits.partition === 0 && input.issued.some(({ revision }) => revision !== target);
  const isUnwanted = ({ pod, revision }: PodView): boolean =>
    isOffered(pod) && !(revision === target && outside?.leaving.has(pod));
  const hasSurplus = old.length > limits.partition || isOldPodComing || outsideBuffer.some(isUnwanted);
  const others = moves.filter((move) => move.act !== 'create' || move.revision !== target);
  // The limits leave out the places of these pods already.
  const holders = holderViewsOf(snapshot).filter(({ revision }) => revision === target).length;
  return isAllowanceReached(snapshot, others, { counted, claimed: claimed - holders, hasSurplus });
}

function countClaims(snapshot: DeploymentSnapshot): FleetStatus {
  const { active, outsideBuffer } = snapshot;
  const views = [...active, ...outsideBuffer];
  const [free, claimed] = [views.filter(({ pod }) => isFree(pod)), views.filter(({ pod }) => isClaimed(pod))];
  const [freeAt, claimedAt] = [countByRevision(free), countByRevision(claimed)];
  const revisions = [...new Set([...freeAt.keys(), ...claimedAt.keys()])]
    .sort()
    .map((name) => ({ name, free: freeAt.get(name) ?? 0, claimed: claimedAt.get(name) ?? 0 }));
  const totals = { free: free.length, claimed: claimed.length };
  const reserved = holderViewsOf(snapshot).filter(({ isAvailable }) => isAvailable).length;
  const derived = snapshot.input.workload.spec.fleet?.freeSeats && { replicas: snapshot.asked.replicas };
  return { ...totals, ...derived, ...(reserved > 0 && { reserved }), ...(revisions.length > 0 && { revisions }) };
}

const isStarting = (view: PodView): boolean =>
  !isOnUnreachableNode(view) &&
  conditionOf(view.pod, 'PodScheduled')?.status !== 'False' &&
  (describeContainerFailure(view.pod) ?? describeInitContainerFailure(view.pod)) === undefined;

function getFleetBlockers(
  { input, active, limits, asked, outsideBuffer, outside }: DeploymentSnapshot,
  { claimed }: FleetStatus,
): Blocker[] {
  const { fleet } = input.workload.spec;
  if (fleet === undefined) return [];
  const blockers: Blocker[] = [];
  if (input.isClaimPolicyMissing) {
    const problem = `The admission policy ${CLAIM_POLICY} or its binding is missing or not enforced, so nothing checks claims`;
    const message = `${problem}: \`holdfast install\` or the chart adds both.`;
    blockers.push({ reason: 'ClaimPolicyMissing', message });
  }
  // A rollout may be adding the seats.
  const free =
    fleet.freeSeats && input.updateRevision === input.stableRevision
      ? active.filter(({ pod }) => isFree(pod) && offersSeats(pod))
      : [];
  if (free.length > 0 && free.every(({ pod }) => countSeats(pod, fleet) === 0)) {
    const message = `No free server has a seat for spec.fleet.freeSeats: check the capacity in the annotation ${VALUES_ANNOTATION} of pod ${free[0]!.name}.`;
    blockers.push({ reason: 'NoSeats', message });
  }
  const wanted = asked.replicas - (outside?.reservations.holders.size ?? 0);
  if (limits.replicas < wanted) {
    const idle = outsideBuffer.filter(({ pod }) => !isClaimed(pod)).length;
    const others = idle === 0 ? '' : ` and ${idle} waiting to be removed`;
    const room = `which leaves room for ${limits.replicas} of ${wanted} unclaimed pods`;
    blockers.push({
      reason: 'FleetFull',
      message: `spec.fleet.maxPods is ${fleet.maxPods} with ${claimed} claimed${others}, ${room}.`,
    });
  }
  return blockers;
}

function getOfferBlockers({ input, active }: DeploymentSnapshot): Blocker[] {
  const isWaiting = (view: PodView): boolean => view.isAvailable && !isOffered(view.pod) && !isWithdrawnByMove(view);
  const pod = input.workload.spec.fleet && active.find(isWaiting)?.name;
  if (pod === undefined) return [];
  const cause = input.workload.spec.serviceTemplate
    ? 'waits for the address of its Service, or for spec.serviceTemplate.warmUpSeconds'
    : 'the leader has not offered it yet';
  return [{ reason: 'PodsNotReady', message: `Pod ${pod} is ready, but ${cause}.`, pod }];
}

/** Such a pod is not replaced, so nothing else would say what the fleet waits for. */
function getReservationBlockers(snapshot: DeploymentSnapshot): Blocker[] {
  const pod = holderViewsOf(snapshot).find(({ isAvailable }) => !isAvailable)?.name;
  if (pod === undefined) return [];
  return [{ reason: 'PodsNotReady', message: `Pod ${pod} is reserved, but not available.`, pod }];
}

/** Says why pods are starting, if a node is the reason. */
function explainReplacements({ outside, input }: DeploymentSnapshot, blocker: Blocker): Blocker {
  const [pod] = [...(outside?.lost ?? []), ...(outside?.leaving ?? [])];
  if (pod === undefined || blocker.reason !== 'PodsNotReady') return blocker;
  const { nodeName = '' } = pod.spec;
  const node = input.nodes[nodeName];
  const cause = node?.ready
    ? 'is being emptied, and its free pods stay until others are free'
    : `is ${node ? 'not Ready' : 'gone'}, so its idle pods are replaced`;
  return { ...blocker, message: `Node ${nodeName} ${cause}. ${blocker.message}` };
}

/** Whether the fleet is healthy, apart from pods that are starting in place of claimed ones. */
function isOnlyRefilling(snapshot: DeploymentSnapshot, { free, claimed }: FleetStatus, { trouble }: Plan): boolean {
  const { asked, terminal, unavailable, outsideBuffer } = snapshot;
  const hasRoom = free > 0 || outsideBuffer.some((view) => isReserved(view.pod) && isServingMatch(view));
  const holders = holderViewsOf(snapshot);
  const starting = [...unavailable, ...holders.filter(({ isAvailable }) => !isAvailable)];
  const serving = free + claimed - (starting.length - unavailable.length);
  const hasEnough = hasRoom && claimed > holders.length && serving >= asked.replicas;
  return hasEnough && trouble === undefined && terminal.length === 0 && starting.every(isStarting);
}

/** Returns 0 if no claim is recent. One from a clock that is far ahead does not count, nor does a reservation. */
const getWaitEndMs = (claimed: PodView[], nowMs: number): number =>
  claimed
    .filter(({ pod }) => !isReserved(pod))
    .map(({ pod }) => claimedAtMs(pod))
    .filter((atMs) => Math.abs(nowMs - atMs) < NEXT_CLAIM_WAIT_MS)
    .reduce((latest, atMs) => Math.max(latest, atMs + NEXT_CLAIM_WAIT_MS), 0);

/** Adds the numbers, blockers and deadlines of claims to the plan for the other pods. */
export function withClaims(snapshot: DeploymentSnapshot, plan: Plan): Plan {
  const { asked, input } = snapshot;
  const { nowMs, workload, updateRevision, stableRevision } = input;
  const isHalted = updateRevision !== stableRevision && isContained(snapshot);
  const since = findFleetSince(workload, nowMs);
  const canaryShare = findCanaryShare(input);
  const fleet = {
    ...countClaims(snapshot),
    ...(since && { since }),
    ...(canaryShare && { canaryShare }),
    ...(isHalted && { halted: true }),
  };
  const isRefilling = isOnlyRefilling(snapshot, fleet, plan);

  const offers = [...getOfferBlockers(snapshot), ...getReservationBlockers(snapshot)];
  const isPodWait = ({ reason }: Blocker): boolean => reason === 'PodsNotReady';
  const own = getFleetBlockers(snapshot, fleet);
  const others = [...plan.blockers, ...(plan.blockers.some(isPodWait) ? [] : offers)].map((blocker) =>
    explainReplacements(snapshot, blocker),
  );
  const settled = [...own, ...others.filter((each) => !isRefilling || !isPodWait(each))];
  // A rollout reports the first blocker, and a full fleet stops its deadline. That must not hide broken pods.
  const blockers = updateRevision === stableRevision ? settled : [...others, ...own];

  const claimed = claimedViewsOf(snapshot);
  const waitEndMs = getWaitEndMs(claimed, nowMs);
  const expiriesMs = claimed.map(({ pod }) => claimExpiresAtMs(pod, workload.spec.fleet));
  const proofsMs = claimed.flatMap(({ pod }) =>
    isClaimedForPlayers(pod) || isReserved(pod) ? (availableAtMs(pod, snapshot.limits.minReadySeconds) ?? []) : [],
  );
  const nextMs = [...expiriesMs, ...proofsMs, waitEndMs, plan.lookAgainAtMs ?? 0]
    .filter((atMs) => atMs > nowMs)
    .reduce((first, atMs) => Math.min(first, atMs), Number.POSITIVE_INFINITY);

  const unavailable = Math.max(0, asked.replicas - plan.counts.available - (fleet.reserved ?? 0));
  return {
    ...plan,
    counts: { ...plan.counts, unavailable, fleet, ...(isRefilling && { isRefilling }) },
    // A partition that has shrunk to 0 with the room would complete the rollout.
    resolved: { ...plan.resolved, replicas: asked.replicas, partition: resolveBufferLimits(input).partition },
    blockers: summarizeBlockers(blockers),
    inTransition: plan.inTransition || offers.length > 0 || waitEndMs > 0,
    lookAgainAtMs: Number.isFinite(nextMs) ? nextMs : undefined,
  };
}
