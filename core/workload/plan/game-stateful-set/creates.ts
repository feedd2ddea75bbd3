/** Plans the creation of missing GameStatefulSet pods: their ordinals, revisions and volume claims. */

import { volumeClaimNames } from '../../../pods/volume-claims.ts';
import { getBatchLimit } from '../create-batch.ts';
import { getCreateLimit, getRejectedCreateNames, isPodGoneSinceRejection } from '../create-limits.ts';
import { filterCreatable, getUnresolvedCreateNames } from '../game-deployment/creates.ts';
import type { PartialPlan } from '../kind-planner.ts';
import type { PodView } from '../pod-view.ts';
import type { Blocker, Move } from '../types.ts';
import { findFirstUnavailableSlot } from './ordered-ready.ts';
import type { Slot } from './slots.ts';
import type { StatefulSetSnapshot } from './snapshot.ts';

/**
 * `issued` holds the names of pods that were requested but not yet observed. `open` holds those whose create is
 * unresolved.
 */
interface PendingWrites {
  issued: ReadonlySet<string>;
  open: ReadonlySet<string>;
  /** The scale-in moves of this plan. */
  scaleIn: Move[];
}

const getPendingWrites = (snapshot: StatefulSetSnapshot, scaleIn: Move[]): PendingWrites => ({
  scaleIn,
  issued: new Set(snapshot.input.issued.map(({ pod }) => pod)),
  open: getUnresolvedCreateNames(snapshot),
});

/**
 * Whether the slot has neither a pod nor a successful create that is yet to be observed. A terminating pod still fills
 * its slot.
 */
const isMissing = ({ view, name }: Slot, { issued, open }: PendingWrites): boolean =>
  view === undefined && (!issued.has(name) || open.has(name));

/**
 * Counts the pods that use up the pod limit. Condemned pods count only if this plan deletes one of them. Otherwise a
 * hook, the deletion order, the budget or a rejected delete may hold them for as long as their players stay, and a
 * missing ordinal must not wait for that. No other pod can take over its disk or DNS name. Never counting them would
 * exceed the limit without need.
 */
function countOccupied({ active, condemned, input }: StatefulSetSnapshot, scaleIn: Move[]): number {
  const rejected = new Set(input.unresolved.flatMap(({ outcome, pod }) => (outcome === 'refused' ? [pod] : [])));
  const isDeleting = scaleIn.some(({ act, pod }) => act === 'delete' && !rejected.has(pod));
  return active.length - (isDeleting ? 0 : condemned.length);
}

/**
 * Counts the creates that may be sent or retried. A successful create counts as a pod. A Failed pod counts toward the
 * initial creation batch, but not toward `replicas + maxSurge`.
 */
function countAllowedCreates(snapshot: StatefulSetSnapshot, { issued, open, scaleIn }: PendingWrites): number {
  const { active, terminal, input, limits, isOrdered } = snapshot;
  const batch = isOrdered ? Number.POSITIVE_INFINITY : getBatchLimit(input, active);
  const succeeded = [...issued].filter((name) => !open.has(name)).length;
  const inBatch = batch - terminal.length;
  return Math.max(
    0,
    Math.min(limits.replicas + limits.maxSurge, inBatch) - countOccupied(snapshot, scaleIn) - succeeded,
  );
}

/** Returns the names of the lowest missing ordinals, up to the create limit. Higher ones wait for them. */
function getNextMissingNames({ slots, surgeSlots, input }: StatefulSetSnapshot, pending: PendingWrites): Set<string> {
  const missing = [...slots, ...surgeSlots].filter((slot) => isMissing(slot, pending));
  return new Set(missing.slice(0, getCreateLimit(input)).map(({ name }) => name));
}

/** Returns the names of the unresolved creates that are still wanted and fit the limits, lowest ordinal first. */
function getNamesToRetry(snapshot: StatefulSetSnapshot, pending: PendingWrites): string[] {
  const { issued, open } = pending;
  if (open.size === 0) return [];
  const next = getNextMissingNames(snapshot, pending);
  // A canary that runs in place of the pod makes it wait, and is chosen only as long as the rejection is known.
  const rejected = new Set(snapshot.uncreatable > 0 ? [] : getRejectedCreateNames(snapshot.input));
  const wanted = [...snapshot.slots, ...snapshot.surgeSlots].map(({ name }) => name);
  // A rejection is forgotten while its slot waits for a lower ordinal, or it would hide that wait without ever being retried.
  const due = new Set(getEligibleSlots(snapshot).flatMap(({ name }) => (next.has(name) ? name : [])));
  const names = wanted.filter((name) => issued.has(name) && open.has(name) && (due.has(name) || !rejected.has(name)));
  return names.slice(0, countAllowedCreates(snapshot, pending));
}

