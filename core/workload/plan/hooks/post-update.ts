/**
 * Plans the hooks that follow in-place updates (docs/adr/0016).
 *
 * The image patch also writes a mark on the pod. The hook runs once the update completes, and its success removes the
 * mark. A failure blocks further updates until the user sends retry, skip or abort. Updates in progress, scaling and
 * pod replacement continue.
 */

import type { Planned } from '../kind-planner.ts';
import type { PodView } from '../pod-view.ts';
import type { Situation } from '../snapshot.ts';
import type { Move } from '../types.ts';
import { failuresOfGonePods } from './deleted-pods.ts';
import { awaitRun, failureOf, type Gate, gather, itemOf, judgeMark, markMove, type Step } from './lifecycle-hooks.ts';

type UpdatedPod = Situation['owing'][number];

/**
 * The hook may start only when the new containers are running and the pod is back in service. A later crash makes this
 * false again, but does not discard the hook's result.
 */
const isCompleted = ({ stage }: UpdatedPod): boolean => stage.stage === 'none';

const evaluateHook = (snapshot: Situation, view: UpdatedPod): Gate =>
  judgeMark(snapshot, view, view.owes, { kind: 'updated' });

/** Hooks for an earlier target revision do not affect the current rollout. */
const isAtTarget = ({ revision }: PodView, { target }: Situation): boolean => revision === target;

const RETRY = { kind: 'updated', isRetry: true } as const;

/** Whether the hook cannot run, or has failed and no retry has succeeded yet. */
function blocksUpdates(snapshot: Situation, view: UpdatedPod): boolean {
  const { state } = evaluateHook(snapshot, view);
  switch (state) {
    case 'exempt':
    case 'passed':
      return false;
    case 'waiting':
      return view.owes.isRetry === true;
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
export const isHeldByHook = (snapshot: Situation): boolean =>
  snapshot.target !== snapshot.stable &&
  (snapshot.owing.some((view) => isAtTarget(view, snapshot) && blocksUpdates(snapshot, view)) ||
    failuresOfGonePods(snapshot).length > 0);

export const isAwaited = (view: PodView, snapshot: Situation): boolean =>
  view.owes !== undefined && isAtTarget(view, snapshot);

const buildUnmarkMove = (view: UpdatedPod, reason: string): Move => ({
  act: 'unmark',
  ...itemOf(view, reason),
  hookRun: view.owes.hookRun,
  kind: 'updated',
});

function planHook(snapshot: Situation, view: UpdatedPod): Step {
  const status = evaluateHook(snapshot, view);
  const { owes: postUpdateMark } = view;
  if (!isCompleted(view) && status.state !== 'failed') return {};
  switch (status.state) {
    case 'exempt':
      return { move: buildUnmarkMove(view, 'the post-update hook was removed from the spec') };
    case 'passed':
      return { move: buildUnmarkMove(view, 'its post-update hook passed') };
    case 'unmarked':
      return { move: markMove(snapshot, view, RETRY, `retry its hook after the update to ${view.revision}`) };
    case 'waiting':
      return awaitRun(snapshot, view, postUpdateMark, status);
    case 'failed':
      if (!isAtTarget(view, snapshot)) return {};
      return { blocker: { reason: 'PostInplaceHookFailed', ...failureOf(snapshot, view, postUpdateMark, status) } };
    case 'blocked':
      return isAtTarget(view, snapshot) ? { blocker: status.blocker } : {};
  }
}

/** Skips the pods whose UID is in `moving`, because another move of this plan writes to them. */
export function planAfterUpdates(snapshot: Situation, moving: ReadonlySet<string>): Planned {
  const decisions = snapshot.owing.filter(({ uid }) => !moving.has(uid)).map((view) => planHook(snapshot, view));
  const { moves, blockers } = gather(decisions);
  return { moves, blockers: [...blockers, ...failuresOfGonePods(snapshot)] };
}
