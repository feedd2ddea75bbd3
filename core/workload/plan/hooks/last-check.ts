/** A host port ignores readiness, so a player can join after the hook has passed. These rules ask once more. */
import { needsLastCheck } from '../../../players/wait.ts';
import { listDeclaredPorts } from '../../../pods/declared-ports.ts';
import { isPatchPending } from '../../../pods/in-place/state.ts';
import type { PodView } from '../pod-view.ts';
import { planGuardedMove } from '../scale-in.ts';
import type { PlanSnapshot } from '../snapshot.ts';
import type { Move } from '../types.ts';
import { getInPlaceOperation } from '../updates.ts';
import { listFinalPolls } from './hook-runs.ts';
import { evaluatePodHook, findHookRun, hasHookSucceeded, type PodDecision } from './lifecycle-hooks.ts';
import { findHookTemplate, getLifecycleHook, getPreUpdateHookType } from './pod-hooks.ts';

const stopsGame = (move: Move): boolean =>
  move.act === 'close-gate' || (move.act === 'delete' && !move.force) || (move.act === 'patch-images' && !move.isHot);

/** Has the activity query the server just before each write that relies on its being empty. */
export function addLastChecks(snapshot: PlanSnapshot, moves: Move[]): Move[] {
  const { workload } = snapshot.input;
  if (workload.spec.players === undefined) return moves;
  const passed = snapshot.marked.filter((view) => {
    const run = findHookRun(snapshot, view, view.mark);
    return run !== undefined && needsLastCheck(run, workload);
  });
  const uids = new Set(passed.map(({ uid }) => uid));
  return moves.map((move) =>
    'uid' in move && uids.has(move.uid) && stopsGame(move) ? { ...move, mustBeEmpty: true } : move,
  );
}

/**
 * Whether a pod in its grace period has lost its hook's result, as after a failed last check. Back in service, it holds
 * up no other pod. One with an unfinished earlier update cannot return, and runs its hook where it is.
 */
export function mustReturnToService(snapshot: PlanSnapshot, view: PodView): boolean {
  const { workload, nowMs } = snapshot.input;
  if (workload.spec.players === undefined || isPatchPending(view.pod, nowMs)) return false;
  const { state } = evaluatePodHook(snapshot, view, getInPlaceOperation(snapshot));
  return state !== 'passed' && state !== 'exempt';
}

function needsRecheck(snapshot: PlanSnapshot, view: PodView): boolean {
  const { input, limits } = snapshot;
  const { workload, hookTemplates } = input;
  if (view.mark?.isRecheck) return true;
  const wasSkipped = view.mark !== undefined && !hasHookSucceeded(snapshot, view);
  if (limits.gracePeriodSeconds === 0 || wasSkipped) return false;
  const template = findHookTemplate(getLifecycleHook(workload, getPreUpdateHookType(workload)), hookTemplates);
  const isReachable = listDeclaredPorts(view.pod.spec).some(({ hasHostPort }) => hasHostPort);
  return isReachable && template !== undefined && listFinalPolls(template).length > 0;
}

/** Without `spec.players` only the hook can count, so its polls run again between the grace period and `patch`. */
export function planAfterRecheck(snapshot: PlanSnapshot, view: PodView, patch: Move): PodDecision {
  const countsPlayers = snapshot.input.workload.spec.players !== undefined;
  if (!countsPlayers && !needsRecheck(snapshot, view)) return { move: patch };
  return planGuardedMove(snapshot, view, {
    purpose: { ...getInPlaceOperation(snapshot).purpose, ...(!countsPlayers && { isRecheck: true }) },
    isInPlace: true,
    markReason: 'ask once more after its grace period',
    isFree: true,
    isSpare: true,
    move: () => patch,
  });
}
