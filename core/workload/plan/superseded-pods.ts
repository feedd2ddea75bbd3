/** Handles broken pods that a superseded rollout left behind and that the partition excludes from the current one. */
import { placeOf } from '../../pods/world-record.ts';
import { isDown, type PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';

/**
 * Such a pod would hold budget without ever being updated, so it is recreated at the stable revision. A healthy
 * superseded pod keeps serving until the rollout reaches it, because the user did not request a rollback.
 * A world cannot go back, so its pod gets the target revision, once the canary has begun.
 */
export function isBrokenSupersededPod(view: PodView, snapshot: PlanSnapshot): boolean {
  const { target, stable, isPaused, isOnDelete, worlds, limits } = snapshot;
  if (isPaused || isOnDelete || !isDown(view) || view.revision === target || view.revision === stable) return false;
  if (view.revision === snapshot.released.get(placeOf(snapshot.input.workload, view.name))) return false;
  return !worlds.keeps(view.name) || limits.partition < limits.replicas;
}

export const describeRevert = ({ name, revision }: PodView, { stable, target, worlds }: PlanSnapshot): string =>
  worlds.keeps(name)
    ? `it is broken, and ${revision} becomes ${target}`
    : `it is broken and is reverted from ${revision} to ${stable}`;
