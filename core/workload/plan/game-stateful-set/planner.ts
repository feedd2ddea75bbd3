/** The GameStatefulSet planner. Pods have ordinals and move one at a time (OrderedReady) or together (Parallel). */

import type { GameStatefulSet } from '../../../../crds/game-stateful-set.ts';
import { ordinalPodName } from '../../../pods/ordinals.ts';
import { isAllowanceReached } from '../counts.ts';
import type { KindPlanner } from '../kind-planner.ts';
import { planWorkload } from '../planner.ts';
import type { Move, Plan, PlanInput } from '../types.ts';
import { sitsOut } from './chosen-ordinals.ts';
import { findRepeats, getRetiredOrdinalNames, planStatefulSetCreates } from './creates.ts';
import { choosePodsToDelete, choosePodsToUpdate, chooseTerminalPods, describeDeletion } from './ordered-ready.ts';
import type { Slot } from './slots.ts';
import { buildStatefulSetSnapshot, getSlotsToUpdate, type StatefulSetSnapshot } from './snapshot.ts';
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
  isAllowanceReached: isReached,
  planExtras: (snapshot) => {
    const extras = planStuckPods(snapshot);
    return snapshot.missingCanary ? { ...extras, blockers: [snapshot.missingCanary, ...extras.blockers] } : extras;
  },
  finish: (snapshot, plan) => waitForCanary(snapshot, waitForRecordedHolds(snapshot, plan)),
};

export const planGameStatefulSet = (input: PlanInput<GameStatefulSet>): Plan =>
  planWorkload(STATEFUL_SET_PLANNER, input);

/** Once the rollout has completed, only the status knows the revision of a held ordinal that loses its pod. */
function isReached(snapshot: StatefulSetSnapshot, moves: Move[]): boolean {
  const { slots, condemned, target, missingCanary, unrecordedHolds } = snapshot;
  if (missingCanary !== undefined || unrecordedHolds.length > 0 || snapshot.awaitsReleased) return false;
  const isUpdated = ({ view }: Slot): boolean => view?.revision === target && view.isAvailable;
  if (slots.some((slot) => slot.isNamed && !isUpdated(slot))) return false;
  const counted = slots.flatMap(({ view }) => (view?.isActive === true ? [view] : []));
  const held = slots.filter((slot) => sitsOut(snapshot, slot)).length;
  return isAllowanceReached(snapshot, moves, { counted, held, hasSurplus: condemned.length > 0 });
}

/** A held pod is neither deleted nor replaced until the status has its revision. The write of that status causes the next plan. */
function waitForRecordedHolds({ unrecordedHolds, input }: StatefulSetSnapshot, plan: Plan): Plan {
  if (unrecordedHolds.length === 0) return plan;
  const pods = new Set(unrecordedHolds.map((ordinal) => ordinalPodName(input.workload.metadata.name, ordinal)));
  return {
    ...plan,
    moves: plan.moves.filter(({ act, pod }) => (act !== 'delete' && act !== 'create') || !pods.has(pod)),
  };
}

/**
 * Under OrderedReady, a refused create is not retried in the wave that takes a lower ordinal down as the canary. An update
 * that is refused too must not hold the create for good.
 */
function waitForCanary({ isOrdered, uncreatable, slots, input }: StatefulSetSnapshot, plan: Plan): Plan {
  if (!isOrdered || uncreatable === 0) return plan;
  const refused = new Set(input.unresolved.flatMap(({ outcome, pod }) => (outcome === 'refused' ? pod : [])));
  const updates = plan.moves.filter(
    ({ act, pod }) => (act === 'close-gate' || act === 'patch-images') && !refused.has(pod),
  );
  const positionOf = ({ pod }: Move): number => slots.findIndex(({ name }) => name === pod);
  const mustWait = (move: Move) => move.act === 'create' && updates.some((each) => positionOf(each) < positionOf(move));
  return { ...plan, moves: plan.moves.filter((move) => !mustWait(move)) };
}
