/** The part of `decideStop` that concerns the user's hook. Only `maxWaitSeconds` and a force can waive the check for players here. */

import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { HookCause } from '../../crds/hook-cause.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import { fleetOf, isClaimed } from '../claims/claim.ts';
import { getHookForCause } from '../hooks/lifecycle.ts';
import type { LifecycleHookType } from '../hooks/names.ts';
import { isTerminal } from '../hooks/phases.ts';
import { findUnansweredMetric, getsNoAnswers, hasReachedGame } from '../hooks/unanswered.ts';
import { hasWaitedTooLong, waitEndOf, waitingSinceMsOf, waitingSinceOf } from '../players/deadline.ts';
import {
  hasFoundEmpty,
  hasGivenUp,
  lastCountOf,
  waitsForPlayers,
  wasAbortedInWait,
  wasOutlastedByPlayers,
} from '../players/wait.ts';
import { containerStatusOf } from '../pods/containers.ts';
import { listFinishedHelpers } from '../pods/finished-helpers.ts';
import { classifyContainers, findExitedContainers, isAnyRunning } from '../pods/game-containers.ts';
import { getMoveMark, type HookOutcome } from '../pods/marks.ts';
import { answerOf, hasHadPlayers, isUnanswered, playerStateOf } from '../pods/player-state.ts';
import { isReady } from '../pods/predicates.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { isStepOverdue } from './hook-step.ts';
import { findHookNeed, type HookNeed } from './rules.ts';
import type { ServerState } from './server-state.ts';
import type { Stop, StopCause, StopRun } from './types.ts';

/** The first of these that the workload has is the one that runs. */
const HOOKS: Record<StopCause, LifecycleHookType[]> = {
  restart: ['preinplace', 'predelete'],
  hotPatch: ['preinplace', 'predelete'],
  recreate: ['predelete', 'preinplace'],
  scaleIn: ['predelete'],
  eviction: ['predelete'],
  cleanup: [],
};

export const hookCauseOf = ({ cause, hookCause }: Pick<Stop, 'cause' | 'hookCause'>): HookCause =>
  hookCause ?? (cause === 'scaleIn' ? 'ScaleIn' : cause === 'eviction' ? 'Eviction' : 'Update');

export function findStopHookType(
  workload: Pick<WorkloadOrGuard, 'spec'>,
  cause: StopCause,
  hookCause: HookCause = hookCauseOf({ cause }),
): LifecycleHookType | undefined {
  return HOOKS[cause].find((type) => getHookForCause(workload, type, hookCause) !== undefined);
}

/** The hook of a game that cannot start still gets this long, because it may call another service. */
const CRASHED_HOOK_MS = 30_000;
/** If the wait takes longer than this to start, or to get an answer, people may have played in between. */
const MAX_GAP_MS = 60_000;

/** A run that no controller has started has had no chance. */
export const getBypassTimeMs = ({ metadata, status }: HookRun): number =>
  status?.phase === undefined
    ? Number.POSITIVE_INFINITY
    : parseTimestampMs(status.startedAt ?? metadata.creationTimestamp) + CRASHED_HOOK_MS;

/** A run that a person has aborted waits for that person. One that answers "not yet" is still at work. */
export function isFailing(run: HookRun, nowMs: number): boolean {
  const { phase } = run.status ?? {};
  if (isTerminal(phase)) return phase !== 'Successful' && phase !== 'Terminated';
  return getsNoAnswers(run) && getBypassTimeMs(run) <= nowMs;
}

/** `overdue`: the deadline has passed, and the hook has had its last attempt or cannot start. */
type HookProgress = HookOutcome | 'due' | 'open' | 'overdue';

/** Undefined if the stop has no hook. */
export function judgeHook(stop: Stop, server: ServerState): HookProgress | undefined {
  const need = findHookNeed(server, stop.cause);
  if (findStopHookType(stop.workload, stop.cause, stop.hookCause) === undefined || need === 'nothing') return undefined;
  if (isSavedByEarlierStep(stop, server)) return undefined;
  const progress = readProgress(stop, server);
  if (progress !== 'due' && progress !== 'open') return progress;
  if (mayBypass(stop, server, need) || hasOutlastedDeadline(stop)) return 'bypassed';
  return judgeAtDeadline(stop, progress) ?? progress;
}

