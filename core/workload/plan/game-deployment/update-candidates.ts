/** Chooses the old GameDeployment pods to update. The `partition` healthiest ones keep their revision. */

import { getRejectedCreateNames } from '../create-limits.ts';
import { getHookTypeForMark, getPreUpdateHookType } from '../hooks/pod-hooks.ts';
import type { DiffLookup, PodSelection } from '../kind-planner.ts';
import type { PodView } from '../pod-view.ts';
import { isBrokenSupersededPod } from '../superseded-pods.ts';
import { sortForUpdate } from '../update-order.ts';
import { createDiffLookup, filterDisruptedByUpdate, isInPlaceStrategy, isRecreated, isUpdatable } from '../updates.ts';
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
  const count = Math.max(0, staying.length + snapshot.uncreatable - limits.partition);
  return { queue: sortForUpdate(movable, snapshot), count };
}

export function choosePodsToUpdate(
  snapshot: DeploymentSnapshot,
  toDelete: PodView[],
  diffOf: DiffLookup,
): PodSelection {
  const { queue, count } = buildUpdateQueue(snapshot, toDelete, diffOf);
  const chosen = queue.slice(0, count);
  return { chosen, now: chosen, surplus: findReplacedBySurge(snapshot, chosen) };
}

/** A surge pod does not stay if it gets no index, and does not come if its create is rejected. */
function countLastingSurge({ surge, indexing, limits, active, input }: DeploymentSnapshot): number {
  if (indexing.kind === 'refused') return 0;
  const indexes = indexing.kind === 'range' ? indexing.range.end - indexing.range.start - limits.replicas : surge;
  const created = getRejectedCreateNames(input).length > 0 ? active.length - limits.replicas : surge;
  return Math.min(surge, indexes, created);
}

/** Each surge pod that stays takes the place of one of the last pods in the update order. */
function findReplacedBySurge(snapshot: DeploymentSnapshot, chosen: PodView[]): ReadonlySet<PodView> | undefined {
  const count = countLastingSurge(snapshot);
  if (count <= 0 || !isInPlaceStrategy(snapshot)) return undefined;
  // The order can change while hooks run, and a pod that changed sides would have to run the other hook too.
  const inPlaceHook = getPreUpdateHookType(snapshot.input.workload);
  const rank = ({ mark }: PodView): number => Number(mark !== undefined && getHookTypeForMark(mark) !== inPlaceHook);
  const disrupted = filterDisruptedByUpdate(snapshot, chosen).sort((a, b) => rank(a) - rank(b));
  return new Set(disrupted.slice(-count));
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
