/** Finds what a plan keeps waiting for, although it is unlikely to end without a person. */

import { describeUnschedulableJob } from '../../hooks/unschedulable.ts';
import { readAttention } from '../../outcome/attention.ts';
import { examinePod, findPodTrouble, type PodTrouble, STUCK_AFTER_MS } from '../../outcome/pod-trouble.ts';
import { toSummary } from '../../outcome/waiting.ts';
import { SILENT_AFTER_MS } from '../../players/label.ts';
import { describeSilence, mayHideGame } from '../../players/unseen.ts';
import { classifyContainers, isAnyRunning, startedAtMs } from '../../pods/game-containers.ts';
import { isWaitMark } from '../../pods/marks.ts';
import { playerStateOf, playersSinceMs } from '../../pods/player-state.ts';
import { factsOf } from '../../reasons.ts';
import { parseTimestampMs } from '../../util/timestamps.ts';
import { getSuccessMs, keepsFailing } from './failed-starts/history.ts';
import type { Streak } from './failed-starts/types.ts';
import { checkReopened } from './hooks/not-reopened.ts';
import type { PodView } from './pod-view.ts';
import { listRestarts } from './restarted-containers.ts';
import type { PlanSnapshot } from './snapshot.ts';
import { getHungAtMs } from './stops.ts';
import type { Blocker } from './types.ts';

export function findTrouble(snapshot: PlanSnapshot, blockers: readonly Blocker[], isReached: boolean): PodTrouble {
  const refusal = blockers.find(({ reason }) => factsOf(reason).isRetried && !factsOf(reason).isRoutine);
  if (refusal !== undefined) return { trouble: { reason: refusal.reason, message: refusal.message } };
  const streaks = snapshot.startFailures.streaks
    .filter(keepsFailing)
    .map((each) => checkStreak(snapshot, each, isReached));
  const found = [
    ...checkDeletions(snapshot, blockers),
    ...streaks,
    ...checkSilence(snapshot),
    checkPods(snapshot, isReached),
    checkHookJobs(snapshot),
    checkReopened(snapshot),
  ];
  const times = found.flatMap(({ recheckAtMs }) => recheckAtMs ?? []);
  return found.find(({ trouble }) => trouble) ?? (times.length > 0 ? { recheckAtMs: Math.min(...times) } : {});
}

const waitsForPod = ({ reason }: Blocker): boolean => reason === 'PodTerminating' || reason === 'WaitsForIndex';

/** A new pod that waits for a deletion does not exist, so no check of pods finds it. */
function checkDeletions({ views, input }: PlanSnapshot, blockers: readonly Blocker[]): PodTrouble[] {
  const terminating = blockers.some(waitsForPod) ? views.filter(({ isTerminating }) => isTerminating) : [];
  // The deletion timestamp of a pod is the end of its grace period.
  const deadlines = new Map(terminating.map(({ name, pod }) => [name, pod.metadata.deletionTimestamp]));
  return blockers.flatMap((blocker): PodTrouble[] => {
    const { reason, message, pod = '', deletedAtMs, overdueAtMs } = blocker;
    const deadline = waitsForPod(blocker) ? deadlines.get(pod) : undefined;
    const dueAtMs = overdueAtMs ?? (deletedAtMs ?? parseTimestampMs(deadline)) + STUCK_AFTER_MS;
    if (Number.isNaN(dueAtMs)) return [];
    return [dueAtMs <= input.nowMs ? { trouble: { reason, message } } : { recheckAtMs: dueAtMs }];
  });
}

function checkHookJobs({ input, withRemovalHook }: PlanSnapshot): PodTrouble {
  const runs = [...input.hookRuns, ...withRemovalHook.flatMap(({ pod }) => input.listRemovalRuns?.(pod) ?? [])];
  const [message] = runs.flatMap((run) => describeUnschedulableJob(run) ?? []).sort();
  return message === undefined ? {} : { trouble: { reason: 'PodsUnschedulable', message: toSummary(message) } };
}

function checkSilence(snapshot: PlanSnapshot): PodTrouble[] {
  const { input, unavailable, outsideBuffer } = snapshot;
  const { workload, nowMs } = input;
  if (workload.spec.players === undefined) return [];
  const silent = [...unavailable, ...outsideBuffer].flatMap((view) => {
    const dueAtMs = getSilenceDueAtMs(snapshot, view);
    return dueAtMs === undefined ? [] : { ...view, dueAtMs };
  });
  const due = silent.filter(({ dueAtMs }) => dueAtMs <= nowMs);
  if (due.length === 0) return silent.map(({ dueAtMs }) => ({ recheckAtMs: dueAtMs }));
  const message = describeSilence(
    due.map(({ pod }) => pod),
    workload,
  );
  return [{ trouble: { reason: 'ServerSilent', message } }];
}

