/** The GameStatefulSet planner. Pods have ordinals and move one at a time (OrderedReady) or together (Parallel). */

import type { GameStatefulSet } from '../../../../crds/game-stateful-set.ts';
import { isAllowanceReached } from '../counts.ts';
import { getPodCost } from '../deletion-cost.ts';
import type { KindPlanner, PodGroup } from '../kind-planner.ts';
import { planWorkload } from '../planner.ts';
import type { PodView } from '../pod-view.ts';
import type { Plan, PlanInput } from '../types.ts';
import { findRepeats, getRetiredOrdinalNames, planStatefulSetCreates } from './creates.ts';
import { choosePodsToDelete, choosePodsToUpdate, chooseTerminalPods, describeDeletion } from './ordered-ready.ts';
import { buildStatefulSetSnapshot, getSlotsToUpdate, isOld, type StatefulSetSnapshot } from './snapshot.ts';
import { planStuckPods } from './stuck-pods.ts';

const STATEFUL_SET_PLANNER: KindPlanner<GameStatefulSet, StatefulSetSnapshot> = {
  buildSnapshot: buildStatefulSetSnapshot,
  choosePodsToDelete,
  describeDeletion,
  chooseTerminalPods,
  findRepeats,
  choosePodsToUpdate: (snapshot, _toDelete, diffOf) => choosePodsToUpdate(snapshot, diffOf),
  getPodsBeyondPartition: (snapshot) => getSlotsToUpdate(snapshot).flatMap(({ view }) => view ?? []),
  planCreates: planStatefulSetCreates,
  getCreateRetryTimesMs: ({ input }) => input.unresolved.flatMap(({ backOff }) => backOff?.untilMs ?? []),
  getRetiredNames: getRetiredOrdinalNames,
  isAllowanceReached: (snapshot, moves) => {
    const counted = snapshot.slots.flatMap(({ view }) => (view?.isActive === true ? [view] : []));
    return isAllowanceReached(snapshot, moves, { counted, hasSurplus: snapshot.condemned.length > 0 });
  },
  planExtras: planStuckPods,
  canOmitPods,
  groupPods,
};

export const planGameStatefulSet = (input: PlanInput<GameStatefulSet>): Plan =>
  planWorkload(STATEFUL_SET_PLANNER, input);

/** Updated and missing pods below the partition are offset against all old pods beyond it. */
function canOmitPods(snapshot: StatefulSetSnapshot, toDelete: readonly PodView[]): boolean {
  const isScalingInRollout = toDelete.length > 0 && snapshot.old.length > 0;
  return !isScalingInRollout && snapshot.slots.every((slot) => slot.isBeyondPartition || isOld(snapshot, slot));
}

/** The ordinals of omitted pods are skipped like reserved ones. */
function groupPods(snapshot: StatefulSetSnapshot): { groups: PodGroup[] } {
  const { slots, isOrdered, condemned } = snapshot;
  const { workload } = snapshot.input;
  const inUpdateOrder = (isBeyond: boolean): PodView[] => {
    const views = slots.filter((slot) => slot.isBeyondPartition === isBeyond).flatMap(({ view }) => view ?? []);
    views.reverse();
    return isOrdered ? views : views.sort((a, b) => getPodCost(a, workload) - getPodCost(b, workload));
  };
  const groups = [{ views: inUpdateOrder(true) }, { views: inUpdateOrder(false), fillsPartition: true }];
  // Under Parallel, all surplus pods move at once.
  return { groups: isOrdered ? [...groups, { views: condemned, isSurplus: true }] : groups };
}
