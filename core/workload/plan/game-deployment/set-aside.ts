/**
 * Decides which pods of a fleet hold no place in its buffer: all but those that are free, or can become free, on a node
 * that stays. See docs/adr/0044-claims.md.
 */

import type { Pod } from '../../../../crds/kubernetes.ts';
import {
  claimExpiresAtMs,
  isClaimed,
  isFree,
  isListedForDeletion,
  isReserved,
  isRetired,
} from '../../../claims/claim.ts';
import { describeFinalCrash } from '../../../claims/end.ts';
import { formatClaimIds } from '../../../claims/matches.ts';
import { isBeingMoved } from '../../../claims/offer.ts';
import { findAbortedRevision, findWhySpent } from '../../../claims/spent.ts';
import { resolveReplicas } from '../../../kinds.ts';
import { findExitedContainers, hasGameExited } from '../../../pods/game-containers.ts';
import { inPlaceStageOf } from '../../../pods/in-place/state.ts';
import { hasUntoleratedTaint, tolerates } from '../../../pods/node-taints.ts';
import { isNeverOccupied, playerStateOf } from '../../../pods/player-state.ts';
import { isActive, isScheduled, isTerminal, revisionOf } from '../../../pods/predicates.ts';
import { getActivePartition, resolvePartition } from '../limits.ts';
import type { PodView } from '../pod-view.ts';
import type { PlanSnapshot } from '../snapshot.ts';
import { needsHookBeforeCleanup, permitCleanup, planCleanupDelete } from '../stops.ts';
import { countTotal } from '../totals.ts';
import type { Move, PlanInput } from '../types.ts';
import { NO_RESERVATIONS, placeReservations, type Reservations } from './reservations.ts';

/** The active pods that do not count as replicas. Each is in one group. */
export interface SetAside {
  claimed: Pod[];
  /** Some of the claimed pods take the place of a replica. */
  reservations: Reservations;
  /** Reserved pods whose game has ended. They had no match, so they count as unclaimed, and can be failed starts. */
  voided: ReadonlySet<Pod>;
  /** The pods to delete after the pre-delete hook, each with the reason. */
  spent: Map<Pod, string>;
  /** The pods to delete at once, because no hook could reach their game, each with the reason. */
  dead: Map<Pod, string>;
  /** Idle pods on nodes that are being emptied. They are offered until their replacements are. */
  leaving: Set<Pod>;
  /** Idle pods on nodes that are gone or not Ready. Kubernetes deletes them only after a while, and a node may come back. */
  lost: Set<Pod>;
  /** Unclaimed pods whose game has stopped answering. They are kept, because somebody may have joined. */
  silent: Set<Pod>;
}

export const isSetAside = (pod: Pod, { voided, spent, dead, leaving, lost, silent }: SetAside): boolean =>
  (isClaimed(pod) && !voided.has(pod)) ||
  spent.has(pod) ||
  dead.has(pod) ||
  leaving.has(pod) ||
  lost.has(pod) ||
  silent.has(pod);

/** The room below `maxPods` that the claims leave. */
function countUnclaimedRoom(input: PlanInput, { claimed }: SetAside): number {
  const { maxPods = Number.POSITIVE_INFINITY } = input.workload.spec.fleet ?? {};
  return Math.max(0, maxPods - countTotal(input, 'claimed', claimed));
}

const countUnreservedPlaces = ({ workload }: PlanInput, { reservations }: SetAside): number =>
  resolveReplicas(workload.spec) - reservations.holders.size;

/** What is left of that room for replicas. */
export function countReplicaRoom(input: PlanInput, aside: SetAside): number {
  const { spent, dead, leaving, lost, silent } = aside;
  return countUnclaimedRoom(input, aside) - spent.size - dead.size - leaving.size - lost.size - silent.size;
}

/** An abort gives the stable revision as the allowance. In outage mode other states do so too, and the status tells. */
export function findAborted({
  workload,
  allowance,
  isOutage,
  stableRevision,
  updateRevision,
}: PlanInput): string | undefined {
  if (isOutage) return findAbortedRevision(workload);
  const isReturning = allowance?.revision === stableRevision && !allowance.paused;
  return isReturning && updateRevision !== stableRevision ? updateRevision : undefined;
}

/** A stale cache may only lack the node. */
function isLost(pod: Pod, { nodes, areNodesStale }: PlanInput): boolean {
  const node = nodes[pod.spec.nodeName ?? ''];
  return node === undefined ? isScheduled(pod) && !areNodesStale : !node.ready;
}

