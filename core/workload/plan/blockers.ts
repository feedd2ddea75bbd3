/** Builds the blockers that explain to the user why a plan is waiting. */

import { findUnapplied } from '../../pods/in-place/container-writes.ts';
import { trustedReadyOf } from '../../pods/in-place/readiness.ts';
import { completionDeadlineMs, imagePatchOf } from '../../pods/in-place/state.ts';
import {
  conditionOf,
  describeContainerFailure,
  describeFailingProbe,
  describeInitContainerFailure,
  readyConditionOf,
  revisionOf,
} from '../../pods/predicates.ts';
import { factsOf } from '../../reasons.ts';
import { keepsAllOld } from '../../rollout/allowance.ts';
import { parseTimestampMs } from '../../util/timestamps.ts';
import { isServingMatch, type PodView } from './pod-view.ts';
import { getResolvedLimits, type PlanSnapshot } from './snapshot.ts';
import type { Blocker, Move } from './types.ts';
import { isBeingRolledOut, listUnreadyUpdates } from './unready-updates.ts';

function describeCompletionWait({ stage, pod }: PodView): string | undefined {
  if (
    stage.stage === 'restarting' &&
    stage.untilMs !== undefined &&
    stage.untilMs === imagePatchOf(pod)?.delivery?.untilMs
  )
    return 'the kubelet is fetching its new configuration';
  const deadline = new Date(completionDeadlineMs(stage) ?? Number.NaN);
  if (Number.isNaN(deadline.getTime())) return undefined;
  return `waiting until ${deadline.toISOString().replace('.000Z', 'Z')} in case the kubelet still restarts a container or reports it as unready`;
}

/** A hot-patched pod, or one without a readiness gate, stays available while the rollout waits for its completion deadline. */
export function getUnconfirmedUpdateBlockers({ unavailable, updating }: PlanSnapshot): Blocker[] {
  if (unavailable.length > 0) return [];
  return updating.flatMap((view): Blocker[] => {
    const wait = describeCompletionWait(view);
    if (wait === undefined) return [];
    return [
      { reason: 'PodsNotReady', message: `The update of pod ${view.name} is not confirmed: ${wait}.`, pod: view.name },
    ];
  });
}

function describeUnavailability(view: PodView, { target, limits, input: { nowMs } }: PlanSnapshot): string {
  const { pod } = view;
  if (!view.isScheduled) return conditionOf(pod, 'PodScheduled')?.message ?? 'it is not scheduled yet';
  const error = describeContainerFailure(pod) ?? describeInitContainerFailure(pod);
  if (error !== undefined) return `container ${error}`;
  if (!view.isNodeReady) return `its node ${pod.spec.nodeName} is not Ready`;
  // The gate of a canceled update stays closed until an earlier restart is confirmed.
  if (view.stage.stage === 'grace' && [target, view.revision].includes(view.stage.revision))
    return limits.gracePeriodSeconds > 0 ? 'it is in its grace period' : 'it is leaving its Services';
  if (view.stage.stage === 'next' && view.stage.delivery) return 'it is getting its new configuration';
  const probe = describeFailingProbe(pod, (name) => findUnapplied(pod, name, nowMs) !== undefined);
  if (probe !== undefined) return probe;
  if (view.stage.stage === 'restarting' || view.stage.stage === 'next')
    return describeCompletionWait(view) ?? 'its containers are restarting';
  if (view.isReady) return 'it is ready, but not yet for minReadySeconds';
  return readyConditionOf(pod)?.message || 'it is not ready';
}

const unreadySinceMs = ({ pod, stage }: PodView): number =>
  parseTimestampMs(trustedReadyOf(pod, stage)?.lastTransitionTime ?? pod.metadata.creationTimestamp) || 0;

/** Reports the pod that has been unavailable the longest. Updated pods come first. */
export function getUnavailableBlockers(snapshot: PlanSnapshot): Blocker[] {
  const { hold, target } = snapshot;
  if (hold.blockers.length > 0 && isBeingRolledOut(snapshot, target)) return hold.blockers;
  const unavailable = snapshot.unavailable.filter(({ hasLeftServices }) => !hasLeftServices);
  const updates = listUnreadyUpdates(snapshot);
  let first: { view: PodView; sinceMs: number } | undefined;
  for (const view of updates.length > 0 ? updates : unavailable) {
    const sinceMs = unreadySinceMs(view);
    if (first === undefined || sinceMs < first.sinceMs) first = { view, sinceMs };
  }
  if (first === undefined) return [];
  const { view, sinceMs } = first;
  const more = unavailable.length - Number(unavailable.includes(view));
  const others = more === 0 ? '' : ` (and ${more} more)`;
  const message = `Pod ${view.name} is not available: ${describeUnavailability(view, snapshot).replace(/\.+$/, '')}${others}.`;
  return [{ reason: 'PodsNotReady', message, pod: view.name, sinceMs, ...(updates.length > 0 && { runsClock: true }) }];
}

