/** The GameStatefulSet planner. Pods have ordinals and move one at a time (OrderedReady) or together (Parallel). */

import type { GameStatefulSet } from '../../../../crds/game-stateful-set.ts';
import { isAllowanceReached } from '../counts.ts';
import type { KindPlanner } from '../kind-planner.ts';
import { planWorkload } from '../planner.ts';
import type { Plan, PlanInput } from '../types.ts';
import { getRetiredOrdinalNames, planStatefulSetCreates } from './creates.ts';
import { choosePodsToDelete, choosePodsToUpdate, chooseTerminalPods, describeDeletion } from './ordered-ready.ts';
import { canOmitPods, groupPods } from './pod-groups.ts';
import { buildStatefulSetSnapshot, getSlotsToUpdate, type StatefulSetSnapshot } from './snapshot.ts';
import { planStuckPods } from './stuck-pods.ts';

const STATEFUL_SET_PLANNER: KindPlanner<GameStatefulSet, StatefulSetSnapshot> = {
  buildSnapshot: buildStatefulSetSnapshot,
  choosePodsToDelete,
  describeDeletion,
  chooseTerminalPods,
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