/** A pod that has never answered is an ordinary unready one, until a move waits for it. */
function getSilenceDueAtMs(snapshot: PlanSnapshot, view: PodView): number | undefined {
  const { workload, stableRevision } = snapshot.input;
  const { pod, mark, revision, isNodeReady } = view;
  const [state, isOld] = [playerStateOf(pod), revision !== getWantedRevision(snapshot)];
  const isAwaited = mark !== undefined || (isOld && revision !== stableRevision);
  if (!isNodeReady || !(state === 'silent' || (state === 'starting' && isAwaited))) return undefined;
  if (state === 'starting' && mark !== undefined && isWaitMark(mark) && mayHideGame(pod, workload))
    return (parseTimestampMs(mark.waitingSince) || 0) + SILENT_AFTER_MS;
  const games = classifyContainers(pod, workload)[state === 'silent' ? 'possible' : 'likely'];
  // A server that is about to be restarted must not make the fix look failed.
  if (!isAnyRunning(pod, games) || (isOld && getHungAtMs(snapshot, view) !== undefined)) return undefined;
  if (state === 'starting') return isOld ? startedAtMs(pod, games) + SILENT_AFTER_MS : examinePod(pod).dueAtMs;
  // An updated server can be labeled at its first missed query.
  return isOld || revision === stableRevision ? 0 : playersSinceMs(pod) + SILENT_AFTER_MS;
}

/** A draining pod may refuse traffic on purpose, and during an in-place update Holdfast itself keeps a pod unready. */
const isUnreadyOnPurpose = ({ mark, hasLeftServices, stage: { stage }, pod }: PodView): boolean =>
  mark !== undefined ||
  hasLeftServices ||
  (stage !== 'none' && pod.status?.containerStatuses?.every(({ ready }) => ready) === true);

const getWantedRevision = ({ input, target }: PlanSnapshot): string =>
  input.allowance === null ? input.updateRevision : target;

/** Pods that keep being replaced never get old enough to need attention themselves. */
function checkStreak(snapshot: PlanSnapshot, streak: Streak, isReached: boolean): PodTrouble {
  const { active, terminal, limits, input } = snapshot;
  const { revision, atMs, troubleAtMs } = streak;
  const isUnsettled = (view: PodView): boolean =>
    view.revision === revision && (getSuccessMs(snapshot, view) ?? Number.POSITIVE_INFINITY) > input.nowMs;
  const trying = [...active, ...terminal].filter(isUnsettled);
  const isWanted = revision === getWantedRevision(snapshot);
  if (trying.length === 0 ? !isWanted || active.length >= limits.replicas : !isWanted && !isReached) return {};
  const needsNode = streak.trouble.reason === 'PodsUnschedulable';
  const failed = trying.find((view) => (needsNode ? !view.isScheduled : view.isTerminal));
  // A pod that is starting may be the one that succeeds. It only prolongs a verdict, which must not flap with each attempt.
  if (failed === undefined && (needsNode || atMs < troubleAtMs)) return {};
  if (troubleAtMs > input.nowMs) return { recheckAtMs: troubleAtMs };
  const { reason, message } = failed && needsNode ? examinePod(failed.pod) : streak.trouble;
  return { trouble: { reason, message: toSummary(message) } };
}

function checkPods(snapshot: PlanSnapshot, isReached: boolean): PodTrouble {
  const { input, active, unavailable } = snapshot;
  const wanted = getWantedRevision(snapshot);
  // New labels wait for an earlier restart, and cannot end it. So the restarts that follow that one do not count.
  const keepsContainers = (view: PodView): boolean =>
    view.stage.stage === 'restarting' &&
    listRestarts(snapshot, { ...view, stage: { stage: 'none' } }, wanted)?.length === 0;
  // A failing pod that is about to be replaced must not make the fix look failed. One on a lost node holds up that fix.
  const isKept = (view: PodView): boolean =>
    view.revision === wanted || isReached || keepsContainers(view) || (view.isScheduled && !view.isNodeReady);
  const { conditions } = input.workload.status ?? {};
  // Ready pods can only prolong a verdict, so a healthy workload's plan does not read them.
  const candidates = readAttention(conditions)?.reason === 'PodsFailing' ? active : unavailable;
  const pods = candidates.filter((view) => isKept(view) && !isUnreadyOnPurpose(view)).map(({ pod }) => pod);
  return findPodTrouble(pods, conditions, input.nowMs);
}
