/**
 * Extends the plan snapshot for a GameStatefulSet with one slot per replica: an ordinal and its pod, if any. The
 * partition counts slots from the lowest ordinal up, so reserved ordinals do not change how many pods stay old.
 */

import type { GameStatefulSet } from '../../../../crds/game-stateful-set.ts';
import { findUnrecordedHolds } from '../../../pods/held-ordinals.ts';
import { ordinalOf } from '../../../pods/ordinals.ts';
import { namedOrdinalsOf } from '../../../rollout/allowance.ts';
import { isCreatedInFull } from '../create-batch.ts';
import { getRejectedCreateNames } from '../create-limits.ts';
import { getActivePartition } from '../limits.ts';
import { isDown, isOnUnreachableNode, isServingMidUpdate, type PodView } from '../pod-view.ts';
import { buildPlanSnapshot, type PlanSnapshot } from '../snapshot.ts';
import type { Blocker, PlanInput } from '../types.ts';
import { countUncreatable } from '../uncreatable-pods.ts';
import { filterDisruptedByUpdate } from '../updates.ts';
import { divideSlots, findMissingCanary, sitsOut } from './chosen-ordinals.ts';
import { isOrdered, resolveStatefulSetLimits } from './limits.ts';
import { applyReleased, chooseFirstReleased } from './released-slots.ts';
import { buildSlots, getMembers, isSettled, type Slot } from './slots.ts';

export interface StatefulSetSnapshot extends PlanSnapshot {
  input: PlanInput<GameStatefulSet>;
  /** Whether `podManagementPolicy` is OrderedReady. */
  isOrdered: boolean;
  /** One per replica, in ascending order. If more than 1,000 are empty, the higher empty ones are not listed. */
  slots: Slot[];
  /** The extra slots that the update may use now. */
  surgeSlots: Slot[];
  /** Pods without a slot. */
  leftOver: ReadonlySet<PodView>;
  /** The active pods in `leftOver`, highest ordinal first. */
  condemned: PodView[];
  /** The missing pods that count as old ones. */
  uncreatable: number;
  /** Whether any ordinal is named or held. */
  hasChosenOrdinals: boolean;
  missingCanary?: Blocker;
  /** The held ordinals whose revision the status has yet to record. */
  unrecordedHolds: number[];
  /** A released ordinal keeps the allowance from being reached. */
  awaitsReleased: boolean;
}

export const isOld = ({ target }: PlanSnapshot, { view }: Slot): boolean =>
  view?.isActive === true && view.revision !== target;

/** Returns the slots beyond the partition that hold an old pod. */
export const getSlotsToUpdate = (snapshot: PlanSnapshot & Pick<StatefulSetSnapshot, 'slots' | 'surgeSlots'>): Slot[] =>
  [...snapshot.slots, ...snapshot.surgeSlots].filter((slot) => slot.isBeyondPartition && isOld(snapshot, slot));

/** Returns the end of the termination grace period. A healthy kubelet removes the pod by then or soon after. */
export const getTerminationDeadlineMs = ({ pod }: PodView): number =>
  Date.parse(pod.metadata.deletionTimestamp ?? '') || 0;

const hasActivePod = ({ view }: Slot): boolean => view?.isActive === true;

/** A slot is unusable while its pod is inactive or on an unreachable node. */
const isUnusable = ({ view }: Slot): boolean => view !== undefined && (!view.isActive || isOnUnreachableNode(view));

/** Counts the empty replica slots beyond the partition that `slots` does not list. */
export const countUnlistedBeyondPartition = (snapshot: PlanSnapshot, slots: readonly Slot[]): number =>
  snapshot.limits.replicas -
  snapshot.limits.partition -
  slots.filter((slot) => slot.isBeyondPartition || sitsOut(snapshot, slot)).length;

