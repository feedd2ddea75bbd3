/** Finds the updated pods that the progress deadline is about, whatever other pods wait for. */

import { isMidUpdateMark } from '../../game-stop/server.ts';
import { isUnanswered, playerStateOf } from '../../pods/player-state.ts';
import { describeContainerFailure } from '../../pods/predicates.ts';
import { isCompleted, listAwaitedPods } from './hooks/post-update.ts';
import { isOnUnreachableNode, type PodView } from './pod-view.ts';
import { wasSilentBeforeUpdate } from './rollout-hold.ts';
import { waitsForSave } from './saves.ts';
import type { PlanSnapshot } from './snapshot.ts';

/** A pod may be out of service for its own hook or its own players. That is a wait too, unless the pod also fails. */
function isUnreadyWithoutExcuse(view: PodView): boolean {
  const { pod, mark, postUpdateMark, stage } = view;
  // The hook before a deletion may stop the game.
  if (mark !== undefined && !isMidUpdateMark(view, mark)) return false;
  const isWaiting =
    mark !== undefined || view.hasLeftServices || (postUpdateMark !== undefined && stage.stage === 'none');
  return !isWaiting || isUnanswered(playerStateOf(pod)) || describeContainerFailure(pod) !== undefined;
}

/** Whether an open rollout is bringing pods to this revision. */
export const isBeingRolledOut = ({ input, isFrozen, prewarm, target }: PlanSnapshot, revision: string): boolean =>
  revision === target && input.allowance !== null && !isFrozen && !prewarm.isHolding;

/** The hook of a drain leaves no mark. */
function hasOutsideCause(snapshot: PlanSnapshot, view: PodView): boolean {
  const { pod } = view;
  const isDrained = snapshot.input.nodes[pod.spec.nodeName ?? '']?.leavingTaints !== undefined;
  const isFailing = isUnanswered(playerStateOf(pod)) || describeContainerFailure(pod) !== undefined;
  const isHeld = isDrained || waitsForSave(snapshot, view);
  return isOnUnreachableNode(view) || (isHeld && !isFailing) || wasSilentBeforeUpdate(pod);
}

export function listUnreadyUpdates(snapshot: PlanSnapshot): PodView[] {
  // A fleet's other pods also stop when their match is over.
  const silent = snapshot.outsideBuffer.filter(({ pod }) => playerStateOf(pod) === 'silent');
  // The rollout waits for the post-update hook of a claimed pod too.
  const failing = listAwaitedPods(snapshot).filter(
    (view) => !isCompleted(view) && describeContainerFailure(view.pod) !== undefined,
  );
  return [...new Set([...snapshot.unavailable, ...silent, ...failing])].filter(
    (view) =>
      isBeingRolledOut(snapshot, view.revision) && isUnreadyWithoutExcuse(view) && !hasOutsideCause(snapshot, view),
  );
}
