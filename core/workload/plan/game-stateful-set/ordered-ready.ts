/** Orders a GameStatefulSet's deletes and updates, and decides which pods must wait under OrderedReady. */
import { ordinalOf } from '../../../pods/ordinals.ts';
import type { Choice, DiffOf } from '../kind-planner.ts';
import { isChanging, isDown, isOnLostNode, type PodView } from '../pod-view.ts';
import { isBrokenStray, whyStray } from '../superseded-pods.ts';
import { diffs, isInGraceFor, isMadeAnew, isMovable, isRecreated } from '../updates.ts';
import { condemnedInOrder } from './scale-in.ts';
import { isSettled, type SetSituation, type Slot, slotsToUpdate } from './snapshot.ts';

/** Finds the broken pods that the update is about to restart or recreate. */
function findPodsBeingRepaired(snapshot: SetSituation): ReadonlySet<PodView> {
  const { isPaused, isByHand: isOnDelete, old } = snapshot;
  if (isPaused || isOnDelete || !old.some(({ isBroken }) => isBroken)) return new Set();
  const diffOf = diffs(snapshot);
  const broken = getChosenPods(snapshot, diffOf).filter(({ isBroken }) => isBroken);
  return new Set(broken.filter(({ revision }) => isMadeAnew(snapshot, diffOf(revision))));
}

const isInService = (view: PodView): boolean => view.isActive && view.isAvailable && !isChanging(view);

/**
 * Returns a predicate for slots that block scale-in: the pod is unavailable or about to restart. A broken pod that the
 * update will replace does not block, or a bad template could never be fixed (kubernetes/kubernetes#67250).
 */
function blocksScaleIn(snapshot: SetSituation): (slot: Slot) => boolean {
  const beingRepaired = findPodsBeingRepaired(snapshot);
  return ({ view }) => view?.isActive === true && !isInService(view) && !beingRepaired.has(view);
}

/** Finds the lowest slot without a pod in service. OrderedReady creates no pod above it. */
export const firstOpenSlot = ({ slots }: SetSituation): Slot | undefined =>
  slots.find(({ view }) => view === undefined || !isInService(view));

/** Returns the Failed and Succeeded pods to delete. Under OrderedReady, a pod that has a slot must be next in order. */
export function terminalInOrder(snapshot: SetSituation): PodView[] {
  const { terminal: failed } = snapshot;
  if (!snapshot.isOrdered || failed.length === 0) return failed;
  const next = firstOpenSlot(snapshot)?.view;
  return failed.filter((view) => view === next || snapshot.leftOver.has(view));
}

/** Returns the old pods beyond the partition, highest ordinal first. */
const getOldPodsBeyondPartition = (snapshot: SetSituation): PodView[] =>
  slotsToUpdate(snapshot)
    .flatMap(({ view }) => view ?? [])
    .reverse();

function findBrokenSupersededBelowPartition(snapshot: SetSituation): PodView[] {
  const below = snapshot.slots.filter(({ isBeyondPartition }) => !isBeyondPartition);
  return below.flatMap(({ view }) => (view?.isActive === true && isBrokenStray(view, snapshot) ? [view] : []));
}

/**
 * Returns the updatable pods and how many of them the partition allows. The order is: updates already started, broken
 * pods, superseded revisions (Parallel only), then the highest ordinal. `partition` pods stay old even if a pod below
 * the partition was updated before the partition was raised.
 */
function buildUpdateQueue(snapshot: SetSituation, diffOf: DiffOf) {
  const { numbers: limits, old, condemned, target, stable, isOrdered } = snapshot;
  const gone = new Set([...condemned, ...findBrokenSupersededBelowPartition(snapshot)]);
  const count = Math.max(0, old.filter((view) => !gone.has(view)).length - limits.partition);
  const isSuperseded = ({ revision }: PodView) => !isOrdered && revision !== stable;
  const rank = (view: PodView) =>
    4 * Number(isInGraceFor(view, target)) + 2 * Number(isDown(view)) + Number(isSuperseded(view));
  const movable = getOldPodsBeyondPartition(snapshot).filter((view) => isMovable(snapshot, view, diffOf));
  return { queue: movable.sort((a, b) => rank(b) - rank(a)), count };
}

/**
 * Splits the queue into pods to update and broken superseded pods to recreate at the stable revision. Each of the
 * latter leaves the partition one old pod short for a while, so one pod fewer is updated.
 */
