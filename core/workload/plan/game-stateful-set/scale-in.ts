/**
 * Under OrderedReady, scale-in deletes one pod at a time from the highest ordinal down. Each delete waits until the
 * previous pod is gone and the lower pods are in service.
 *
 * The Kubernetes StatefulSet controller waits for lower pods indefinitely. This planner stops waiting for a stuck pod,
 * and waits for another surplus pod only if it is terminating. The budget still limits what is deleted.
 */
import { ordinalOf } from '../../../pods/ordinals.ts';
import { BROKEN_AFTER_MS, readyConditionOf } from '../../../pods/predicates.ts';
import type { PodSelection } from '../kind-planner.ts';
import { sortEmptyFirst } from '../occupied-pods.ts';
import { isStuck, type PodView } from '../pod-view.ts';
import type { Slot } from './slots.ts';
import { getTerminationDeadlineMs, type StatefulSetSnapshot } from './snapshot.ts';

/** Whether the pod has run out of time to start or to terminate. */
const isOverdue = (view: PodView, nowMs: number): boolean =>
  view.isTerminating ? getTerminationDeadlineMs(view) <= nowMs : isStuck(view, nowMs);

/** Empty slots do not block scale-in, because their creates may be waiting for this very delete. */
export function chooseCondemnedPods(snapshot: StatefulSetSnapshot, isBlocking: (slot: Slot) => boolean): PodSelection {
  const { condemned, leftOver, slots, input } = snapshot;
  const chosen = sortEmptyFirst(condemned, input.workload);
  if (!snapshot.isOrdered) return { chosen, now: chosen };
  const first = chosen[0];
  const isAnyTerminating = [...leftOver].some(({ isTerminating }) => isTerminating);
  if (first === undefined || isAnyTerminating) return { chosen, now: [] };
  const ordinal = ordinalOf(input.workload.metadata.name, first.name) ?? 0;
  const isBlocked = slots.some((slot) => {
    if (slot.view === undefined || slot.ordinal > ordinal || isOverdue(slot.view, input.nowMs)) return false;
    return slot.view.isTerminating || isBlocking(slot);
  });
  return { chosen, now: isBlocked ? [] : [first] };
}

/** Returns the times, in epoch milliseconds, at which scale-in stops waiting for unavailable pods. */
export function getScaleInDeadlinesMs({ isOrdered, condemned, slots }: StatefulSetSnapshot): number[] {
  if (!isOrdered || condemned.length === 0) return [];
  const waitedFor = slots.flatMap(({ view }) => (view?.isActive === true && !view.isAvailable ? [view] : []));
  return waitedFor.flatMap(({ createdAtMs, pod }) => {
    const unreadyMs = Date.parse(readyConditionOf(pod)?.lastTransitionTime ?? '') || 0;
    return [createdAtMs + BROKEN_AFTER_MS, unreadyMs + BROKEN_AFTER_MS];
  });
}
