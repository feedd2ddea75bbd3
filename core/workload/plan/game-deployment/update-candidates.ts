/** Chooses the old GameDeployment pods to update. The `partition` healthiest ones keep their revision. */

import type { DiffOf } from '../kind-planner.ts';
import type { PodView } from '../pod-view.ts';
import { isBrokenStray } from '../superseded-pods.ts';
import { inUpdateOrder } from '../update-order.ts';
import { diffs, isMovable, isRecreated } from '../updates.ts';
import type { DeploymentSituation } from './types.ts';

/** An invalid index range blocks creates, so it must also block updates that recreate the pod. */
const canBeReplaced = (snapshot: DeploymentSituation, view: PodView, diffOf: DiffOf): boolean =>
  snapshot.indexing.kind !== 'refused' || !isRecreated(snapshot, diffOf(view.revision));

/** Returns the updatable pods in update order, and how many of them the partition allows. */
function buildUpdateQueue(snapshot: DeploymentSituation, toDelete: PodView[], diffOf: DiffOf) {
  const { old, numbers: limits, target, stable } = snapshot;
  const deletedUids = new Set(toDelete.map(({ uid }) => uid));
  const staying = deletedUids.size === 0 ? old : old.filter(({ uid }) => !deletedUids.has(uid));
  const movable = staying.filter((view) => isMovable(snapshot, view, diffOf) && canBeReplaced(snapshot, view, diffOf));
  const count = Math.max(0, staying.length - limits.partition);
  return { queue: inUpdateOrder(movable, { stable, target }), count };
}

export function candidatesOf(snapshot: DeploymentSituation, toDelete: PodView[], diffOf: DiffOf): PodView[] {
  const { queue, count } = buildUpdateQueue(snapshot, toDelete, diffOf);
  return queue.slice(0, count);
}

/**
 * Finds the broken pods of superseded revisions that the partition keeps. They are recreated at the stable revision.
 */
export function straysOf(snapshot: DeploymentSituation, toDelete: PodView[]): PodView[] {
  const shouldRevert = (view: PodView) => isBrokenStray(view, snapshot);
  if (snapshot.indexing.kind === 'refused' || !snapshot.old.some(shouldRevert)) return [];
  const { queue, count } = buildUpdateQueue(snapshot, toDelete, diffs(snapshot));
  return queue.slice(count).filter(shouldRevert);
}