/** The replacement of a pod whose template has `nodeName` would get the same node, and be replaced in turn. */
const isLeaving = ({ spec }: Pod, { nodes, workload }: PlanInput): boolean =>
  !workload.spec.template.spec.nodeName && hasUntoleratedTaint(spec, nodes[spec.nodeName ?? '']?.leavingTaints);

/** Whether the replacement of a lost pod could get the same node, so that only `maxPods` ends the creates. */
const mayReturn = ({ spec }: Pod, { nodes, workload }: PlanInput): boolean =>
  Boolean(workload.spec.template.spec.nodeName) ||
  (nodes[spec.nodeName ?? ''] !== undefined && LOST_TAINTS.some((taint) => tolerates(spec.tolerations, taint)));

const LOST_TAINTS = ['not-ready', 'unreachable'].map((name) => ({
  key: `node.kubernetes.io/${name}`,
  effect: 'NoSchedule',
}));

/** One that its own rollout has silenced keeps its place, so that an abort or a fix updates it. */
const isKeptSilent = (pod: Pod, { stableRevision, nowMs }: PlanInput): boolean =>
  playerStateOf(pod) === 'silent' &&
  (!isNeverOccupied(pod) || revisionOf(pod) === stableRevision) &&
  inPlaceStageOf(pod, nowMs).stage === 'none';

const isVoidReservation = (pod: Pod, { workload }: PlanInput): boolean =>
  workload.spec.fleet !== undefined && isReserved(pod) && (isTerminal(pod) || hasGameExited(pod, workload));

const LEAVING = 'it is idle on a node that is cordoned or about to be removed';

function classify(input: PlanInput): SetAside {
  const { workload, pods, nowMs } = input;
  const abortedRevision = findAborted(input);
  const listed = new Set(workload.spec.scaleStrategy?.podsToDelete);
  const aside: SetAside = {
    claimed: [],
    reservations: NO_RESERVATIONS,
    voided: new Set(pods.filter((pod) => isVoidReservation(pod, input))),
    spent: new Map(),
    dead: new Map(),
    leaving: new Set(),
    lost: new Set(),
    silent: new Set(),
  };
  const addIdle = (pod: Pod): void => {
    const unwanted = findWhySpent(pod, { workload, abortedRevision, isListed: listed.has(pod.metadata.name) });
    const mustLeave = isLeaving(pod, input);
    if (isLost(pod, input)) {
      if (unwanted === undefined) aside.lost.add(pod);
      else aside.dead.set(pod, unwanted);
    } else if (unwanted !== undefined || mustLeave) {
      const hasEnded = findExitedContainers(pod).length > 0;
      if (hasEnded && !needsHookBeforeCleanup(input, pod) && permitCleanup(input, pod))
        aside.dead.set(pod, unwanted ?? LEAVING);
      else if (unwanted !== undefined || hasEnded || isBeingMoved(pod, nowMs))
        aside.spent.set(pod, unwanted ?? LEAVING);
      else aside.leaving.add(pod);
    } else if (isKeptSilent(pod, input)) aside.silent.add(pod);
  };
  for (const pod of pods.filter(isActive)) {
    if (aside.voided.has(pod)) addIdle(pod);
    else if (isClaimed(pod) && hasGameExited(pod, workload) && permitCleanup(input, pod))
      aside.dead.set(pod, 'its match is over');
    else if (isClaimed(pod)) aside.claimed.push(pod);
    else if (workload.spec.fleet !== undefined || isRetired(pod)) addIdle(pod);
  }
  return aside;
}

/** Whether nothing but a rollout or a scale-in could call for another pod in its place. */
const mayHoldPlace = (pod: Pod, input: PlanInput): boolean =>
  isReserved(pod) &&
  input.workload.spec.fleet !== undefined &&
  !isLost(pod, input) &&
  !isLeaving(pod, input) &&
  !isListedForDeletion(pod, input.workload) &&
  revisionOf(pod) !== findAborted(input) &&
  input.nowMs < claimExpiresAtMs(pod, input.workload.spec.fleet);

const byName = (a: Pod, b: Pod): number => (a.metadata.name < b.metadata.name ? -1 : 1);

