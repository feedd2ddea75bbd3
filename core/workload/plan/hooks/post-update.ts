/**
 * Plans the hooks that follow in-place updates (docs/adr/0016).
 *
 * The image patch also writes a mark on the pod. The hook runs once the update completes, and its success removes the
 * mark. Until then the pod counts against maxUnavailable. A failure at the target revision also blocks further updates
 * until the user sends retry, skip or abort. Updates in progress, scaling and pod replacement continue.
 */

import { getLifecycleHook } from '../../../hooks/lifecycle.ts';
import { isTerminal } from '../../../hooks/phases.ts';
import { findExitedContainers } from '../../../pods/game-containers.ts';
import { findHookedGame } from '../../../pods/hooked-game.ts';
import { playerStateOf } from '../../../pods/player-state.ts';
import { parseTimestampMs } from '../../../util/timestamps.ts';
import type { PartialPlan } from '../kind-planner.ts';
import type { PodView } from '../pod-view.ts';
import type { PlanSnapshot } from '../snapshot.ts';
import type { Move } from '../types.ts';
import { getDeletedPodHookFailures } from './deleted-pods.ts';
import {
  buildHookFailureBlocker,
  buildMarkMove,
  buildMoveBase,
  collectDecisions,
  describeOccasion,
  evaluateLifecycleHookRun,
  findConfigurationError,
  findHookRun,
  isWithoutRestart,
  type LifecycleHookStatus,
  type MarkPurpose,
  type PodDecision,
  planPendingHook,
} from './lifecycle-hooks.ts';

type UpdatedPod = PlanSnapshot['awaitingPostUpdateHook'][number];

/**
 * The hook may start only when the new containers are running and the pod is back in service. A later crash makes this
 * false again, but does not discard the hook's result.
 */
export const isCompleted = ({ stage, pod }: PodView): boolean =>
  stage.stage === 'none' && playerStateOf(pod) !== 'starting';

/**
 * The pods whose hook the rollout waits for. That of a pod with an exited container may never start, and a claim can keep
 * such a pod for any time. That must stop a new revision, but not the return to the stable one.
 */
export const listAwaitedPods = ({ awaitingPostUpdateHook, target, stable }: PlanSnapshot): PodView[] =>
  awaitingPostUpdateHook.filter(
    (view) => target !== stable || isCompleted(view) || findExitedContainers(view.pod).length === 0,
  );

/** If a run has yet to be created, also checks that the hook can run. */
function evaluateHook(snapshot: PlanSnapshot, view: UpdatedPod): LifecycleHookStatus {
  if (getLifecycleHook(snapshot.input.workload, 'postinplace') === undefined) return { state: 'exempt' };
  const { postUpdateMark } = view;
  const run = findHookRun(snapshot, view, postUpdateMark);
  const status = evaluateLifecycleHookRun(snapshot, view.name, run);
  if (run !== undefined && status.state !== 'unmarked') return status;
  const blocker = findConfigurationError(snapshot, view, { kind: 'updated', containers: postUpdateMark.containers });
  return blocker === undefined ? status : { state: 'blocked', blocker };
}

/** A hook at another revision only holds its pod's slot of the budget. */
const isAtTarget = ({ revision }: PodView, { target }: PlanSnapshot): boolean => revision === target;

/** Whether the hook cannot run, or has failed and no retry has succeeded yet. */
function blocksUpdates(snapshot: PlanSnapshot, view: UpdatedPod): boolean {
  const { state } = evaluateHook(snapshot, view);
  switch (state) {
    case 'exempt':
    case 'passed':
      return false;
    case 'waiting':
      return view.postUpdateMark.isRetry === true;
    case 'blocked':
      return isCompleted(view);
    case 'unmarked':
    case 'failed':
      return true;
  }
}

/**
 * Whether the hook of a pod at the target revision blocks updates, even if that pod is gone. A rollback to the stable
 * revision is never blocked, so an abort always gets past a failed hook.
 */
export const isBlockedByPostUpdateHook = (snapshot: PlanSnapshot): boolean =>
  snapshot.target !== snapshot.stable &&
  (snapshot.awaitingPostUpdateHook.some((view) => isAtTarget(view, snapshot) && blocksUpdates(snapshot, view)) ||
    getDeletedPodHookFailures(snapshot).length > 0);