/** The hook has run before the update's first patch, and runs again only for somebody who has played since. */
function isSavedByEarlierStep({ pod, workload, finishesUpdate, run }: Stop, { players }: ServerState): boolean {
  if (!finishesUpdate || run?.kind === 'hook' || run?.afterHook !== undefined) return false;
  const hasPlayed = hasHadPlayers(pod) || players === 'occupied' || wasOutlastedByPlayers(run?.hookRun);
  return workload.spec.players === undefined || !hasPlayed;
}

/** Nobody may be there to retry a hook, so one that fails gets a last attempt, which begins after the deadline. */
function judgeAtDeadline(stop: Stop, progress: 'due' | 'open'): HookProgress | undefined {
  const { pod, workload, run, nowMs, isForced } = stop;
  if (run === undefined && !isForced) return undefined;
  const hookRun = run?.hookRun;
  const since = hookRun ? waitingSinceOf(hookRun) : getMoveMark(pod)?.waitingSince;
  const isOverAt = (atMs: number): boolean =>
    isForced || hasWaitedTooLong(pod, workload, parseTimestampMs(since), atMs);
  if (!isOverAt(nowMs)) return undefined;
  if (progress === 'due' || hookRun === undefined) return stop.isHookBlocked ? 'overdue' : undefined;
  if (!isFailing(hookRun, nowMs) && !(isForced && isStepOverdue(hookRun, nowMs))) return undefined;
  return stop.isHookBlocked || isOverAt(parseTimestampMs(hookRun.metadata.creationTimestamp)) ? 'overdue' : 'due';
}

function readProgress(stop: Stop, { process, players }: ServerState): HookProgress {
  const { run } = stop;
  const isOccupied = players === 'occupied';
  if (run === undefined) return 'due';
  if (run.kind === 'wait') {
    if (run.afterHook === 'bypassed' && answersAgain(stop, run)) return 'due';
    if (run.afterHook !== 'passed') return run.afterHook ?? 'due';
    // A last check that fails deletes the wait.
    if (run.state === 'missing' || run.state === 'retried') return 'due';
    // The stop of a game that has called Shutdown, or that seems to be down, does not need the wait to pass.
    const isMoot =
      process === 'shutDown' ? !isOccupied : players === 'uncounted' && ['crashing', 'down', 'lost'].includes(process);
    const isOver = run.state !== 'open' || stop.workload.spec.players === undefined || isMoot;
    return isOver && isOutdated(stop, run) ? 'due' : 'passed';
  }
  if (run.state === 'retried' || (run.state === 'passed' && isOutdated(stop, run))) return 'due';
  // That skip is meant for the players, and the save that follows the hook's own wait has not run.
  const isCutShort = run.state === 'skipped' && wasAbortedInWait(run.hookRun) && !waitEndOf(run.hookRun);
  if (isCutShort && stop.workload.spec.players !== undefined) return 'due';
  return run.state === 'missing' ? 'open' : run.state;
}

/** The wait or the caller can get an answer before the label shows it. */
const answersAgain = ({ pod, count }: Stop, { hookRun }: StopRun): boolean =>
  typeof count === 'number' ||
  playerStateOf(pod) === 'empty' ||
  playerStateOf(pod) === 'occupied' ||
  lastCountOf(hookRun) !== undefined;

/** Whether people may have played since the hook. They need its announcement, and the world needs another save. */
function isOutdated(stop: Stop, { kind, hookRun }: StopRun): boolean {
  const { workload, cause, count = 0, nowMs } = stop;
  if (wasOutlastedByPlayers(hookRun)) return true;
  if (workload.spec.players === undefined || hasGivenUp(hookRun) || waitEndOf(hookRun)) return false;
  const finishedMs = parseTimestampMs(hookRun?.status?.finishedAt);
  const createdMs = parseTimestampMs(hookRun?.metadata.creationTimestamp);
  if (kind === 'wait' ? wasSeenDuringWait(stop, createdMs) : wasSeenAfterHook(stop, finishedMs)) return true;
  if (kind === 'wait' && createdMs + MAX_GAP_MS < finishedMs) return true;
  if (kind === 'wait' || hasFoundEmpty(hookRun)) return count !== 0;
  // For an eviction, the administrator sets how long a result counts.
  return cause !== 'eviction' && finishedMs + MAX_GAP_MS < nowMs;
}

