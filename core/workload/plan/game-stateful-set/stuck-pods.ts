/** Handles pods that block their ordinal: pods stuck terminating, and pods whose volume claim is gone. */

import { BROKEN_AFTER_MS } from '../../../pods/predicates.ts';
import { mountedVolumeClaims } from '../../../pods/volume-claims.ts';
import { NODE_LOST_ANNOTATION } from '../../../well-known-keys.ts';
import type { Extras } from '../kind-planner.ts';
import type { PodView } from '../pod-view.ts';
import { planCleanupDelete } from '../stops.ts';
import type { Blocker, Move } from '../types.ts';
import { getScaleInDeadlinesMs } from './scale-in.ts';
import { getTerminationDeadlineMs, type StatefulSetSnapshot } from './snapshot.ts';

/** Allows for clock skew against the API server, and for the kubelet's cleanup after the grace period. */
const FORCE_MARGIN_MS = 10_000;

const forceDeleteAtMs = (view: PodView): number => getTerminationDeadlineMs(view) + FORCE_MARGIN_MS;

/** A force-deleted pod that a finalizer still holds. Deleting it again would have no effect. */
const isAlreadyForceDeleted = ({ pod: { metadata } }: PodView): boolean =>
  metadata.deletionGracePeriodSeconds === 0 && (metadata.finalizers ?? []).length > 0;

/** Whether the pod is terminating on a node that is not Ready or is gone, and the user opted in to force deletion. */
const canForceDelete = ({ input }: StatefulSetSnapshot, view: PodView): boolean =>
  !input.areNodesStale &&
  view.isTerminating &&
  view.isScheduled &&
  !view.isNodeReady &&
  !isAlreadyForceDeleted(view) &&
  view.pod.metadata.annotations?.[NODE_LOST_ANNOTATION] === 'true';

function forceDelete(snapshot: StatefulSetSnapshot, view: PodView): Move[] {
  const reason = `node ${view.pod.spec.nodeName} is unreachable and ${NODE_LOST_ANNOTATION} allows force deletion`;
  return planCleanupDelete(snapshot, view, reason, { force: true });
}

function buildOverdueBlocker(view: PodView): Blocker {
  const nodeDetail = view.isNodeReady ? '' : `, its node ${view.pod.spec.nodeName} is not Ready`;
  const message = `Pod ${view.name} has been stuck terminating since ${view.pod.metadata.deletionTimestamp}${nodeDetail}; its ordinal is reused once it is gone.`;
  return { reason: 'PodTerminating', message, pod: view.name, sinceMs: getTerminationDeadlineMs(view), hasTime: true };
}

function buildTerminatingBlocker(view: PodView): Blocker {
  const message = `Pod ${view.name} is terminating until ${view.pod.metadata.deletionTimestamp}; its ordinal is reused once it is gone.`;
  return { reason: 'PodTerminating', message, pod: view.name };
}

/** Claims are created only together with their pod, so an unscheduled pod that lacks one must be recreated. */
function lacksVolumeClaim({ input }: StatefulSetSnapshot, view: PodView): boolean {
  if (view.isScheduled || input.findVolumeClaim === undefined) return false;
  return mountedVolumeClaims(input.workload, view.pod).some((name) => input.findVolumeClaim?.(name) === undefined);
}

export function planStuckPods(snapshot: StatefulSetSnapshot): Extras {
  const { views, unavailable, input, leftOver, isOrdered, condemned } = snapshot;
  const terminating = views.filter(({ isTerminating }) => isTerminating);
  const awaited = terminating.filter((view) => !leftOver.has(view) || (isOrdered && condemned.length > 0));
  const isDue = (atMs: number) => atMs <= input.nowMs;
  const toForceDelete = terminating.filter((view) => canForceDelete(snapshot, view));
  const unforced = awaited.filter((view) => !canForceDelete(snapshot, view));
  const withoutClaim = unavailable.filter((view) => lacksVolumeClaim(snapshot, view) && !leftOver.has(view));
  const toRecreate = withoutClaim.filter((view) => isDue(view.createdAtMs + BROKEN_AFTER_MS));
  return {
    moves: [
      ...toForceDelete.filter((view) => isDue(forceDeleteAtMs(view))).flatMap((view) => forceDelete(snapshot, view)),
      ...toRecreate.flatMap((view) => planCleanupDelete(snapshot, view, 'a claim that it mounts is gone')),
    ],
    blockers: [
      ...unforced.filter((view) => isDue(getTerminationDeadlineMs(view))).map(buildOverdueBlocker),
      ...awaited.filter((view) => !isDue(getTerminationDeadlineMs(view))).map(buildTerminatingBlocker),
    ],
    deadlinesMs: [
      ...unforced.map(getTerminationDeadlineMs),
      ...toForceDelete.map(forceDeleteAtMs),
      ...withoutClaim.map((view) => view.createdAtMs + BROKEN_AFTER_MS),
      ...getScaleInDeadlinesMs(snapshot),
    ],
    isWaiting: awaited.length > 0,
  };
}
