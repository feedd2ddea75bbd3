/**
 * Gives a drained pod its post-update hook when no restart will. A pre-update or pre-delete hook may have taken the pod
 * out of a load balancer, and only the post-update hook puts it back. The patch that removes or replaces the pod's mark
 * also writes an `updated` mark, so a crash cannot lose the hook (docs/adr/0016).
 */

import { isMidUpdateMark } from '../../../game-stop/server.ts';
import { getLifecycleHook } from '../../../hooks/lifecycle.ts';
import { lifecycleRunName } from '../../../hooks/names.ts';
import type { Mark } from '../../../pods/marks.ts';
import { instanceIdOf } from '../../../pods/predicates.ts';
import type { PodView } from '../pod-view.ts';
import type { PlanSnapshot } from '../snapshot.ts';
import type { Move } from '../types.ts';
import { isInPlaceStrategy } from '../updates.ts';
import { getContainersToModify, getModifiedContainers, getPreUpdateHookType } from './pod-hooks.ts';

/** Includes a pre-delete hook that stands in for the pre-update hook. */
function isPreUpdateMark(snapshot: PlanSnapshot, mark: Mark | undefined): mark is Mark {
  if (mark?.kind !== 'update' || mark.onlyWaits) return false;
  if (mark.gate === 'preinplace') return true;
  return isInPlaceStrategy(snapshot) && getPreUpdateHookType(snapshot.input.workload) === 'predelete';
}

function needsNewMark(snapshot: PlanSnapshot, view: PodView, move: Move): boolean {
  const isDrained = view.mark !== undefined && !view.mark.onlyWaits;
  const isHookPending = view.postUpdateMark !== undefined;
  switch (move.act) {
    case 'unmark':
      return isDrained && move.kind !== 'updated';
    case 'patch-metadata':
      return isDrained;
    case 'patch-images':
      // A hot patch has no post-update hook of its own, and removes both marks.
      return move.isHot === true && (isDrained || isHookPending);
    case 'mark':
      if (move.mark.kind === 'updated' || move.mark.attempt === view.mark?.attempt) return false;
      if (isMidUpdateMark(view, move.mark)) return false;
      if (isDrained && move.mark.onlyWaits) return true;
      // Replacing a pending mark cancels its run, which would undo the new drain.
      return isHookPending || (isPreUpdateMark(snapshot, view.mark) && !isPreUpdateMark(snapshot, move.mark));
    default:
      return false;
  }
}

function buildMark(snapshot: PlanSnapshot, view: PodView, templateName: string): Mark {
  const { pod, mark, postUpdateMark, revision: podRevision, resourceVersion: attempt } = view;
  const instanceId = instanceIdOf(pod);
  const hookRun = lifecycleRunName({ gate: 'postinplace', podRevision, instanceId, templateName, attempt });
  const isDrained = mark !== undefined;
  const containers = isDrained
    ? getContainersToModify(pod, mark.revision, snapshot.input.revisions)
    : getModifiedContainers(pod, postUpdateMark);
  const { cause } = mark ?? postUpdateMark ?? {};
  return {
    kind: 'updated',
    attempt,
    hookRun,
    containers,
    ...(cause && { cause }),
    ...(isDrained ? { after: mark.hookRun } : {}),
  };
}

/** Adds a `postUpdateMark` to each move that would otherwise leave its pod drained. */
export function addPostUpdateMarks(snapshot: PlanSnapshot, moves: Move[]): Move[] {
  const hook = getLifecycleHook(snapshot.input.workload, 'postinplace');
  if (hook === undefined) return moves;
  const views = new Map([...snapshot.marked, ...snapshot.awaitingPostUpdateHook].map((view) => [view.uid, view]));
  return moves.map((move) => {
    const view = 'uid' in move ? views.get(move.uid) : undefined;
    if (view === undefined || !needsNewMark(snapshot, view, move)) return move;
    return { ...move, postUpdateMark: buildMark(snapshot, view, hook.templateName) };
  });
}
