/** Counts pods for the status and decides whether the allowance is reached. */

import type { Counts } from '../../rollout/messages.ts';
import { getDeletedPodHookFailures } from './hooks/deleted-pods.ts';
import type { PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';
import type { Move } from './types.ts';

interface Tally {
  pods: number;
  ready: number;
  available: number;
}

/** Uses a single pass, because every plan counts all pods of a workload. */
function tallyByRevision({ active, input }: PlanSnapshot): Map<string, Tally> {
  const tallies = new Map<string, Tally>();
  for (const { revision, size, isClaimed } of input.omitted?.groups ?? []) {
    const pods = (tallies.get(revision)?.pods ?? 0) + (isClaimed ? 0 : size);
    if (pods > 0) tallies.set(revision, { pods, ready: pods, available: pods });
  }
  for (const { revision, isReady, isAvailable } of active) {
    const tally = tallies.get(revision) ?? { pods: 0, ready: 0, available: 0 };
    if (tally.pods === 0) tallies.set(revision, tally);
    tally.pods += 1;
    tally.ready += Number(isReady);
    tally.available += Number(isAvailable);
  }
  return tallies;
}

export function countPods(snapshot: PlanSnapshot): Counts {
  const { input, allReplicas, marked, updating, terminal } = snapshot;
  const tallies = tallyByRevision(snapshot);
  const updated = tallies.get(input.updateRevision);
  const sum = (of: keyof Tally) => [...tallies.values()].reduce((total, tally) => total + tally[of], 0);
  const available = sum('available');
  return {
    replicas: sum('pods'),
    ready: sum('ready'),
    available,
    updated: updated?.pods ?? 0,
    updatedReady: updated?.ready ?? 0,
    updatedAvailable: updated?.available ?? 0,
    waiting: marked.length,
    updating: updating.length,
    unavailable: Math.max(0, allReplicas - available),
    ...(terminal.length === 0 ? {} : { failed: terminal.length }),
    perRevision: Object.fromEntries([...tallies].map(([revision, { pods }]) => [revision, pods])),
  };
}

/** The pods that count as replicas, and whether any surplus pods remain. */
interface ReplicaState {
  counted: PodView[];
  /** The claimed pods of the target revision. Each was available when it was claimed. */
  claimed?: number;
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
  { counted, claimed = 0, hasSurplus }: ReplicaState,
): boolean {
  const { limits, target, old, input, updating, awaitingPostUpdateHook, withUnresolvedWrite } = snapshot;
  if (input.allowance === null || target === input.invalidRevision || hasSurplus) return false;
  const isAtTarget = ({ revision }: PodView) => revision === target;
  // After a rollback, a pod that is still marked for the canceled update has its post-update hook ahead of it.
  const drained = snapshot.marked.filter(({ mark }) => mark.kind === 'update');
  if ([updating, drained, awaitingPostUpdateHook, withUnresolvedWrite].some((views) => views.some(isAtTarget)))
    return false;
  const available = claimed + counted.filter((view) => isAtTarget(view) && view.isAvailable).length;
  if (available < limits.replicas - limits.partition || getDeletedPodHookFailures(snapshot).length > 0) return false;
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