/** Without room for a replacement, an update takes one free pod at a time. Those on other nodes go first. */
function findOutdated(input: PlanInput, aside: SetAside): Pod | undefined {
  const { allowance, workload, pods, issued } = input;
  if (allowance === null || allowance.paused || workload.spec.updateStrategy?.paused) return undefined;
  const isUpdated = (pod: Pod): boolean => revisionOf(pod) === allowance.revision;
  const idle = pods.filter((pod) => isActive(pod) && !isClaimed(pod));
  const isRestDone =
    issued.length === 0 && idle.every((pod) => isFree(pod) && (aside.leaving.has(pod) || isUpdated(pod)));
  const isFull = countTotal(input, 'replica', idle) === countUnclaimedRoom(input, aside);
  const outdated = [...aside.leaving].filter((pod) => !isUpdated(pod)).sort(byName);
  const partition = resolvePartition(getActivePartition(input), resolveReplicas(workload.spec));
  return isRestDone && isFull && outdated.length > partition ? outdated[0] : undefined;
}

/**
 * Keeps as many leaving pods as the other nodes are short of free ones. A pod that is not free must also leave room below
 * `maxPods` for its replacement.
 */
function giveUpSurplus(input: PlanInput, aside: SetAside): void {
  const capacity = countUnclaimedRoom(input, aside);
  const wanted = Math.min(countUnreservedPlaces(input, aside), capacity);
  const staying = input.pods.filter((pod) => isFree(pod) && !isSetAside(pod, aside));
  let short = wanted - countTotal(input, 'replica', staying);
  let room = capacity - wanted;
  const outdated = room === 0 ? findOutdated(input, aside) : undefined;
  const leaving = [...aside.leaving].sort((a, b) => Number(isFree(b)) - Number(isFree(a)) || byName(a, b));
  for (const pod of leaving) {
    if (pod !== outdated && short > 0 && (room > 0 || isFree(pod))) [short, room] = [short - 1, room - 1];
    else {
      aside.leaving.delete(pod);
      aside.spent.set(pod, LEAVING);
    }
  }
  for (const pod of [...aside.lost]
    .sort(byName)
    .slice(Math.max(0, room))
    .filter((each) => !mayReturn(each, input))) {
    aside.lost.delete(pod);
    aside.dead.set(pod, 'its node is lost, and spec.fleet.maxPods leaves no room for its replacement');
  }
}

/** If each replacement of a silent pod hangs in turn, a rollback must still find room for one pod below `maxPods`. */
function limitSilent(input: PlanInput, aside: SetAside): void {
  const { allowance, updateRevision } = input;
  const { silent } = aside;
  const excess = countUnreservedPlaces(input, aside) + 1 - countReplicaRoom(input, aside);
  const wanted = [...silent].filter((pod) => revisionOf(pod) === (allowance?.revision ?? updateRevision));
  for (const pod of wanted.sort(byName).slice(1, 1 + Math.max(0, excess))) silent.delete(pod);
}

/** Returns undefined for an ordinary workload. One that is no longer a fleet keeps its claimed pods. */
export function setPodsAside(input: PlanInput): SetAside | undefined {
  const { workload, pods } = input;
  if (workload.spec.fleet === undefined && !pods.some((pod) => isClaimed(pod) || isRetired(pod))) return undefined;
  const aside = classify(input);
  aside.reservations = placeReservations(input, aside.claimed.filter((pod) => mayHoldPlace(pod, input)).sort(byName));
  if (aside.leaving.size + aside.lost.size > 0) giveUpSurplus(input, aside);
  if (aside.silent.size > 1) limitSilent(input, aside);
  return aside;
}

function buildCleanup(snapshot: PlanSnapshot, view: PodView, reason: string): Move[] {
  const { pod } = view;
  const { phase, reason: podReason } = pod.status ?? {};
  const crash = describeFinalCrash(pod);
  if (!isClaimed(pod) || isReserved(pod) || (phase !== 'Failed' && crash === undefined))
    return planCleanupDelete(snapshot, view, reason);
  const failure = `claim ${formatClaimIds(pod)}: ${podReason ?? crash ?? phase}`;
  return planCleanupDelete(snapshot, view, failure, { cause: 'failed-match' });
}

/** Deletes the dead pods, and those that have ended while they were claimed. */
export const planCleanup = (snapshot: PlanSnapshot, aside: SetAside | undefined): Move[] => [
  ...snapshot.finished.flatMap((view) => buildCleanup(snapshot, view, 'its match is over')),
  ...snapshot.setAside.flatMap((view) => {
    const reason = aside?.dead.get(view.pod);
    return reason === undefined ? [] : buildCleanup(snapshot, view, reason);
  }),
];