/** Returns all slots under Parallel, and only the next one under OrderedReady. */
function getEligibleSlots(snapshot: StatefulSetSnapshot): Slot[] {
  if (!snapshot.isOrdered) return [...snapshot.slots, ...snapshot.surgeSlots];
  const next = findFirstUnavailableSlot(snapshot);
  return next === undefined ? [] : [next];
}

/** Retries come first, because their creates may already have been applied. */
function getSlotsToFill(snapshot: StatefulSetSnapshot, scaleIn: Move[]): Slot[] {
  const pending = getPendingWrites(snapshot, scaleIn);
  const kept = new Set(getNamesToRetry(snapshot, pending));
  const missing = getEligibleSlots(snapshot).filter((slot) => isMissing(slot, pending));
  const retries = missing.filter(({ name }) => kept.has(name));
  const next = getNextMissingNames(snapshot, pending);
  const fresh = missing.filter(({ name }) => !pending.issued.has(name) && next.has(name));
  return [...retries, ...fresh.slice(0, countAllowedCreates(snapshot, pending) - kept.size)];
}

/**
 * Counts the missing pods beyond the partition that must get the stable revision. Reserving an ordinal can shift
 * updated pods below the partition. Each is offset by an old pod beyond it, so that `partition` pods stay old.
 */
function countStableShortfall(snapshot: StatefulSetSnapshot, missing: readonly Slot[]): number {
  const { slots, target, input } = snapshot;
  const issuedRevisions = new Map(input.issued.map(({ pod, revision }) => [pod, revision]));
  const open = new Set(missing);
  const revisionAt = (slot: Slot) =>
    open.has(slot) ? undefined : slot.view?.isActive === true ? slot.view.revision : issuedRevisions.get(slot.name);
  const below = slots.filter((slot) => !slot.isBeyondPartition && revisionAt(slot) === target);
  const beyond = slots.filter((slot) => slot.isBeyondPartition && (revisionAt(slot) ?? target) !== target);
  return Math.max(0, below.length - beyond.length);
}

/**
 * Returns the missing slots that get the stable revision. While paused that is all but the named ones, unless new pods
 * are split between the revisions.
 */
function getStableSlots(snapshot: StatefulSetSnapshot, missing: readonly Slot[]): ReadonlySet<Slot> {
  if (missing.length === 0) return new Set();
  const { isPaused, splitsWhilePaused, limits, target, stable, prewarm } = snapshot;
  if (target === stable || prewarm.isHolding) return new Set(missing);
  const unnamed = missing.filter(({ isNamed }) => !isNamed);
  if (isPaused && !splitsWhilePaused) return new Set(unnamed);
  const beyond = unnamed.filter((slot) => slot.isBeyondPartition && slot.position < limits.replicas);
  const offsetting = beyond.sort((a, b) => a.position - b.position).slice(0, countStableShortfall(snapshot, missing));
  return new Set([...missing.filter((slot) => !slot.isBeyondPartition), ...offsetting]);
}

/** Returns the revision of each missing slot's next pod. */
function chooseRevisions(snapshot: StatefulSetSnapshot, missing: readonly Slot[]): (slot: Slot) => string {
  const atStable = getStableSlots(snapshot, missing);
  const { stable, target, isPaused } = snapshot;
  // A released ordinal may never have run the stable revision, so it gets that only as its update.
  const staysBehind = (slot: Slot): boolean =>
    slot.awaitsFirstReleased ?? (target === stable ? isPaused : atStable.has(slot));
  return (slot) =>
    slot.heldRevision ?? (staysBehind(slot) ? slot.releasedFrom : undefined) ?? (atStable.has(slot) ? stable : target);
}

