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
import { playerStateOf, wasEmpty } from '../../../pods/player-state.ts';
import { isActive, isScheduled, isTerminal, revisionOf } from '../../../pods/predicates.ts';
import { getActivePartition, resolvePartition } from '../limits.ts';
import type { PodView } from '../pod-view.ts';
import type { PlanSnapshot } from '../snapshot.ts';
import { needsHookBeforeCleanup, permitCleanup, planCleanupDelete } from '../stops.ts';
import type { Move, PlanInput } from '../types.ts';
import { NO_RESERVATIONS, placeReservations, type Reservations } from './reservations.ts';

/** The active pods that do not count as replicas. Each is in one group. */
export interface OutsideBuffer {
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

export const isOutsideBuffer = (pod: Pod, { voided, spent, dead, leaving, lost, silent }: OutsideBuffer): boolean =>
  (isClaimed(pod) && !voided.has(pod)) ||
  spent.has(pod) ||
  dead.has(pod) ||
  leaving.has(pod) ||
  lost.has(pod) ||
  silent.has(pod);

/** The room below `maxPods` that the claims leave. */
function countUnclaimedRoom(input: PlanInput, { claimed }: OutsideBuffer): number {
  const { maxPods = Number.POSITIVE_INFINITY } = input.workload.spec.fleet ?? {};
  return Math.max(0, maxPods - claimed.length);
}

const countUnreservedPlaces = ({ workload }: PlanInput, { reservations }: OutsideBuffer): number =>
  resolveReplicas(workload.spec) - reservations.holders.size;

/** What is left of that room for replicas. */
export function countReplicaRoom(input: PlanInput, outside: OutsideBuffer): number {
  const { spent, dead, leaving, lost, silent } = outside;
  return countUnclaimedRoom(input, outside) - spent.size - dead.size - leaving.size - lost.size - silent.size;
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

/** One that its own rollout has silenced keeps its place, or each replacement would get that version too. */
const isKeptSilent = (pod: Pod, { stableRevision, updateRevision, nowMs }: PlanInput): boolean =>
  playerStateOf(pod) === 'silent' &&
  !(wasEmpty(pod) && revisionOf(pod) === updateRevision && updateRevision !== stableRevision) &&
  inPlaceStageOf(pod, nowMs).stage === 'none';

const isVoidReservation = (pod: Pod, { workload }: PlanInput): boolean =>
  workload.spec.fleet !== undefined && isReserved(pod) && (isTerminal(pod) || hasGameExited(pod, workload));

const LEAVING = 'it is idle on a node that is cordoned or about to be removed';

function classify(input: PlanInput): OutsideBuffer {
  const { workload, pods, nowMs } = input;
  const abortedRevision = findAborted(input);
  const listed = new Set(workload.spec.scaleStrategy?.podsToDelete);
  const outside: OutsideBuffer = {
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
      if (unwanted === undefined) outside.lost.add(pod);
      else outside.dead.set(pod, unwanted);
    } else if (unwanted !== undefined || mustLeave) {
      const hasEnded = findExitedContainers(pod).length > 0;
      if (hasEnded && !needsHookBeforeCleanup(input, pod) && permitCleanup(input, pod))
        outside.dead.set(pod, unwanted ?? LEAVING);
      else if (unwanted !== undefined || hasEnded || isBeingMoved(pod, nowMs))
        outside.spent.set(pod, unwanted ?? LEAVING);
      else outside.leaving.add(pod);
    } else if (isKeptSilent(pod, input)) outside.silent.add(pod);
  };
  for (const pod of pods.filter(isActive)) {
    if (outside.voided.has(pod)) addIdle(pod);
    else if (isClaimed(pod) && hasGameExited(pod, workload) && permitCleanup(input, pod))
      outside.dead.set(pod, 'its match is over');
    else if (isClaimed(pod)) outside.claimed.push(pod);
    else if (workload.spec.fleet !== undefined || isRetired(pod)) addIdle(pod);
  }
  return outside;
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
function findOutdated(input: PlanInput, outside: OutsideBuffer): Pod | undefined {
  const { allowance, workload, pods, issued } = input;
  if (allowance === null || allowance.paused || workload.spec.updateStrategy?.paused) return undefined;
  const isUpdated = (pod: Pod): boolean => revisionOf(pod) === allowance.revision;
  const idle = pods.filter((pod) => isActive(pod) && !isClaimed(pod));
  const isRestDone =
    issued.length === 0 && idle.every((pod) => isFree(pod) && (outside.leaving.has(pod) || isUpdated(pod)));
  const isFull = idle.length === countUnclaimedRoom(input, outside);
  const outdated = [...outside.leaving].filter((pod) => !isUpdated(pod)).sort(byName);
  const partition = resolvePartition(getActivePartition(input), resolveReplicas(workload.spec));
  return isRestDone && isFull && outdated.length > partition ? outdated[0] : undefined;
}

/**
 * Keeps as many leaving pods as the other nodes are short of free ones. A pod that is not free must also leave room below
 * `maxPods` for its replacement.
 */
function giveUpSurplus(input: PlanInput, outside: OutsideBuffer): void {
  const capacity = countUnclaimedRoom(input, outside);
  const wanted = Math.min(countUnreservedPlaces(input, outside), capacity);
  const staying = input.pods.filter((pod) => isFree(pod) && !isOutsideBuffer(pod, outside));
  let short = wanted - staying.length;
  let room = capacity - wanted;
  const outdated = room === 0 ? findOutdated(input, outside) : undefined;
  const leaving = [...outside.leaving].sort((a, b) => Number(isFree(b)) - Number(isFree(a)) || byName(a, b));
  for (const pod of leaving) {
    if (pod !== outdated && short > 0 && (room > 0 || isFree(pod))) [short, room] = [short - 1, room - 1];
    else {
      outside.leaving.delete(pod);
      outside.spent.set(pod, LEAVING);
    }
  }
  for (const pod of [...outside.lost]
    .sort(byName)
    .slice(Math.max(0, room))
    .filter((each) => !mayReturn(each, input))) {
    outside.lost.delete(pod);
    outside.dead.set(pod, 'its node is lost, and spec.fleet.maxPods leaves no room for its replacement');
  }
}

/** If each replacement of a silent pod hangs in turn, a rollback must still find room for one pod below `maxPods`. */
function limitSilent(input: PlanInput, outside: OutsideBuffer): void {
  const { allowance, updateRevision } = input;
  const { silent } = outside;
  const excess = countUnreservedPlaces(input, outside) + 1 - countReplicaRoom(input, outside);
  const wanted = [...silent].filter((pod) => revisionOf(pod) === (allowance?.revision ?? updateRevision));
  for (const pod of wanted.sort(byName).slice(1, 1 + Math.max(0, excess))) silent.delete(pod);
}

/** Returns undefined for an ordinary workload. One that is no longer a fleet keeps its claimed pods. */
export function findPodsOutsideBuffer(input: PlanInput): OutsideBuffer | undefined {
  const { workload, pods } = input;
  if (workload.spec.fleet === undefined && !pods.some((pod) => isClaimed(pod) || isRetired(pod))) return undefined;
  const outside = classify(input);
  outside.reservations = placeReservations(
    input,
    outside.claimed.filter((pod) => mayHoldPlace(pod, input)).sort(byName),
  );
  if (outside.leaving.size + outside.lost.size > 0) giveUpSurplus(input, outside);
  if (outside.silent.size > 1) limitSilent(input, outside);
  return outside;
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
export const planCleanup = (snapshot: PlanSnapshot, outside: OutsideBuffer | undefined): Move[] => [
  ...snapshot.finished.flatMap((view) => buildCleanup(snapshot, view, 'its match is over')),
  ...snapshot.outsideBuffer.flatMap((view) => {
    const reason = outside?.dead.get(view.pod);
    return reason === undefined ? [] : buildCleanup(snapshot, view, reason);
  }),
];