function splitUpdateQueue(snapshot: SetSituation, diffOf: DiffOf): { chosen: PodView[]; toRevert: PodView[] } {
  const { queue, count } = buildUpdateQueue(snapshot, diffOf);
  const toRevert = queue.slice(count).filter((view) => isBrokenStray(view, snapshot));
  return { chosen: queue.slice(0, Math.max(0, count - toRevert.length)), toRevert };
}

const getChosenPods = (snapshot: SetSituation, diffOf: DiffOf): PodView[] => splitUpdateQueue(snapshot, diffOf).chosen;

/** Finds the broken pods of superseded revisions that the partition keeps. */
function findBrokenSupersededPods(snapshot: SetSituation): PodView[] {
  if (!snapshot.old.some((view) => isBrokenStray(view, snapshot))) return [];
  const diffOf = diffs(snapshot);
  const below = findBrokenSupersededBelowPartition(snapshot).filter((view) => isMovable(snapshot, view, diffOf));
  return [...below, ...splitUpdateQueue(snapshot, diffOf).toRevert];
}

/** Chooses the condemned pods, in order, and the broken pods of superseded revisions, which skip the order. */
export function victimsOf(snapshot: SetSituation): Choice {
  const { chosen, now } = condemnedInOrder(snapshot, blocksScaleIn(snapshot));
  const toRevert = findBrokenSupersededPods(snapshot);
  return { chosen: [...chosen, ...toRevert], now: [...toRevert, ...now] };
}

export function whyVictim(snapshot: SetSituation, view: PodView): string {
  const { input, numbers: limits, leftOver } = snapshot;
  if (!leftOver.has(view)) return whyStray(view, snapshot);
  const ordinal = ordinalOf(input.workload.metadata.name, view.name);
  const isReserved = ordinal !== undefined && input.workload.spec.reserveOrders?.includes(ordinal);
  return isReserved
    ? `spec.reserveOrders has ordinal ${ordinal}`
    : `ordinal ${ordinal} is beyond replicas (${limits.replicas})`;
}

/** Returns the slots whose pod could be recreated right away. OrderedReady requires all lower pods to be in service. */
function getRefillableSlots(snapshot: SetSituation): readonly Slot[] {
  const firstUnavailable = snapshot.isOrdered ? firstOpenSlot(snapshot) : undefined;
  return firstUnavailable === undefined ? snapshot.slots : snapshot.slots.slice(0, firstUnavailable.position + 1);
}

/** Chooses one pod at a time under OrderedReady. Never deletes a serving pod that could not be recreated right away. */
export function candidatesInOrder(snapshot: SetSituation, diffOf: DiffOf): Choice {
  const chosen = getChosenPods(snapshot, diffOf);
  const choice = snapshot.isOrdered ? chooseOneAtATime(snapshot, chosen) : { chosen, now: chosen };
  const refillable = getRefillableSlots(snapshot);
  if (choice.now.length === 0 || refillable.length === snapshot.slots.length) return choice;
  const recreatable = new Set(refillable.map(({ view }) => view));
  const mustWait = (view: PodView) =>
    !recreatable.has(view) && !isDown(view) && isRecreated(snapshot, diffOf(view.revision));
  return { ...choice, now: choice.now.filter((view) => !mustWait(view)) };
}

/**
 * Returns the highest chosen pod, unless an old pod above it is on an unreachable node. Pods kept by `fallback: Fail`
 * are skipped.
 */
function findNextInOrder(snapshot: SetSituation, chosen: PodView[]): PodView[] {
  const first = getOldPodsBeyondPartition(snapshot).find((view) => isOnLostNode(view) || chosen.includes(view));
  return first === undefined || isOnLostNode(first) ? [] : [first];
}

/** Broken pods are replaced out of order. The others wait until every slot beyond the partition is old or settled. */
function chooseOneAtATime(snapshot: SetSituation, movable: PodView[]): Choice {
  const broken = movable.filter(isDown);
  const started = movable.filter((view) => isInGraceFor(view, snapshot.target));
  const next = findNextInOrder(snapshot, movable);
  const oldPods = new Set(getOldPodsBeyondPartition(snapshot));
  const areSlotsSettled = snapshot.slots
    .filter(({ isBeyondPartition }) => isBeyondPartition)
    .every((slot) => isSettled(snapshot, slot) || oldPods.has(slot.view!));
  const canProceed = areSlotsSettled && broken.length === 0 && started.length === 0;
  const chosen = [...new Set([...started, ...broken, ...next])];
  return { chosen, now: canProceed ? next : broken };
}
