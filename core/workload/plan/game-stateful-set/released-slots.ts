/**
 * Applies the released ordinals to a plan. They sit out like held ones until an allowance takes them on. One is then
 * updated alone, and the others follow once it works. After an abort, each returns to the revision that it had.
 */
import { HEALTHS } from '../../../game-stop/server.ts';
import { releasedOrdinalsOf } from '../../../pods/held-ordinals.ts';
import { Budget } from '../budget.ts';
import { sortEmptyFirst, yieldsToEmptyPods } from '../occupied-pods.ts';
import { isDown, isOnUnreachableNode, type PodView } from '../pod-view.ts';
import type { PlanSnapshot } from '../snapshot.ts';
import { isInGracePeriodFor } from '../updates.ts';
import { isSettled, type Slot } from './slots.ts';

interface Released {
  base: PlanSnapshot;
  slots: Slot[];
  /** The allowance is not reached, whatever the other slots have. */
  awaitsReleased: boolean;
}

export function applyReleased(base: PlanSnapshot, all: Slot[]): Released {
  const { input, released, stable, target } = base;
  const recorded = releasedOrdinalsOf(input.workload.status);
  if (released.size + recorded.length === 0) return { base, slots: all, awaitsReleased: false };
  const { released: course } = input.allowance ?? {};
  const isUpdating = course === 'update' && target === input.updateRevision;
  const slots = all.map((slot): Slot => {
    const releasedFrom = released.get(slot.ordinal);
    if (releasedFrom !== undefined)
      return { ...slot, releasedFrom, ...(!isUpdating && { heldRevision: releasedFrom }) };
    // It has caught up. If it moved on before the status says so, it would look released again.
    const isStillRecorded = recorded.some(({ ordinal }) => ordinal === slot.ordinal);
    return isStillRecorded && !input.isOutage ? { ...slot, heldRevision: slot.heldRevision ?? stable } : slot;
  });
  const sittingOut = new Set(slots.flatMap(({ heldRevision, view }) => (heldRevision === undefined ? [] : view)));
  const rest = { ...base, old: base.old.filter((view) => !sittingOut.has(view)) };
  if (course === 'return' && target === stable) return planReturn(rest, slots);
  return { base: rest, slots, awaitsReleased: recorded.some(({ ordinal }) => !released.has(ordinal)) };
}

const healthOf = ({ health }: PodView): number => HEALTHS.indexOf(health);

/**
 * A plan has one target, so the revisions take turns. That of the least healthy pod goes first, because this pod may hold
 * the budget that the others need.
 */
function planReturn(base: PlanSnapshot, slots: Slot[]): Released {
  const released = slots.filter(({ releasedFrom }) => releasedFrom !== undefined);
  const awaitsReleased = released.some((slot) => !isSettled({ target: slot.releasedFrom! }, slot));
  const away = new Map(
    released.flatMap(({ view, releasedFrom }) =>
      view?.isActive && view.revision !== releasedFrom ? [[view, releasedFrom!]] : [],
    ),
  );
  const pending = new Set([...base.old, ...away.keys()]);
  const inOrder = slots.flatMap(({ view }) => (view && pending.has(view) ? view : [])).reverse();
  // A change of turns would cancel the hooks that have begun.
  inOrder.sort((a, b) => Number(a.mark === undefined) - Number(b.mark === undefined));
  const [first] = sortEmptyFirst(inOrder, base.input.workload)
    .filter((view) => !isOnUnreachableNode(view))
    .sort((a, b) => healthOf(a) - healthOf(b));
  const target = first && away.get(first);
  if (target === undefined) return { base, slots, awaitsReleased };
  const { active, limits, stable } = base;
  const old = [...away.keys()].filter((view) => away.get(view) === target);
  const budget = new Budget(active, { minAvailable: limits.replicas - limits.maxUnavailable, target });
  const toTurn = (slot: Slot): Slot =>
    slot.releasedFrom === target
      ? { ...slot, heldRevision: undefined, releasedFrom: undefined }
      : { ...slot, heldRevision: slot.heldRevision ?? stable, isBeyondPartition: false };
  return { base: { ...base, target, stable: target, old, budget }, slots: slots.map(toTurn), awaitsReleased };
}

/** Until a released ordinal works at the target revision, all but one of them wait. */
export function chooseFirstReleased(snapshot: PlanSnapshot, slots: Slot[]): Slot[] {
  const { input, target, released } = snapshot;
  if (released.size < 2) return slots;
  const moving = slots.filter(({ releasedFrom, heldRevision }) => releasedFrom !== undefined && !heldRevision);
  if (moving.some((slot) => isSettled(snapshot, slot))) return slots;
  const rank = ({ name, view, isBeyondPartition, isNamed }: Slot): number =>
    [
      view?.isActive
        ? view.revision === target || isInGracePeriodFor(view, target)
        : input.issued.some(({ pod, revision }) => pod === name && revision === target),
      isBeyondPartition && !(view && isOnUnreachableNode(view)),
      view?.unresolved !== undefined,
      isNamed,
      view?.isActive && isDown(view),
      !view?.isActive,
      !(view && input.workload.spec.players && yieldsToEmptyPods(view)),
      view?.mark !== undefined,
    ].reduce((sum, isPreferred) => 2 * sum + Number(isPreferred === true), 0);
  const waiting = new Set(moving.sort((a, b) => rank(a) - rank(b)).slice(0, -1));
  return slots.map((slot) => (waiting.has(slot) ? { ...slot, awaitsFirstReleased: true } : slot));
}