/** A failed pod without a slot gets no replacement. */
export function findRepeats(snapshot: StatefulSetSnapshot, failed: PodView[]): ReadonlySet<PodView> {
  const { slots, surgeSlots, input } = snapshot;
  const gone = new Set<PodView | undefined>(failed);
  const open = [...slots, ...surgeSlots].filter(({ view }) => gone.has(view));
  const revisionOf = chooseRevisions(snapshot, open);
  // In outage mode the revisions are still changed after the plan.
  const isRepeat = (slot: Slot): boolean => input.isOutage === true || slot.view?.revision === revisionOf(slot);
  return new Set(open.filter(isRepeat).flatMap(({ view }) => view ?? []));
}

function buildCreateMove(snapshot: StatefulSetSnapshot, slot: Slot, revision: string): Move {
  const { findVolumeClaim, workload } = snapshot.input;
  const missing = volumeClaimNames(workload, slot.name).filter((name) => findVolumeClaim?.(name) === undefined);
  return {
    act: 'create',
    pod: slot.name,
    revision,
    reason: `ordinal ${slot.ordinal} has no pod`,
    ...(missing.length > 0 ? { claims: missing } : {}),
  };
}

/** A terminating claim belongs to the ordinal's previous pod. A new pod would wait for it and then find it gone. */
function findTerminatingVolumeClaim({ input }: StatefulSetSnapshot, { name }: Slot): string | undefined {
  return volumeClaimNames(input.workload, name).find((claim) => input.findVolumeClaim?.(claim)?.isTerminating);
}

function buildVolumeClaimBlocker({ input }: StatefulSetSnapshot, slot: Slot, claim: string): Blocker {
  const message = `Pod ${slot.name} is waiting for PersistentVolumeClaim ${claim} to finish terminating.`;
  const { deletedAtMs } = input.findVolumeClaim?.(claim) ?? {};
  return { reason: 'ClaimTerminating', message, pod: slot.name, ...(deletedAtMs && { deletedAtMs }) };
}

function buildNameConflictBlocker({ name, ordinal }: Slot): Blocker {
  const message = `Ordinal ${ordinal} has no pod: pod ${name} does not belong to this GameStatefulSet and must be deleted first.`;
  return { reason: 'PodCreateFailed', message, pod: name };
}

/**
 * Each name has its own backoff after a rejected create. A rejected surge pod also waits until every replica has a pod,
 * so that it does not take a replica's share of a quota.
 */
function getNamesInBackoff({ input, views, slots, surgeSlots }: StatefulSetSnapshot): ReadonlySet<string> {
  const isOver = isPodGoneSinceRejection(input.backOff, views.length);
  const surge = new Set(slots.some(({ view }) => view === undefined) ? surgeSlots.map(({ name }) => name) : []);
  const waiting = input.unresolved.filter(
    ({ pod, backOff }) => backOff !== undefined && (surge.has(pod) || (backOff.untilMs > input.nowMs && !isOver)),
  );
  return new Set(waiting.map(({ pod }) => pod));
}

export function planStatefulSetCreates(snapshot: StatefulSetSnapshot, scaleIn: Move[]): PartialPlan {
  const taken = new Set(snapshot.input.takenNames);
  const rejected = getNamesInBackoff(snapshot);
  const toFill = getSlotsToFill(snapshot, scaleIn).filter(({ name }) => !rejected.has(name));
  const slots = toFill.filter(({ name }) => !taken.has(name));
  const conflicts = toFill.filter(({ name }) => taken.has(name)).map(buildNameConflictBlocker);
  const waiting = slots.flatMap((slot): Blocker[] => {
    const claim = findTerminatingVolumeClaim(snapshot, slot);
    return claim === undefined ? [] : [buildVolumeClaimBlocker(snapshot, slot, claim)];
  });
  const free = slots.filter((slot) => findTerminatingVolumeClaim(snapshot, slot) === undefined);
  const revisionOf = chooseRevisions(snapshot, free);
  const { moves, blockers } = filterCreatable(
    snapshot,
    free.map((slot) => buildCreateMove(snapshot, slot, revisionOf(slot))),
  );
  return { moves, blockers: [...blockers, ...waiting, ...conflicts] };
}

/** Returns the names of the unresolved creates that are no longer wanted or no longer fit the pod limit. */
export function getRetiredOrdinalNames(snapshot: StatefulSetSnapshot, scaleIn: Move[]): string[] {
  const pending = getPendingWrites(snapshot, scaleIn);
  const kept = new Set(getNamesToRetry(snapshot, pending));
  return [...pending.issued].filter((name) => pending.open.has(name) && !kept.has(name));
}
