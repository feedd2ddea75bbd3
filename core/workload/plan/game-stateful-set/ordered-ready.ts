/** Orders a GameStatefulSet's deletes and updates, and decides which pods must wait under OrderedReady. */

import { isInService, isRestartPending } from '../../../game-stop/server.ts';
import { examinePod } from '../../../outcome/pod-trouble.ts';
import { ordinalOf } from '../../../pods/ordinals.ts';
import { costSignOf } from '../deletion-cost.ts';
import type { DiffLookup, PodSelection } from '../kind-planner.ts';
import { sortEmptyFirst, yieldsToEmptyPods } from '../occupied-pods.ts';
import {
  isAwaitingPostUpdateHook,
  isDown,
  isOnUnreachableNode,
  isServingMidUpdate,
  type PodView,
} from '../pod-view.ts';
import { describeRevert, isBrokenSupersededPod } from '../superseded-pods.ts';
import { createDiffLookup, isInGracePeriodFor, isRecreated, isRestartedOrRecreated, isUpdatable } from '../updates.ts';
import { countMissingHeldPods } from './chosen-ordinals.ts';
import { chooseCondemnedPods } from './scale-in.ts';
import { isSettled, type Slot } from './slots.ts';
import { countUnlistedBeyondPartition, getSlotsToUpdate, type StatefulSetSnapshot } from './snapshot.ts';

/** Finds the broken pods that the update is about to restart or recreate. */
function findPodsBeingRepaired(snapshot: StatefulSetSnapshot): ReadonlySet<PodView> {
  const { isPaused, isOnDelete, old } = snapshot;
  if (isPaused || isOnDelete || !old.some(({ isBroken }) => isBroken)) return new Set();
  const diffOf = createDiffLookup(snapshot);
  const broken = getChosenPods(snapshot, diffOf).filter(({ isBroken }) => isBroken);
  return new Set(broken.filter((view) => isRestartedOrRecreated(snapshot, diffOf(view))));
}

/** A pod that waits for its players outside its Services may do so for hours, and runs as before. */
const isUp = (view: PodView): boolean =>
  view.isActive && (isInService(view) || view.hasLeftServices) && !isRestartPending(view);

/**
 * Returns a predicate for slots that block scale-in: the pod is unavailable or about to restart. A broken pod that the
 * update will replace does not block, or a bad template could never be fixed (kubernetes/kubernetes#67250).
 */
function blocksScaleIn(snapshot: StatefulSetSnapshot): (slot: Slot) => boolean {
  const beingRepaired = findPodsBeingRepaired(snapshot);
  return ({ view }) => view?.isActive === true && !isUp(view) && !beingRepaired.has(view);
}

/** Finds the lowest slot without a pod in service. OrderedReady creates no pod above it. */
export function findFirstUnavailableSlot({ slots, stable, target, input }: StatefulSetSnapshot): Slot | undefined {
  // An old server that gives no count is kept, and its wait needs the budget of the pods above it. A stable one may only be starting.
  const isKept = ({ pod, unanswered, revision }: PodView): boolean =>
    unanswered !== undefined && revision !== target && (revision !== stable || examinePod(pod).dueAtMs <= input.nowMs);
  // So does the next restart of a partly updated pod that serves.
  const awaitsBudget = (view: PodView): boolean =>
    isServingMidUpdate(view) || (view.stage.stage === 'next' && view.unanswered !== undefined);
  return slots.find(({ view }) => view === undefined || !(isUp(view) || isKept(view) || awaitsBudget(view)));
}

/** Returns the Failed and Succeeded pods to delete. Under OrderedReady, a pod that has a slot must be next in order. */
export function chooseTerminalPods(snapshot: StatefulSetSnapshot): PodView[] {
  const { terminal: failed } = snapshot;
  if (!snapshot.isOrdered || failed.length === 0) return failed;
  const next = findFirstUnavailableSlot(snapshot)?.view;
  return failed.filter((view) => view === next || snapshot.leftOver.has(view));
}

/** Returns the old pods beyond the partition, highest ordinal first. */
const getOldPodsBeyondPartition = (snapshot: StatefulSetSnapshot): PodView[] =>
  getSlotsToUpdate(snapshot)
    .flatMap(({ view }) => view ?? [])
    .reverse();

