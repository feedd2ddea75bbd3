/** Applies the ordinals that canary steps name, and those that the spec holds, to the slots that the partition has divided. */
import { stepsOf } from '../../../rollout/steps-hash.ts';
import { ROLLOUT_TARGETS } from '../../../rollout/target.ts';
import { truncateList } from '../../../util/truncate.ts';
import { getScaleOutBlockers } from '../blockers.ts';
import { sizesCanary } from '../limits.ts';
import type { PlanSnapshot } from '../snapshot.ts';
import type { Blocker } from '../types.ts';
import type { Slot } from './slots.ts';

/** Whether the slot is held at another revision than the target. */
export const sitsOut = ({ target }: Pick<PlanSnapshot, 'target'>, { heldRevision = target }: Slot): boolean =>
  heldRevision !== target;

/**
 * Returns the replica slots, and how many of them the partition keeps besides those that sit out. A named slot is
 * updated wherever it is, and so counts one that is held at the target. Both use up a place of the partition's canary,
 * unless the name comes from a later step than that partition.
 */
export function divideSlots(snapshot: PlanSnapshot, replicas: Slot[]): { slots: Slot[]; partition: number } {
  const { allowance } = snapshot.input;
  const [added, earlier] = [new Set(allowance?.ordinals), new Set(allowance?.earlierOrdinals)];
  const isOut = (slot: Slot): boolean => sitsOut(snapshot, slot);
  const isNamed = (slot: Slot): boolean =>
    !isOut(slot) && (added.has(slot.ordinal) || earlier.has(slot.ordinal) || slot.heldRevision !== undefined);
  const usesPlace = (slot: Slot): boolean => isNamed(slot) && (earlier.has(slot.ordinal) || !added.has(slot.ordinal));
  const chosen = replicas.filter((slot) => isOut(slot) || isNamed(slot));
  // A canary of a given size takes a lower ordinal in place of a held one. A partition promises to leave those alone.
  const isPassedOver = (slot: Slot): boolean => usesPlace(slot) || (isOut(slot) && sizesCanary(allowance));
  let boundary = Math.min(snapshot.limits.replicas, snapshot.limits.partition + chosen.filter(usesPlace).length);
  if (snapshot.limits.partition === 0) boundary = 0;
  const hasPlace = boundary < snapshot.limits.replicas;
  for (const slot of chosen.toReversed())
    if (hasPlace && slot.position >= boundary && isPassedOver(slot)) boundary -= 1;
  boundary = Math.max(0, boundary);
  const slots = replicas.map((slot) =>
    isNamed(slot)
      ? { ...slot, isNamed: true, isBeyondPartition: true }
      : { ...slot, isBeyondPartition: !isOut(slot) && slot.position >= boundary },
  );
  return { slots, partition: boundary - chosen.filter(({ position }) => position < boundary).length };
}

/** A partition promises running old pods, so a held ordinal counts toward it only while it has one. */
export const countMissingHeldPods = (snapshot: PlanSnapshot & { slots: readonly Slot[] }): number =>
  snapshot.limits.partition + snapshot.partitionOffset === 0
    ? 0
    : snapshot.slots.filter((slot) => sitsOut(snapshot, slot) && slot.view?.isActive !== true).length;

const MAX_LISTED = 5;

/** Reports a step that cannot get its canary. Without pods, its hook and its pause would show nothing. */
export function findMissingCanary(snapshot: PlanSnapshot, slots: readonly Slot[]): Blocker | undefined {
  const { input, target, stable } = snapshot;
  const { allowance, workload } = input;
  if (allowance === null || allowance.partition === 'spec' || getScaleOutBlockers(snapshot).length > 0)
    return undefined;
  const existing = new Set(slots.map(({ ordinal }) => ordinal));
  const unknown = allowance.ordinals?.filter((ordinal) => !existing.has(ordinal)) ?? [];
  if (unknown.length > 0) {
    const subject = `${unknown.length === 1 ? 'ordinal' : 'ordinals'} ${truncateList(unknown, MAX_LISTED)}`;
    const message = `The canary cannot have ${subject}, which spec.replicas or spec.reserveOrders leaves out: scale out, or edit ${ROLLOUT_TARGETS[workload.kind].paths.steps}.`;
    return { reason: 'CanaryMissing', message };
  }
  // The update of the remaining pods, and a rollback, also have partition 0.
  const isStep =
    allowance.partition !== 0 || (target !== stable && stepsOf(workload.spec).some(({ partition }) => partition === 0));
  const wantsCanary = allowance.ordinals !== undefined || snapshot.limits.partition < snapshot.limits.replicas;
  const hasCanary = slots.some((slot) => slot.isBeyondPartition) || slots.length < snapshot.limits.replicas;
  if (!isStep || !wantsCanary || hasCanary) return undefined;
  const message = `Every ordinal of the canary is held: remove one from spec.updateStrategy.heldOrdinals, or name another in the step.`;
  return { reason: 'CanaryMissing', message };
}
