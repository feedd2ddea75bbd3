/**
 * The one decision whether a game may be stopped. Budgets and the order of pods are the planner's business.
 * See docs/adr/0054-player-counts.md, and the table in docs/reference/stopping-a-game.md.
 */

import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { HookCause } from '../../crds/hook-cause.ts';
import { claimExpiresAtMs, fleetOf, isListedForDeletion } from '../claims/claim.ts';
import { waitEndOf } from '../players/deadline.ts';
import { hasFoundEmpty, hasGivenUp, skipEndsWait } from '../players/wait.ts';
import type { HookOutcome, WaitEnd } from '../pods/marks.ts';
import { playerStateOf } from '../pods/player-state.ts';
import { findStopHookType, judgeHook } from './hook.ts';
import { isRunOutdated } from './outdated-run.ts';
import { isSilenceEmpty } from './rules.ts';
import { hasMatch, listGameRestarts, readServerState, type ServerState } from './server-state.ts';
import type { Grounds, LastCheck, Stop, StopCause, StopDecision, StopPermit } from './types.ts';

const allow = (check: LastCheck, hook?: Grounds['hook']): StopDecision => ({
  next: 'stop',
  permit: check as StopPermit,
  hook,
});

export function decideStop(asked: Stop): StopDecision {
  const stop = hasOutdatedRun(asked) ? { ...asked, run: undefined } : asked;
  const { workload, run } = stop;
  const countsPlayers = workload.spec.players !== undefined;
  if (listGameRestarts(stop)?.length === 0) return allow('none');
  if (stop.isOverridden)
    return allow(
      countsPlayers ? 'waived' : 'none',
      findStopHookType(workload, stop.cause, stop.hookCause) && 'unawaited',
    );
  // A plan asks about every old pod, and most workloads have nothing to wait for.
  if (!asksBeforeStop(workload, stop.cause, stop.hookCause) && !hasMatch(stop)) return allow('none');
  const server = readServerState(stop);
  if (!stop.isForced && isBlockedByClaim(stop, server)) return { next: 'claim' };
  const hook = judgeHook(stop, server);
  if (hook === 'due' || hook === 'open') return { next: 'hook', needsRun: hook === 'due', waitEnd: findWaitEnd(stop) };
  if (hook === 'overdue') return allow(server.players === 'none' ? 'stopped' : 'overdue', 'failed');
  const check = countsPlayers ? judgePlayers(stop, server, hook) : 'none';
  // The last check may get the game's first answer, and then its hook must run after all.
  if (check === 'waived' && needsHookIfAnswering(stop, hook)) return allow('silent', hook);
  if (check === 'notOccupied' && needsHookIfAnswering(stop, hook)) return allow('unanswered', hook);
  if (check !== undefined) return allow(check, hook);
  const isWaiting = run?.kind === 'wait' && (run.state === 'open' || run.state === 'missing');
  return { next: 'players', needsRun: !isWaiting, afterHook: hook };
}

/** A forced stop counts only its last attempt, which no later join may repeat. Once the force is taken back, that one does not count. */
function hasOutdatedRun({ run, pod, isForced = false }: Stop): boolean {
  const hookRun = run?.hookRun;
  if (hookRun === undefined) return false;
  return waitEndOf(hookRun) === 'force' ? !isForced : isForced || isRunOutdated(hookRun, pod);
}

function needsHookIfAnswering(stop: Stop, hook: HookOutcome | undefined): boolean {
  if (hook === 'passed' || hook === 'skipped') return false;
  const answered = { ...stop, count: 0 };
  const progress = judgeHook(answered, readServerState(answered));
  return progress === 'due' || progress === 'open';
}

/** Whether a hook or a query comes before such a stop of a healthy server. */
export const asksBeforeStop = (workload: WorkloadOrGuard, cause: StopCause, hookCause?: HookCause): boolean =>
  (workload.spec.players ?? findStopHookType(workload, cause, hookCause)) !== undefined;

/** Only the server can tell that the match of an expired claim is over. A limited hook would not ask it before every stop. */
export const asksAboutMatch = (workload: WorkloadOrGuard): boolean =>
  workload.spec.players !== undefined ||
  (workload.spec.preDeleteUpdateStrategy?.causes === undefined && asksBeforeStop(workload, 'scaleIn'));

/** Only a matchmaker's claim counts. The check for players covers a pod that Holdfast has claimed for them. */
function isBlockedByClaim(stop: Stop, { process, players }: ServerState): boolean {
  const { pod, workload, cause, nowMs } = stop;
  if (!hasMatch(stop)) return false;
  if (cause === 'eviction' ? process === 'lost' || players === 'none' : isListedForDeletion(pod, workload))
    return false;
  return nowMs < claimExpiresAtMs(pod, fleetOf(workload)) || !asksAboutMatch(workload);
}

/** Undefined while the stop must wait for players. */
function judgePlayers(stop: Stop, server: ServerState, hook: HookOutcome | undefined): LastCheck | undefined {
  if (server.players === 'none') return 'stopped';
  if (isWaived(stop)) return 'waived';
  if (isSilenceEmpty(server)) return 'notOccupied';
  // A hook that was bypassed has no result. A wait would get an answer, and so start that hook again.
  const run = hook === 'bypassed' && stop.run?.kind === 'hook' ? undefined : stop.run;
  return seemsEmpty({ ...stop, run }, hook) ? 'empty' : undefined;
}

function findWaitEnd({ isForced, run }: Stop): WaitEnd | undefined {
  const { state, hookRun } = run ?? {};
  if (isForced) return 'force';
  return state === 'skipped' && hookRun && skipEndsWait(hookRun) ? 'skip' : waitEndOf(hookRun);
}

const isWaived = (stop: Stop): boolean =>
  findWaitEnd(stop) !== undefined || (stop.run?.state === 'passed' && hasGivenUp(stop.run.hookRun));

/** Whether the last check is worth trying. Once a stop has a HookRun, its result says so, and until then the label. */
function seemsEmpty({ pod, run, count }: Stop, hook: HookOutcome | undefined): boolean {
  if (count !== undefined && count !== 0) return false;
  // With a hook, only the wait tells whether people have played since.
  if (count === 0 && (run?.state === 'passed' || hook === undefined)) return true;
  if (run === undefined) return playerStateOf(pod) === 'empty';
  return run.state === 'passed' && (run.kind === 'wait' || hasFoundEmpty(run.hookRun));
}
