/** Handles broken pods that a superseded rollout left behind and that the partition excludes from the current one. */
import { isDown, type PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';

/**
 * Such a pod would hold budget without ever being updated, so it is recreated at the stable revision. A healthy
 * superseded pod keeps serving until the rollout reaches it, because the user did not request a rollback.
 */
export const isBrokenSupersededPod = (view: PodView, { target, stable, isPaused, isOnDelete }: PlanSnapshot): boolean =>
  !isPaused && !isOnDelete && isDown(view) && view.revision !== target && view.revision !== stable;

export const describeRevert = ({ revision }: PodView, { stable }: PlanSnapshot): string =>
  `it is broken and is reverted from ${revision} to ${stable}`;
