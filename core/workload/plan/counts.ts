/** Counts pods for the status and decides whether the allowance is reached. */

import { heldOrdinalsOf, isHeldPod } from '../../pods/held-ordinals.ts';
import type { Counts } from '../../rollout/messages.ts';
import { countBy } from '../../util/count-by.ts';
import { countScaledIn } from '../released-ordinals.ts';
import { getDeletedPodHookFailures } from './hooks/deleted-pods.ts';
import { listAwaitedPods } from './hooks/post-update.ts';
import type { PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';
import type { Move } from './types.ts';

export const countByRevision = (views: readonly PodView[]): Map<string, number> =>
  countBy(views, ({ revision }) => revision);

export function countPods(snapshot: PlanSnapshot): Counts {
  const { input, limits, active, unavailable, marked, updating, terminal } = snapshot;
  const perRevision = countByRevision(active);
  const replicas = active.length;
  const available = replicas - unavailable.length;
  const updated = perRevision.get(input.updateRevision) ?? 0;
  const unready = unavailable.filter(({ isReady }) => !isReady);
  const isUpdated = ({ revision }: PodView): boolean => revision === input.updateRevision;
  const held =
    heldOrdinalsOf(input.workload).length === 0
      ? []
      : active.filter((view) => !isUpdated(view) && isHeldPod(input.workload, view.pod));
  for (const { revision } of held) perRevision.set(revision, perRevision.get(revision)! - 1);
  const scaledIn = updated + held.length < replicas ? countScaledIn(input) : 0;
  return {
    replicas,
    ready: replicas - unready.length,
    available,
    updated,
    updatedReady: updated - unready.filter(isUpdated).length,
    updatedAvailable: updated - unavailable.filter(isUpdated).length,
    waiting: marked.length,
    updating: updating.length,
    unavailable: Math.max(0, limits.replicas - available),
    ...(terminal.length === 0 ? {} : { failed: terminal.length }),
    ...(held.length === 0 ? {} : { held: held.length }),
    ...(snapshot.released.size === 0 ? {} : { released: snapshot.released.size }),
    ...(scaledIn === 0 ? {} : { scaledIn }),
    perRevision: Object.fromEntries([...perRevision].filter(([, pods]) => pods > 0)),
  };
}

/** The pods that count as replicas, and whether any surplus pods remain. */
interface ReplicaState {
  counted: PodView[];
  /** The claimed pods of the target revision. Each was available when it was claimed. */
  claimed?: number;
  /** The replicas that are held at another revision. */
  held?: number;
  hasSurplus: boolean;
}

/**
 * The allowance is reached when `replicas - partition` updated pods are available and the surplus pods are gone. At
 * partition 0, no old pod may remain. All post-update hooks must have succeeded, including those of pods that have
 * since been deleted (docs/adr/0016).
 */
export function isAllowanceReached(
  snapshot: PlanSnapshot,
  moves: Move[],
  { counted, claimed = 0, held = 0, hasSurplus }: ReplicaState,
): boolean {
  const { limits, target, old, input, updating, withUnresolvedWrite } = snapshot;
  if (input.allowance === null || target === input.invalidRevision || hasSurplus) return false;
  const isAtTarget = ({ revision }: PodView) => revision === target;
  // After a rollback, a pod that is still marked for the canceled update has its post-update hook ahead of it.
  const drained = snapshot.marked.filter(({ mark }) => mark.kind === 'update');
  if ([updating, drained, listAwaitedPods(snapshot), withUnresolvedWrite].some((views) => views.some(isAtTarget)))
    return false;
  const available = claimed + counted.filter((view) => isAtTarget(view) && view.isAvailable).length;
  if (available < limits.replicas - held - limits.partition || getDeletedPodHookFailures(snapshot).length > 0)
    return false;
  if (limits.partition > 0) return true;
  return old.length === 0 && !moves.some(({ act }) => act === 'create');
}

export const NO_PODS: Counts = {
  replicas: 0,
  ready: 0,
  available: 0,
  updated: 0,
  updatedReady: 0,
  updatedAvailable: 0,
  waiting: 0,
  updating: 0,
  unavailable: 0,
  perRevision: {},
};
