/** The decisions that differ between GameDeployment and GameStatefulSet. planner.ts holds the shared logic. */

import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { HookCause } from '../../../crds/hook-cause.ts';
import type { RevisionDiff } from '../../pods/in-place/diff.ts';
import type { PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';
import type { Blocker, Move, Plan, PlanInput } from './types.ts';

export interface PartialPlan {
  moves: Move[];
  blockers: Blocker[];
}

/** Pods in `chosen` keep their mark or grace period. Only the subset `now` may start a move in this plan. */
export interface PodSelection {
  chosen: PodView[];
  now: PodView[];
  /** All pods that the allowance lets be updated, in order, if `chosen` has only the next ones. */
  queue?: PodView[];
  /** The pods of an update that will be surplus at the end of its surge, so a restart in place would be in vain. */
  surplus?: ReadonlySet<PodView>;
}

/** Returns the difference between a revision and the target revision. */
export type DiffLookup = (view: PodView) => RevisionDiff;

/** Additional moves and blockers that are specific to one kind. */
export interface Extras extends PartialPlan {
  /** The times, in epoch milliseconds, at which to plan again. */
  deadlinesMs: number[];
  /** Whether the workload is waiting for a terminating pod. */
  isWaiting: boolean;
}

export interface KindPlanner<W extends GameWorkload, S extends PlanSnapshot> {
  buildSnapshot(input: PlanInput<W>): S;
  /** Chooses the pods to delete for a reason other than an update. */
  choosePodsToDelete(snapshot: S): PodSelection;
  /** Returns the move's `reason` for a pod from `choosePodsToDelete`. */
  describeDeletion(snapshot: S, view: PodView): string;
  /** The cause of that deletion, unless the spec names the pod. By default the pod returns to the stable revision. */
  findDeletionCause?(snapshot: S, view: PodView): HookCause;
  /** Chooses the Failed and Succeeded pods to delete now. */
  chooseTerminalPods(snapshot: S): PodView[];
  /** Returns those of the failed pods whose replacements would get the same revision. */
  findRepeats(snapshot: S, failed: PodView[]): ReadonlySet<PodView>;
  /** Deletes the pods that are no replicas and need no hook. */
  planCleanup?(snapshot: S): Move[];
  /** Chooses the old pods to update, in update order. */
  choosePodsToUpdate(snapshot: S, toDelete: PodView[], diffOf: DiffLookup): PodSelection;
  /** Returns the old pods that the partition allows to be updated. For a GameDeployment only their number matters. */
  getPodsBeyondPartition(snapshot: S): PodView[];
  /** `scaleIn` holds the scale-in moves of the same plan. */
  planCreates(snapshot: S, scaleIn: Move[]): PartialPlan;
  /** Returns the times, in epoch milliseconds, at which rejected creates may be retried. */
  getCreateRetryTimesMs(snapshot: S): number[];
  /** Returns the issued pod names that are no longer needed. */
  getRetiredNames(snapshot: S, scaleIn: Move[]): string[];
  /** Whether everything that the allowance permits is done. */
  isAllowanceReached(snapshot: S, moves: Move[]): boolean;
  planExtras(snapshot: S): Extras;
  /** Adjusts the complete plan. */
  finish?(snapshot: S, plan: Plan): Plan;
}

export const NO_EXTRAS: Extras = { moves: [], blockers: [], deadlinesMs: [], isWaiting: false };