/** Counts the slots that the update has yet to settle, and reports whether any of them still needs a pod updated. */
function countUnsettled(snapshot: PlanSnapshot, slots: Slot[]): { count: number; hasOld: boolean } {
  const { target } = snapshot;
  const moving = new Set(filterDisruptedByUpdate(snapshot, snapshot.old));
  const isToSettle = (slot: Slot) => slot.isBeyondPartition && (!isOld(snapshot, slot) || moving.has(slot.view!));
  // A partly updated pod is finished even if the partition has since been raised above it.
  const isPartlyUpdated = ({ view }: Slot) =>
    view !== undefined && view.revision === target && isServingMidUpdate(view);
  const toSettle = slots.filter((slot) => isToSettle(slot) || isPartlyUpdated(slot));
  const old = toSettle.filter((slot) => isOld(snapshot, slot)).length;
  // For each updated pod below the partition, one old pod stays beyond it and needs no surge. Pods that are kept anyway
  // count toward this first.
  const isNewBelow = (slot: Slot) => !slot.isBeyondPartition && hasActivePod(slot) && !isOld(snapshot, slot);
  const isKept = (slot: Slot) => slot.isBeyondPartition && isOld(snapshot, slot) && !moving.has(slot.view!);
  const unnamed = toSettle.filter((slot) => !slot.isNamed && isOld(snapshot, slot)).length;
  const staying = Math.min(unnamed, Math.max(0, slots.filter(isNewBelow).length - slots.filter(isKept).length));
  const unsettled = toSettle.filter((slot) => !isSettled(snapshot, slot)).length;
  const count = unsettled + countUnlistedBeyondPartition(snapshot, slots) - staying;
  return { count, hasOld: old > staying || toSettle.some(isPartlyUpdated) };
}

/** Surge pods must then not wait for that replica, because they may hold the quota that it needs. */
function isReplicaRejected({ input }: PlanSnapshot, slots: Slot[]): boolean {
  const rejected = new Set(getRejectedCreateNames(input));
  return slots.some(({ name }) => rejected.has(name));
}

/**
 * Returns at most one usable surge slot per unsettled slot. Once no old pod remains, no surge pod is created, but
 * existing ones stay until the last slot is settled. A pod at the stable revision is left over from a scale-in and is
 * not a surge pod. While paused, only existing pods at the target revision count as surge.
 */
function getSurgeSlots(snapshot: PlanSnapshot, slots: Slot[], extra: Slot[]): Slot[] {
  if (extra.length === 0) return [];
  const { isPaused, target, stable } = snapshot;
  const { count, hasOld } = countUnsettled(snapshot, slots);
  if (isPaused) return hasOld ? extra.filter((slot) => hasActivePod(slot) && slot.view?.revision === target) : [];
  if (count === 0 || (!hasOld && (target === stable || isReplicaRejected(snapshot, slots)))) return [];
  const usable = extra.filter((slot) => !hasActivePod(slot) || slot.view?.revision !== stable || target === stable);
  const inUse = new Set(usable.filter((slot) => !isUnusable(slot)).slice(0, count));
  const room = usable.filter((slot) => inUse.has(slot) || isUnusable(slot));
  return hasOld ? room : room.filter(hasActivePod);
}

/**
 * Until an OrderedReady workload has had all its pods, the partition protects only old pods that are not broken.
 * Otherwise creation would wait forever for a broken pod, or create another from the same bad template
 * (kubernetes/kubernetes#67250).
 */
function relaxPartitionDuringCreation(snapshot: PlanSnapshot, slots: Slot[]): { slots: Slot[]; partition: number } {
  const input = snapshot.input as PlanInput<GameStatefulSet>;
  const { spec } = input.workload;
  const isIncomplete = isOrdered(spec) && !isCreatedInFull(input, { replicas: snapshot.active.length });
  if (snapshot.isPaused || !isIncomplete) return { slots, partition: snapshot.limits.partition };
  const mayServe = (slot: Slot) => sitsOut(snapshot, slot) || (isOld(snapshot, slot) && !isDown(slot.view!));
  const relaxed = slots.map((slot) => ({ ...slot, isBeyondPartition: slot.isBeyondPartition || !mayServe(slot) }));
  return {
    slots: relaxed,
    partition: relaxed.filter((slot) => !slot.isBeyondPartition && !sitsOut(snapshot, slot)).length,
  };
}