function findBrokenSupersededBelowPartition(snapshot: StatefulSetSnapshot): PodView[] {
  const below = snapshot.slots.filter((slot) => !slot.isBeyondPartition && slot.heldRevision === undefined);
  return below.flatMap(({ view }) => (view?.isActive === true && isBrokenSupersededPod(view, snapshot) ? [view] : []));
}

/**
 * Returns the updatable pods and how many of them the partition allows. The order is: updates already started, broken
 * pods, pods that await their post-update hook, superseded revisions and the lowest deletion cost (both Parallel only),
 * then the highest ordinal. `partition` pods stay old even if a pod below the partition was updated before the
 * partition was raised.
 */
function buildUpdateQueue(snapshot: StatefulSetSnapshot, diffOf: DiffLookup) {
  const { limits, old, condemned, target, stable, isOrdered, input } = snapshot;
  const gone = new Set([...condemned, ...findBrokenSupersededBelowPartition(snapshot)]);
  const keep = limits.partition + countMissingHeldPods(snapshot) - snapshot.uncreatable;
  const count = Math.max(0, old.filter((view) => !gone.has(view)).length - keep);
  const isSuperseded = ({ revision }: PodView) => !isOrdered && revision !== stable;
  const rank = (view: PodView) =>
    8 * Number(isInGracePeriodFor(view, target)) +
    4 * Number(isDown(view)) +
    2 * Number(isAwaitingPostUpdateHook(view)) +
    Number(isSuperseded(view));
  const waiting = new Set(snapshot.slots.filter((slot) => slot.awaitsFirstReleased).map(({ view }) => view));
  const movable = getOldPodsBeyondPartition(snapshot).filter(
    (view) => !waiting.has(view) && isUpdatable(snapshot, view, diffOf),
  );
  const keyed = movable.map((view) => ({
    view,
    rank: rank(view),
    cost: isOrdered ? 0 : costSignOf(input.workload) * view.deletionCost,
  }));
  keyed.sort((a, b) => b.rank - a.rank || a.cost - b.cost);
  const queue = keyed.map(({ view }) => view);
  return { queue: sortEmptyFirst(queue, input.workload), count };
}

/**
 * Splits the queue into pods to update and broken superseded pods to recreate at the stable revision. Each of the
 * latter leaves the partition one old pod short for a while, so one pod fewer is updated. A named pod is always updated.
 */
function splitUpdateQueue(
  snapshot: StatefulSetSnapshot,
  diffOf: DiffLookup,
): { chosen: PodView[]; toRevert: PodView[] } {
  const { queue, count } = buildUpdateQueue(snapshot, diffOf);
  const named = new Set(
    snapshot.hasChosenOrdinals ? snapshot.slots.flatMap(({ isNamed, view }) => (isNamed && view) || []) : [],
  );
  const others = named.size === 0 ? queue : queue.filter((view) => !named.has(view));
  const room = Math.max(0, count - (queue.length - others.length));
  const toRevert = others.slice(room).filter((view) => isBrokenSupersededPod(view, snapshot));
  const taken = others.slice(0, Math.max(0, room - toRevert.length));
  return {
    chosen: named.size === 0 ? taken : queue.filter((view) => named.has(view) || taken.includes(view)),
    toRevert,
  };
}

const getChosenPods = (snapshot: StatefulSetSnapshot, diffOf: DiffLookup): PodView[] =>
  splitUpdateQueue(snapshot, diffOf).chosen;

/** Finds the broken pods of superseded revisions that the partition keeps. */
function findBrokenSupersededPods(snapshot: StatefulSetSnapshot): PodView[] {
  if (!snapshot.old.some((view) => isBrokenSupersededPod(view, snapshot))) return [];
  const diffOf = createDiffLookup(snapshot);
  const below = findBrokenSupersededBelowPartition(snapshot).filter((view) => isUpdatable(snapshot, view, diffOf));
  return [...below, ...splitUpdateQueue(snapshot, diffOf).toRevert];
}

/** Chooses the condemned pods, in order, and the broken pods of superseded revisions, which skip the order. */
export function choosePodsToDelete(snapshot: StatefulSetSnapshot): PodSelection {
  const { chosen, now } = chooseCondemnedPods(snapshot, blocksScaleIn(snapshot));
  const toRevert = findBrokenSupersededPods(snapshot);
  return { chosen: [...chosen, ...toRevert], now: [...toRevert, ...now] };
}

