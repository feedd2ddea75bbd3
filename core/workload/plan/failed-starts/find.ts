import type { StopPermit } from '../../../game-stop/types.ts';
import { isGameStatefulSet } from '../../../kinds.ts';
import { describeFailedPods, examinePod, FAILING_AFTER_MS } from '../../../outcome/pod-trouble.ts';
import { hasUnwrittenCall } from '../../../pods/cut-off-sidecar.ts';
import { planReadyRecord, podReadyOf } from '../../../pods/finished-helpers.ts';
import { findExitedContainers } from '../../../pods/game-containers.ts';
import { isPingOverdue } from '../../../pods/silent-game.ts';
import { parseTimestampMs } from '../../../util/timestamps.ts';
import { isAvailableOrClaimed, type PodView } from '../pod-view.ts';
import type { PlanSnapshot } from '../snapshot.ts';
import { permitCleanup } from '../stops.ts';
import { getMinServiceMs } from './history.ts';
import { findRefusedPods } from './refused-ports.ts';
import { getSlowStartEndMs } from './slow-starts.ts';
import type { Failure } from './types.ts';

/** A replica that is not expected to become available, although another pod in its place might. */
interface Candidate extends Failure {
  view: PodView;
  /**
   * An `ended` pod never runs again. The scheduler keeps trying an `unschedulable` one, and the kubelet a `stuck` one.
   * A `misnumbered` one is unschedulable with a host port that its replacement will not get.
   */
  state: 'ended' | 'unschedulable' | 'misnumbered' | 'stuck';
  /** How long the pod itself gets, unless its place is due for another revision. */
  startDeadlineMs: number;
  /** It has never been ready, and shows no failure. */
  isSlow?: boolean;
}

export type FailedStart = Candidate & { permit: StopPermit };

/**
 * Whether a pod that is no longer ready had been available, so that its start was no failure. The Ready condition of a pod that was
 * never ready has not changed since before its containers started. After an eviction, the kubelet may no longer know when they did.
 */
export function hasServed(snapshot: PlanSnapshot, { pod }: PodView): boolean {
  const starts = (pod.status?.containerStatuses ?? []).map(({ state }) =>
    parseTimestampMs(state?.terminated?.startedAt ?? state?.running?.startedAt ?? pod.status?.startTime),
  );
  const endMs = parseTimestampMs(podReadyOf(pod)?.lastTransitionTime);
  return starts.length > 0 && endMs - Math.max(...starts) >= getMinServiceMs(snapshot);
}

const toEnded = (view: PodView, nowMs: number): Candidate => ({
  view,
  state: 'ended',
  startDeadlineMs: 0,
  trouble: describeFailedPods(view.pod),
  troubleAtMs: nowMs + FAILING_AFTER_MS,
});

const findRefused = (snapshot: PlanSnapshot): Candidate[] =>
  findRefusedPods(snapshot).map((refused) => {
    const { dueAtMs, ...trouble } = examinePod(refused.view.pod);
    return { ...refused, trouble, troubleAtMs: dueAtMs };
  });

/** If no pod of the revision has ever served, a replacement is unlikely to do better, and would take the logs away. */
function isKnownToStart({ views, stable, input }: PlanSnapshot, revision: string): boolean {
  if (revision === stable && input.hasNeverServed !== true) return true;
  return views.some((view) => view.revision === revision && isAvailableOrClaimed(view));
}

/** Only a fleet gives up on pods that are still running, because only there it is known that they have no players. */
function findUnreadyServers(snapshot: PlanSnapshot): Candidate[] {
  const { unavailable, input, stable, target } = snapshot;
  if (isGameStatefulSet(input.workload) || input.workload.spec.fleet === undefined) return [];
  // An update never completes once a container has exited for good.
  const isUpdating = ({ stage, postUpdateMark, pod }: PodView): boolean =>
    (stage.stage !== 'none' || postUpdateMark !== undefined) && findExitedContainers(pod).length === 0;
  const unready = unavailable.filter((view) => view.isNodeReady && !view.isReady && !isUpdating(view));
  if (unready.length === 0) return [];
  const known = new Set([stable, target].filter((revision) => isKnownToStart(snapshot, revision)));
  return unready.flatMap((view): Candidate | [] => {
    if (findExitedContainers(view.pod).length > 0) return toEnded(view, input.nowMs);
    // Until the record is written, it is not known since when the pod is unready.
    if (planReadyRecord(view.pod, true, input.nowMs) !== undefined) return [];
    const { dueAtMs, ...trouble } = examinePod(view.pod);
    const isSlow = trouble.reason !== 'PodsFailing' && !hasServed(snapshot, view);
    const endsMs = isSlow && dueAtMs <= input.nowMs ? getSlowStartEndMs(snapshot, view, dueAtMs) : dueAtMs;
    // The kubelet restarts a game that crashes, but only a new pod gives one that hangs another attempt.
    const mayDoBetter = known.has(view.revision) || isPingOverdue(view.pod);
    // The game may have claimed its pod for a match, and a replacement would be cut off too.
    const startDeadlineMs = mayDoBetter && !hasUnwrittenCall(view.pod) ? endsMs : Number.POSITIVE_INFINITY;
    if (isPingOverdue(view.pod) && startDeadlineMs <= input.nowMs) trouble.reason = 'PodsFailing';
    return { view, state: 'stuck', startDeadlineMs, isSlow, trouble, troubleAtMs: dueAtMs };
  });
}

/** A pod that is merely starting is among the results too, with the time at which it will count as stuck. */
export const findFailedStarts = (snapshot: PlanSnapshot, terminal: readonly PodView[]): FailedStart[] =>
  [
    ...terminal.map((view) => toEnded(view, snapshot.input.nowMs)),
    ...findRefused(snapshot),
    ...findUnreadyServers(snapshot),
  ].flatMap((candidate) => {
    const permit = permitCleanup(snapshot.input, candidate.view.pod);
    return permit === undefined ? [] : [{ ...candidate, permit }];
  });
