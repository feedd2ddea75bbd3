/** Finds when a workload must be planned again although nothing has changed. */

import { getSilentInServiceAtMs } from '../../game-stop/server.ts';
import { examinePod } from '../../outcome/pod-trouble.ts';
import { trustedReadyOf } from '../../pods/in-place/readiness.ts';
import { completionDeadlineMs, patchStageOf, reloadedAtMs } from '../../pods/in-place/state.ts';
import { availableAtMs, BROKEN_AFTER_MS } from '../../pods/predicates.ts';
import { getDeliveryEndMs } from './delivery-wait.ts';
import { getDrainCheckMs } from './drain.ts';
import { getHotPatchDeadlinesMs } from './hot-patch.ts';
import { getGracePeriodEndMs } from './in-place-progress.ts';
import { getDrainDeadlinesMs } from './leave-services.ts';
import type { PodView } from './pod-view.ts';
import { getResizeDeadlinesMs } from './resize.ts';
import type { PlanSnapshot } from './snapshot.ts';
import { getHookDeadlinesMs } from './stops.ts';

/** Returns when the pod's grace period ends, it becomes available, or it starts to count as broken or overdue. */
function getPodDeadlinesMs(snapshot: PlanSnapshot, view: PodView): number[] {
  const { minReadySeconds } = snapshot.limits;
  if (view.stage.stage === 'grace') return [getGracePeriodEndMs(snapshot, view)];
  if (view.unanswered === 'silent' && !view.isSilentInService)
    return [getSilentInServiceAtMs(view.pod, minReadySeconds)];
  if (view.isReady && !view.isAvailable)
    return [availableAtMs(view.pod, minReadySeconds) ?? 0, reloadedAtMs(view.pod) + minReadySeconds * 1000];
  if (view.unanswered === 'starting' && view.isBroken && view.revision !== snapshot.target)
    return [examinePod(view.pod).dueAtMs];
  if (view.isReady || view.isBroken || view.revision === snapshot.target) return [];
  const unreadySinceMs = Date.parse(trustedReadyOf(view.pod, view.stage)?.lastTransitionTime ?? '');
  return Number.isNaN(unreadySinceMs) ? [] : [unreadySinceMs + BROKEN_AFTER_MS];
}

const getWaitDeadlinesMs = (snapshot: PlanSnapshot): number[] => [
  ...getHookDeadlinesMs(snapshot),
  ...getDrainDeadlinesMs(snapshot),
  ...snapshot.hold.deadlinesMs,
  ...getResizeDeadlinesMs(snapshot),
  ...getHotPatchDeadlinesMs(snapshot),
  ...(snapshot.isFrozen ? [] : snapshot.prewarm.deadlinesMs),
];

/**
 * Returns the next time at which the plan can change without a watch event.
 * `stageDeadlinesMs` are those that the planning stages found.
 */
export function getNextDeadlineMs(snapshot: PlanSnapshot, stageDeadlinesMs: number[]): number | undefined {
  const { nowMs } = snapshot.input;
  const inTransition = new Set([...snapshot.unavailable, ...snapshot.updating]);
  const deadlines = [...inTransition].flatMap((view) => getPodDeadlinesMs(snapshot, view));
  const completions = snapshot.updating.flatMap(
    // A pod in its grace period may still be waiting for an earlier patch.
    ({ pod, stage }) => completionDeadlineMs(stage.stage === 'grace' ? patchStageOf(pod, nowMs) : stage) ?? [],
  );
  const drains = snapshot.updating.flatMap((view) =>
    ['grace', 'next'].includes(view.stage.stage)
      ? [getDrainCheckMs(snapshot, view), getDeliveryEndMs(snapshot, view)]
      : [],
  );
  const upcoming = [
    ...deadlines,
    ...drains,
    ...completions,
    ...getWaitDeadlinesMs(snapshot),
    ...stageDeadlinesMs,
  ].filter((at) => at > nowMs && Number.isFinite(at));
  return upcoming.length === 0 ? undefined : Math.min(...upcoming);
}