export function describeDeletion(snapshot: StatefulSetSnapshot, view: PodView): string {
  const { input, limits, leftOver } = snapshot;
  if (!leftOver.has(view)) return describeRevert(view, snapshot);
  const ordinal = ordinalOf(input.workload.metadata.name, view.name);
  const isReserved = ordinal !== undefined && input.workload.spec.reserveOrders?.includes(ordinal);
  return isReserved
    ? `spec.reserveOrders has ordinal ${ordinal}`
    : `ordinal ${ordinal} is beyond replicas (${limits.replicas})`;
}

/** Returns the slots whose pod could be recreated right away. OrderedReady requires all lower pods to be in service. */
function getRefillableSlots(snapshot: StatefulSetSnapshot): readonly Slot[] {
  const firstUnavailable = snapshot.isOrdered ? findFirstUnavailableSlot(snapshot) : undefined;
  return firstUnavailable === undefined ? snapshot.slots : snapshot.slots.slice(0, firstUnavailable.position + 1);
}

/** Chooses one pod at a time under OrderedReady. Never deletes a serving pod that could not be recreated right away. */
export function choosePodsToUpdate(snapshot: StatefulSetSnapshot, diffOf: DiffLookup): PodSelection {
  const chosen = getChosenPods(snapshot, diffOf);
  const surplus = new Set(snapshot.surgeSlots.flatMap(({ view }) => view ?? []));
  const choice = snapshot.isOrdered
    ? { ...chooseOneAtATime(snapshot, chosen), queue: chosen }
    : { chosen, now: chosen, surplus };
  const refillable = getRefillableSlots(snapshot);
  if (choice.now.length === 0 || refillable.length === snapshot.slots.length) return choice;
  const recreatable = new Set(refillable.map(({ view }) => view));
  const mustWait = (view: PodView) => !recreatable.has(view) && !isDown(view) && isRecreated(snapshot, diffOf(view));
  return { ...choice, now: choice.now.filter((view) => !mustWait(view)) };
}

/**
 * Returns the highest chosen pod, unless an old pod above it is on an unreachable node. Pods kept by `fallback: Fail`
 * are skipped. A pod that awaits its post-update hook goes first, because it holds the budget that the others need.
 */
function findNextInOrder(snapshot: StatefulSetSnapshot, chosen: PodView[]): PodView[] {
  const awaitingHook = chosen.find(isAwaitingPostUpdateHook);
  if (awaitingHook !== undefined) return [awaitingHook];
  const movable = new Set(chosen);
  const inOrder = sortEmptyFirst(getOldPodsBeyondPartition(snapshot), snapshot.input.workload);
  const first = inOrder.find((view) => isOnUnreachableNode(view) || movable.has(view));
  return first === undefined || isOnUnreachableNode(first) ? [] : [first];
}

/** Broken pods are replaced out of order. The others wait until every slot beyond the partition is old or settled. */
function chooseOneAtATime(snapshot: StatefulSetSnapshot, movable: PodView[]): PodSelection {
  const broken = movable.filter(isDown);
  const started = movable.filter((view) => isInGracePeriodFor(view, snapshot.target));
  const next = findNextInOrder(snapshot, movable);
  const oldPods = new Set(getOldPodsBeyondPartition(snapshot));
  const areSlotsSettled = snapshot.slots
    .filter(({ isBeyondPartition }) => isBeyondPartition)
    .every((slot) => isSettled(snapshot, slot) || oldPods.has(slot.view!));
  // With named or held ordinals, a slot that is about to be filled can be above the pod, and yet below the partition.
  const isFilling = snapshot.hasChosenOrdinals && snapshot.slots.some(({ view }) => view === undefined);
  const isComplete = !isFilling && countUnlistedBeyondPartition(snapshot, snapshot.slots) === 0;
  // The pod of another revision's turn may still be starting. See released-slots.ts.
  const isTurnOver =
    !snapshot.awaitsReleased || snapshot.unavailable.every((view) => oldPods.has(view) || isDown(view));
  const canProceed =
    areSlotsSettled && isTurnOver && isComplete && broken.every(yieldsToEmptyPods) && started.length === 0;
  const chosen = [...new Set([...started, ...broken, ...next])];
  return { chosen, now: canProceed ? [...new Set([...next, ...broken])] : broken };
}