const buildUnmarkMove = (view: UpdatedPod, reason: string, hasReopened = false): Move => ({
  act: 'unmark',
  ...buildMoveBase(view, reason),
  hookRun: view.postUpdateMark.hookRun,
  kind: 'updated',
  ...(hasReopened && { hasReopened }),
});

/** A skipped hook has reopened nothing, and neither has one that began before the latest pre-delete hook, or beside a removal. */
function hasReopened(snapshot: PlanSnapshot, view: UpdatedPod): boolean {
  const [game, run] = [findHookedGame(view.pod), findHookRun(snapshot, view, view.postUpdateMark)];
  if (game === undefined || view.mark !== undefined || run?.status?.phase !== 'Successful') return false;
  if (snapshot.input.listRemovalRuns?.(view.pod).some(({ status }) => !isTerminal(status?.phase))) return false;
  return (game.requestedAtMs ?? 0) <= (parseTimestampMs(run.metadata.creationTimestamp) || 0);
}

/** A canceled pre-update hook that is still running could drain the pod again after the post-update hook. */
function waitForCanceledRun({ hookRunsByPodUid }: PlanSnapshot, view: UpdatedPod): PodDecision | undefined {
  const { after: hookRun } = view.postUpdateMark;
  if (hookRun === undefined) return undefined;
  const run = hookRunsByPodUid.get(view.uid)?.find(({ metadata }) => metadata.name === hookRun);
  if (run === undefined || isTerminal(run.status?.phase)) return undefined;
  if (run.spec.terminate !== true)
    return { move: { act: 'end-hook', ...buildMoveBase(view, 'its update was canceled'), hookRun } };
  const message = `Pod ${view.name} waits for the canceled HookRun ${hookRun} to end.`;
  return { blocker: { reason: 'GateWaiting', message, pod: view.name } };
}

function buildRetryMove(snapshot: PlanSnapshot, view: UpdatedPod): Move {
  const { postUpdateMark } = view;
  const { containers, cause } = postUpdateMark;
  const purpose: MarkPurpose = {
    kind: 'updated',
    isRetry: true,
    ...(containers && { containers }),
    ...(cause && { cause }),
  };
  return buildMarkMove(snapshot, view, purpose, `retry its hook ${describeOccasion(view, postUpdateMark)}`);
}

function planHook(snapshot: PlanSnapshot, view: UpdatedPod): PodDecision {
  const status = evaluateHook(snapshot, view);
  const { postUpdateMark } = view;
  if (!isCompleted(view) && status.state !== 'failed') return {};
  // A marked pod is being drained again, and a new run would undo that.
  const isDraining = view.mark !== undefined;
  switch (status.state) {
    case 'exempt':
      return { move: buildUnmarkMove(view, 'the post-update hook was removed from the spec') };
    case 'passed':
      return { move: buildUnmarkMove(view, 'its post-update hook passed', hasReopened(snapshot, view)) };
    case 'unmarked':
      return isDraining ? {} : { move: buildRetryMove(snapshot, view) };
    case 'waiting':
      if (isDraining && status.runMissing) return {};
      return waitForCanceledRun(snapshot, view) ?? planPendingHook(snapshot, view, postUpdateMark, status);
    case 'failed':
      return {
        blocker: {
          reason: 'PostInplaceHookFailed',
          ...buildHookFailureBlocker(snapshot, view, postUpdateMark, status),
        },
      };
    case 'blocked':
      return { blocker: status.blocker };
  }
}

/** A suspension cancels the updates of drained pods, so it must not also keep those pods out of service. */
export const planFrozenPostUpdateHooks = (snapshot: PlanSnapshot): PartialPlan =>
  collectDecisions(
    snapshot.awaitingPostUpdateHook
      .filter(({ mark, postUpdateMark }) => mark === undefined && isWithoutRestart(postUpdateMark))
      .map((view) => planHook(snapshot, view)),
  );

/** Skips the pods whose UID is in `moving`, because another move of this plan writes to them. */
export function planPostUpdateHooks(snapshot: PlanSnapshot, moving: ReadonlySet<string>): PartialPlan {
  const decisions = snapshot.awaitingPostUpdateHook
    .filter(({ uid }) => !moving.has(uid))
    .map((view) => planHook(snapshot, view));
  const { moves, blockers } = collectDecisions(decisions);
  return { moves, blockers: [...blockers, ...getDeletedPodHookFailures(snapshot)] };
}