/** Reports the old pods that the user still has to delete under the OnDelete strategy. */
export function getOnDeleteBlockers({ isPaused, target }: PlanSnapshot, remaining: PodView[]): Blocker[] {
  const [pod] = remaining.map(({ name }) => name).sort();
  if (isPaused || pod === undefined) return [];
  const consequence = 'with the OnDelete strategy a pod is updated only when you delete it';
  const message =
    remaining.length === 1
      ? `Pod ${pod} does not run ${target} yet; ${consequence}.`
      : `${remaining.length} pods do not run ${target} yet, such as ${pod}; ${consequence}.`;
  return [{ reason: 'WaitsForDeletion', message, pod }];
}

/** Reports steps that would pass without any pod. At an empty buffer, a running match can be the canary. */
export function getScaleOutBlockers({ input, target, stable, limits, outsideBuffer }: PlanSnapshot): Blocker[] {
  const isEmpty = limits.replicas === 0 && input.workload.spec.replicas === 0;
  if (!isEmpty || !input.hasStepsAhead || input.hasNeverServed || target === stable) return [];
  if (outsideBuffer.some((view) => view.revision === target && isServingMatch(view))) return [];
  return [{ reason: 'ScaledToZero', message: 'The canary needs pods, and continues at the next scale-out.' }];
}

/** Reports a timed pause whose last canary pod is gone and is not being replaced, as after a scale-in. */
export function getLostCanaryBlockers(snapshot: PlanSnapshot, moves: Move[]): Blocker[] {
  const { input, target } = snapshot;
  const { replicas, partition } = getResolvedLimits(snapshot);
  if (!input.allowance?.isTimed) return [];
  const isScaledAway = !keepsAllOld(input.allowance) && getScaleOutBlockers(snapshot).length > 0;
  if (partition >= replicas && input.allowance.ordinals === undefined && !isScaledAway) return [];
  const hasCanary =
    input.pods.some((pod) => revisionOf(pod) === target) ||
    input.issued.some(({ revision }) => revision === target) ||
    moves.some((move) => move.act === 'create' && move.revision === target);
  return hasCanary ? [] : [{ reason: 'CanaryLost', message: `No pod runs ${target}, so the step starts again.` }];
}

/** Reports the unresolved writes that the API server rejected. Those that still have their message come first. */
export function getRejectedWriteBlockers({ input }: PlanSnapshot): Blocker[] {
  const explained = input.unresolved.filter(({ message }) => message !== undefined);
  const others = input.unresolved.filter(({ message, outcome }) => message === undefined && outcome === 'refused');
  return [...explained, ...others].map(({ act, pod, message = `A write to pod ${pod} was rejected.` }) => ({
    reason: act === 'create' ? 'PodCreateFailed' : 'MoveRefused',
    message,
    pod,
  }));
}

/** The status and the rollout show the first blocker, so a routine wait must not hide an updated pod that fails. */
function putUpdateBeforeWaits(blockers: Blocker[]): Blocker[] {
  const update = blockers.findIndex(({ runsClock }) => runsClock);
  const wait = blockers.findIndex(({ reason }) => factsOf(reason).stopsClock && factsOf(reason).isRoutine);
  return wait < 0 || update < wait ? blockers : blockers.toSpliced(update, 1).toSpliced(wait, 0, blockers[update]!);
}

/** Keeps the first blocker of each reason and appends how many more there are. Notices come last. */
export function summarizeBlockers(blockers: Blocker[]): Blocker[] {
  const byReason = new Map<string, { first: Blocker; count: number }>();
  for (const blocker of putUpdateBeforeWaits(blockers)) {
    const known = byReason.get(blocker.reason);
    if (known === undefined) byReason.set(blocker.reason, { first: blocker, count: 1 });
    else known.count += 1;
  }
  const summary = [...byReason.values()].map(({ first, count }) =>
    count === 1 ? first : { ...first, message: `${first.message.replace(/\.$/, '')} (and ${count - 1} more).` },
  );
  return [...summary.filter(({ isNotice }) => !isNotice), ...summary.filter(({ isNotice }) => isNotice)];
}
