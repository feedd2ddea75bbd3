/**
 * Extends the plan snapshot for a GameStatefulSet with one slot per replica: an ordinal and its pod, if any. The
 * partition counts slots from the lowest ordinal up, so reserved ordinals do not change how many pods stay old.
 */
import type { GameStatefulSet } from '../../../../crds/game-stateful-set.ts';
import { firstOrdinals, ordinalOf, ordinalPodName } from '../../../pods/ordinals.ts';
import { isCreatedInFull } from '../create-batch.ts';
import { getActivePartition } from '../limits.ts';
import {
  isAwaitingPostUpdateHook,
  isDown,
  isOnUnreachableNode,
  isServingMidUpdate,
  isUndisrupted,
  type PodView,
} from '../pod-view.ts';
import { buildPlanSnapshot, type PlanSnapshot } from '../snapshot.ts';
import type { PlanInput } from '../types.ts';
import { filterDisruptedByUpdate } from '../updates.ts';
import { isOrdered, resolveStatefulSetLimits } from './limits.ts';

export interface Slot {
  ordinal: number;
  name: string;
  /** The zero-based position among the slots. Surge slots follow the replica slots. */
  position: number;
  /** Whether the partition allows this slot's pod to be updated. */
  isBeyondPartition: boolean;
  /** The pod with this name, in any state. */
  view?: PodView;
}

export interface StatefulSetSnapshot extends PlanSnapshot {
  input: PlanInput<GameStatefulSet>;
  /** Whether `podManagementPolicy` is OrderedReady. */
  isOrdered: boolean;
  /** One per replica, in ascending order. */
  slots: Slot[];
  /** The extra slots that the update may use now. */
  surgeSlots: Slot[];
  /** Pods without a slot. */
  leftOver: ReadonlySet<PodView>;
  /** The active pods in `leftOver`, highest ordinal first. */
  condemned: PodView[];
}

const isOld = ({ target }: PlanSnapshot, { view }: Slot): boolean =>
  view?.isActive === true && view.revision !== target;

/** Returns the slots beyond the partition that hold an old pod. */
export const getSlotsToUpdate = (snapshot: PlanSnapshot & Pick<StatefulSetSnapshot, 'slots' | 'surgeSlots'>): Slot[] =>
  [...snapshot.slots, ...snapshot.surgeSlots].filter((slot) => slot.isBeyondPartition && isOld(snapshot, slot));

/** Returns the end of the termination grace period. A healthy kubelet removes the pod by then or soon after. */
export const getTerminationDeadlineMs = ({ pod }: PodView): number =>
  Date.parse(pod.metadata.deletionTimestamp ?? '') || 0;

/** Whether the slot's pod is at the target revision, in service, and done with its update and its post-update hook. */
export const isSettled = ({ target }: PlanSnapshot, { view }: Slot): boolean =>
  view !== undefined &&
  view.revision === target &&
  isUndisrupted(view) &&
  view.stage.stage === 'none' &&
  !isAwaitingPostUpdateHook(view);

const hasActivePod = ({ view }: Slot): boolean => view?.isActive === true;

/** A slot is unusable while its pod is inactive or on an unreachable node. */
const isUnusable = ({ view }: Slot): boolean => view !== undefined && (!view.isActive || isOnUnreachableNode(view));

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
  const staying = Math.min(old, Math.max(0, slots.filter(isNewBelow).length - slots.filter(isKept).length));
  const count = toSettle.filter((slot) => !isSettled(snapshot, slot)).length - staying;
  return { count, hasOld: old > staying || toSettle.some(isPartlyUpdated) };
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
  if (count === 0 || (!hasOld && target === stable)) return [];
  const usable = extra.filter((slot) => !hasActivePod(slot) || slot.view?.revision !== stable || target === stable);
  const inUse = new Set(usable.filter((slot) => !isUnusable(slot)).slice(0, count));
  const room = usable.filter((slot) => inUse.has(slot) || isUnusable(slot));
  return hasOld ? room : room.filter(hasActivePod);
}

