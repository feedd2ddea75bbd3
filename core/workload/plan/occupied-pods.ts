/** How `spec.players` changes the order of moves. See docs/adr/0054-player-counts.md. */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import { isInService } from '../../game-stop/server.ts';
import type { PodView } from './pod-view.ts';

/**
 * Such a wait can take days, so the pod holds no slot of the budget, and gives way to an empty one. That excludes a pod
 * that its hook or `leaveServices` has taken out of service.
 */
export function waitsWithoutSlot(view: PodView): boolean {
  const { mark, mayHavePlayers, hasLeftServices, stage } = view;
  if (!mayHavePlayers || mark?.untilEmpty !== true || hasLeftServices) return false;
  return (isInService(view) || mark.onlyWaits === true) && stage.stage === 'none';
}

/** Whether the pod goes after the empty ones. One that holds a slot of the budget keeps its turn. */
export const yieldsToEmptyPods = (view: PodView): boolean =>
  view.postUpdateMark === undefined && (view.mark === undefined ? view.mayHavePlayers : waitsWithoutSlot(view));

/** A pod that is already chosen leads its group, or each server that empties would cancel the hook of another. */
export function sortEmptyFirst(views: PodView[], { spec }: GameWorkload): PodView[] {
  if (spec.players === undefined) return views;
  const rank = (view: PodView): number => 2 * Number(yieldsToEmptyPods(view)) + Number(view.mark === undefined);
  return views.toSorted((a, b) => rank(a) - rank(b));
}
