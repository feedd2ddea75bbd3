/**
 * Plans the hooks that follow in-place updates (docs/adr/0016).
 *
 * The image patch also writes a mark on the pod. The hook runs once the update completes, and its success removes the
 * mark. A failure blocks further updates until the user sends retry, skip or abort. Updates in progress, scaling and
 * pod replacement continue.
 */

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
  evaluateMark,
  type LifecycleHookStatus,
  type PodDecision,
  planPendingHook,
} from './lifecycle-hooks.ts';

type UpdatedPod = PlanSnapshot['awaitingPostUpdateHook'][number];

/**
 * The hook may start only when the new containers are running and the pod is back in service. A later crash makes this
 * false again, but does not discard the hook's result.
 */
const isCompleted = ({ stage }: UpdatedPod): boolean => stage.stage === 'none';

const evaluateHook = (snapshot: PlanSnapshot, view: UpdatedPod): LifecycleHookStatus =>
  evaluateMark(snapshot, view, view.postUpdateMark, { kind: 'updated' });

/** Hooks for an earlier target revision do not affect the current rollout. */
const isAtTarget = ({ revision }: PodView, { target }: PlanSnapshot): boolean => revision === target;

const RETRY = { kind: 'updated', isRetry: true } as const;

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

export const isAwaitingPostUpdateHook = (view: PodView, snapshot: PlanSnapshot): boolean =>
  view.postUpdateMark !== undefined && isAtTarget(view, snapshot);

const buildUnmarkMove = (view: UpdatedPod, reason: string): Move => ({
  act: 'unmark',
  ...buildMoveBase(view, reason),
  hookRun: view.postUpdateMark.hookRun,
  kind: 'updated',
});

function planHook(snapshot: PlanSnapshot, view: UpdatedPod): PodDecision {
  const status = evaluateHook(snapshot, view);
  const { postUpdateMark } = view;
  if (!isCompleted(view) && status.state !== 'failed') return {};
  switch (status.state) {
    case 'exempt':
      return { move: buildUnmarkMove(view, 'the post-update hook was removed from the spec') };
    case 'passed':
      return { move: buildUnmarkMove(view, 'its post-update hook passed') };
    case 'unmarked':
      return { move: buildMarkMove(snapshot, view, RETRY, `retry its hook after the update to ${view.revision}`) };
    case 'waiting':
      return planPendingHook(snapshot, view, postUpdateMark, status);
    case 'failed':
      if (!isAtTarget(view, snapshot)) return {};
      return {
        blocker: {
          reason: 'PostInplaceHookFailed',
          ...buildHookFailureBlocker(snapshot, view, postUpdateMark, status),
        },
      };
    case 'blocked':
      return isAtTarget(view, snapshot) ? { blocker: status.blocker } : {};
  }
}

/** Skips the pods whose UID is in `moving`, because another move of this plan writes to them. */
export function planPostUpdateHooks(snapshot: PlanSnapshot, moving: ReadonlySet<string>): PartialPlan {
  const decisions = snapshot.awaitingPostUpdateHook
    .filter(({ uid }) => !moving.has(uid))
    .map((view) => planHook(snapshot, view));
  const { moves, blockers } = collectDecisions(decisions);
  return { moves, blockers: [...blockers, ...getDeletedPodHookFailures(snapshot)] };
}