/** `ordinals[i]` is the ordinal of `input.pods[i]`. */
interface Members {
  input: PlanInput<GameStatefulSet>;
  ordinals: number[];
}

/** Drops the pods that are not named `<workload>-<ordinal>`, even if the workload owns them. */
function getMembers(unfiltered: PlanInput<GameStatefulSet>): Members {
  const { name } = unfiltered.workload.metadata;
  const members: Members = { input: { ...unfiltered, pods: [] }, ordinals: [] };
  for (const pod of unfiltered.pods) {
    const ordinal = ordinalOf(name, pod.metadata.name);
    if (ordinal === undefined) continue;
    members.input.pods.push(pod);
    members.ordinals.push(ordinal);
  }
  return members;
}

function buildSlots({ limits, views }: PlanSnapshot, { input, ordinals }: Members): Slot[] {
  const { metadata, spec } = input.workload;
  const wanted = firstOrdinals(limits.replicas + limits.maxSurge, new Set(spec.reserveOrders));
  const byOrdinal = new Array<PodView | undefined>((wanted.at(-1) ?? -1) + 1);
  for (const [index, ordinal] of ordinals.entries()) if (ordinal < byOrdinal.length) byOrdinal[ordinal] = views[index];
  return wanted.map((ordinal, position) => {
    const view = byOrdinal[ordinal];
    const name = view?.name ?? ordinalPodName(metadata.name, ordinal);
    return { ordinal, name, position, isBeyondPartition: position >= limits.partition, view };
  });
}

/**
 * Until an OrderedReady workload has had all its pods, the partition protects only old pods that are not broken.
 * Otherwise creation would wait forever for a broken pod, or create another from the same bad template
 * (kubernetes/kubernetes#67250).
 */
function relaxPartitionDuringCreation(snapshot: PlanSnapshot, slots: Slot[]): Slot[] {
  const input = snapshot.input as PlanInput<GameStatefulSet>;
  const { spec } = input.workload;
  const isIncomplete = isOrdered(spec) && !isCreatedInFull(input, { replicas: snapshot.active.length });
  if (snapshot.isPaused || !isIncomplete) return slots;
  const mayServe = (slot: Slot) => isOld(snapshot, slot) && !isDown(slot.view!);
  return slots.map((slot) => ({ ...slot, isBeyondPartition: slot.isBeyondPartition || !mayServe(slot) }));
}

export function buildStatefulSetSnapshot(unfiltered: PlanInput<GameStatefulSet>): StatefulSetSnapshot {
  const members = getMembers(unfiltered);
  const { input } = members;
  const { metadata, spec } = input.workload;
  const partition = getActivePartition(input);
  const base = buildPlanSnapshot(input, { limits: resolveStatefulSetLimits(spec, partition), partition });
  const all = buildSlots(base, members);
  const { replicas } = base.limits;
  const slots = relaxPartitionDuringCreation(base, all.slice(0, replicas));
  const kept = slots.filter(({ isBeyondPartition }) => !isBeyondPartition);
  const limits = { ...base.limits, partition: kept.length };
  const snapshot: PlanSnapshot = { ...base, limits };
  const surgeSlots = getSurgeSlots(snapshot, slots, all.slice(replicas));
  const leftOver = findPodsWithoutSlot(snapshot.views, [...slots, ...surgeSlots]);
  const ordinal = ({ name }: PodView) => ordinalOf(metadata.name, name) ?? 0;
  const condemned = [...leftOver].filter(({ isActive }) => isActive).sort((a, b) => ordinal(b) - ordinal(a));
  return { ...snapshot, input, isOrdered: isOrdered(spec), slots, surgeSlots, leftOver, condemned };
}

function findPodsWithoutSlot(views: readonly PodView[], slots: readonly Slot[]): ReadonlySet<PodView> {
  const filled = slots.filter(({ view }) => view !== undefined);
  // The common case, which avoids building a set of thousands of pods.
  if (filled.length === views.length) return new Set();
  const placed = new Set(filled.map(({ view }) => view));
  return new Set(views.filter((view) => !placed.has(view)));
}