/** A wait does not record when its hook ended. It usually begins within this time. */
const HANDOVER_MS = 10_000;

/** The leader or another stop's wait may have counted somebody whom this wait has missed. */
const wasSeenDuringWait = ({ pod, foundPlayersAtMs = 0 }: Stop, createdMs: number): boolean =>
  parseTimestampMs(answerOf(pod).countedAt) >= createdMs || foundPlayersAtMs > createdMs - HANDOVER_MS;

/** Players who are still there get a wait first, or another stop's wait would keep the hook from ever counting. */
const wasSeenAfterHook = ({ pod, count = 0, foundPlayersAtMs = 0 }: Stop, finishedMs: number): boolean =>
  parseTimestampMs(answerOf(pod).countedAt) > finishedMs || (count === 0 && foundPlayersAtMs > finishedMs);

/** A game that hangs answers its hook no more than its query, and `maxWaitSeconds` must end the wait for it too. */
function hasOutlastedDeadline({ pod, workload, run, count, nowMs }: Stop): boolean {
  const hookRun = run?.kind === 'hook' ? run.hookRun : undefined;
  if (hookRun === undefined || !isUnanswered(playerStateOf(pod)) || typeof count === 'number') return false;
  // The deadline ends a hook's own wait for players, and the save that follows it may well work.
  if (lacksOnlyCount(hookRun)) return false;
  return getsNoAnswers(hookRun) && hasWaitedTooLong(pod, workload, waitingSinceMsOf(hookRun), nowMs);
}

function lacksOnlyCount(run: HookRun): boolean {
  const unanswered = findUnansweredMetric(run)?.name;
  return run.spec.metrics.some((metric) => metric.name === unanswered && waitsForPlayers(metric));
}

/** A game that has answered an earlier step may still save once the hook gives up on its count. */
const mayStillSave = (run: HookRun, nowMs: number): boolean =>
  !isTerminal(run.status?.phase) && lacksOnlyCount(run) && hasReachedGame(run) && nowMs < getBypassTimeMs(run);

function mayBypass(stop: Stop, { players }: ServerState, need: HookNeed): boolean {
  const { pod, cause, run, nowMs } = stop;
  if (players === 'occupied' || players === 'silent' || (isReady(pod) && cause !== 'eviction')) return false;
  const hookRun = run?.kind === 'hook' ? run.hookRun : undefined;
  // A game that still runs may be able to save, so it waits for a hook that cannot start.
  if (hookRun === undefined) return need === 'once' && stop.isHookBlocked === true;
  const hasTimeLimit = need === 'briefly' || need === 'once';
  return (
    hasFailedWithPod(stop, hookRun) ||
    (need !== 'passed' && getsNoAnswers(hookRun) && !mayStillSave(hookRun, nowMs)) ||
    (hasTimeLimit && getBypassTimeMs(hookRun) <= nowMs) ||
    (need === 'once' && isTerminal(hookRun.status?.phase))
  );
}

/** A fleet replaces an idle pod that will not become ready. Its hook may need the container that has failed, and a game that fails its probe may be unable to save. */
function hasFailedWithPod({ pod, workload, cause }: Stop, hookRun: HookRun): boolean {
  const mark = cause === 'eviction' ? undefined : getMoveMark(pod);
  if (mark?.kind !== 'scale-in' || fleetOf(workload) === undefined || isClaimed(pod)) return false;
  if (!mark.isFailedStart && findExitedContainers(pod).length === 0) return false;
  const isGameReady = classifyContainers(pod, workload).likely.some((name) => containerStatusOf(pod, name)?.ready);
  const hasEnded = isTerminal(hookRun.status?.phase);
  // Once the failed container runs again, the hook may get its answers.
  const isAllRunning = pod.spec.containers.every(
    ({ name }) => isAnyRunning(pod, [name]) || listFinishedHelpers(pod).includes(name),
  );
  // The unready container may be a proxy that only looks like the game.
  const seemsBroken = !isGameReady && playerStateOf(pod) !== 'empty';
  return hasEnded ? seemsBroken || getsNoAnswers(hookRun) : getsNoAnswers(hookRun) && !(isGameReady && isAllRunning);
}
