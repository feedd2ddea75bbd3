/** Chooses the old GameDeployment pods to update. The `partition` healthiest ones keep their revision. */

import type { DiffLookup } from '../kind-planner.ts';
import type { PodView } from '../pod-view.ts';
import { isBrokenSupersededPod } from '../superseded-pods.ts';
import { sortForUpdate } from '../update-order.ts';
import { createDiffLookup, isRecreated, isUpdatable } from '../updates.ts';
import type { DeploymentSnapshot } from './types.ts';

/** An invalid index range blocks creates, so it must also block updates that recreate the pod. */
const canBeReplaced = (snapshot: DeploymentSnapshot, view: PodView, diffOf: DiffLookup): boolean =>
  snapshot.indexing.kind !== 'refused' || !isRecreated(snapshot, diffOf(view));

/** Returns the updatable pods in update order, and how many of them the partition allows. */
function buildUpdateQueue(snapshot: DeploymentSnapshot, toDelete: PodView[], diffOf: DiffLookup) {
  const { old, limits } = snapshot;
  const deletedUids = new Set(toDelete.map(({ uid }) => uid));
  const staying = deletedUids.size === 0 ? old : old.filter(({ uid }) => !deletedUids.has(uid));
  const movable = staying.filter(
    (view) => isUpdatable(snapshot, view, diffOf) && canBeReplaced(snapshot, view, diffOf),
  );
  const count = Math.max(0, staying.length - limits.partition);
  return { queue: sortForUpdate(movable, snapshot), count };
}

export function choosePodsToUpdate(snapshot: DeploymentSnapshot, toDelete: PodView[], diffOf: DiffLookup): PodView[] {
  const { queue, count } = buildUpdateQueue(snapshot, toDelete, diffOf);
  return queue.slice(0, count);
}

/**
 * Finds the broken pods of superseded revisions that the partition keeps. They are recreated at the stable revision.
 */
export function findBrokenSupersededPods(snapshot: DeploymentSnapshot, toDelete: PodView[]): PodView[] {
  const shouldRevert = (view: PodView) => isBrokenSupersededPod(view, snapshot);
  if (snapshot.indexing.kind === 'refused' || !snapshot.old.some(shouldRevert)) return [];
  const { queue, count } = buildUpdateQueue(snapshot, toDelete, createDiffLookup(snapshot));
  return queue.slice(count).filter(shouldRevert);
}