/** The highest ordinals that have a pod take the places of the empty ones beyond the partition. */
function moveCanaryToPods({ input, limits }: PlanSnapshot, slots: Slot[]): Slot[] {
  const rejected = new Set(getRejectedCreateNames(input));
  const isFilled = ({ view, name }: Slot): boolean =>
    view !== undefined || (!rejected.has(name) && input.issued.some(({ pod }) => pod === name));
  const canaries = new Set(
    slots
      .filter(isFilled)
      .reverse()
      .slice(0, limits.replicas - limits.partition),
  );
  return slots.map((slot) => ({ ...slot, isBeyondPartition: canaries.has(slot) }));
}

/** Decides which replica slots the update may take. `limits.partition` of the result counts those that it leaves for later. */
function divideReplicas(base: PlanSnapshot, replicas: Slot[], hasChosenOrdinals: boolean) {
  const filled = replicas.filter(({ view }) => view !== undefined).length;
  const uncreatable = hasChosenOrdinals ? 0 : countUncreatable(base, filled);
  const divided = hasChosenOrdinals
    ? divideSlots(base, replicas)
    : { slots: replicas, partition: base.limits.partition };
  const partitionOffset = base.limits.partition - divided.partition;
  const withPartition = (partition: number): PlanSnapshot => ({
    ...base,
    partitionOffset,
    limits: { ...base.limits, partition },
  });
  const { slots, partition } =
    uncreatable > 0
      ? { ...divided, slots: moveCanaryToPods(base, replicas) }
      : relaxPartitionDuringCreation(withPartition(divided.partition), divided.slots);
  const missingCanary = hasChosenOrdinals ? findMissingCanary(base, slots) : undefined;
  return { ...withPartition(partition), slots, uncreatable, missingCanary };
}

export function buildStatefulSetSnapshot(unfiltered: PlanInput<GameStatefulSet>): StatefulSetSnapshot {
  const members = getMembers(unfiltered);
  const { input, holds } = members;
  const { metadata, spec } = input.workload;
  const partition = getActivePartition(input);
  const shared = buildPlanSnapshot(input, { limits: resolveStatefulSetLimits(spec, partition), partition });
  const { base, slots: all, awaitsReleased } = applyReleased(shared, buildSlots(shared, members));
  const replicas = all.filter(({ position }) => position < base.limits.replicas);
  const hasChosenOrdinals =
    holds.length + namedOrdinalsOf(input.allowance ?? {}).length > 0 ||
    (base !== shared && replicas.some(({ heldRevision }) => heldRevision));
  const snapshot = divideReplicas(base, replicas, hasChosenOrdinals);
  const slots = chooseFirstReleased(snapshot, snapshot.slots);
  const surgeSlots = getSurgeSlots(snapshot, slots, all.slice(slots.length));
  const leftOver = findPodsWithoutSlot(snapshot.views, [...slots, ...surgeSlots]);
  const ordinal = ({ name }: PodView) => ordinalOf(metadata.name, name) ?? 0;
  const condemned = [...leftOver].filter(({ isActive }) => isActive).sort((a, b) => ordinal(b) - ordinal(a));
  const chosen = { hasChosenOrdinals, awaitsReleased, unrecordedHolds: findUnrecordedHolds(input.workload, holds) };
  return { ...snapshot, ...chosen, input, isOrdered: isOrdered(spec), slots, surgeSlots, leftOver, condemned };
}

function findPodsWithoutSlot(views: readonly PodView[], slots: readonly Slot[]): ReadonlySet<PodView> {
  const filled = slots.filter(({ view }) => view !== undefined);
  // The common case, which avoids building a set of thousands of pods.
  if (filled.length === views.length) return new Set();
  const placed = new Set(filled.map(({ view }) => view));
  return new Set(views.filter((view) => !placed.has(view)));
}
