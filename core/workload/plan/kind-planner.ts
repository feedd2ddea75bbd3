/** The decisions that differ between GameDeployment and GameStatefulSet. planner.ts holds the shared logic. */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { RevisionDiff } from '../../pods/in-place/state.ts';
import type { PodView } from './pod-view.ts';
import type { Situation } from './snapshot.ts';
import type { Blocker, Move, PlanInput } from './types.ts';

export interface Planned {
  moves: Move[];
  blockers: Blocker[];
}

/** Pods in `chosen` keep their mark or grace period. Only the subset `now` may start a move in this plan. */
export interface Choice {
  chosen: PodView[];
  now: PodView[];
}

/** Returns the difference between a revision and the target revision. */
export type DiffOf = (revision: string) => RevisionDiff;

/** Additional moves and blockers that are specific to one kind. */
export interface Extras extends Planned {
  /** The times, in epoch milliseconds, at which to plan again. */
  deadlinesMs: number[];
  /** Whether the workload is waiting for a terminating pod. */
  isWaiting: boolean;
}

export interface Kind<W extends GameWorkload, S extends Situation> {
  assess(input: PlanInput<W>): S;
  /** Chooses the pods to delete for a reason other than an update. */
  victims(snapshot: S): Choice;
  /** Returns the move's `reason` for a pod from `choosePodsToDelete`. */
  whyVictim(snapshot: S, view: PodView): string;
  /** Chooses the Failed and Succeeded pods to delete now. */
  terminal(snapshot: S): PodView[];
  /** Chooses the old pods to update, in update order. */
  candidates(snapshot: S, toDelete: PodView[], diffOf: DiffOf): Choice;
  /** Returns the old pods that the partition allows to be updated. For a GameDeployment only their number matters. */
  beyondPartition(snapshot: S): PodView[];
  /** `scaleIn` holds the scale-in moves of the same plan. */
  creates(snapshot: S, scaleIn: Move[]): Planned;
  /** Returns the times, in epoch milliseconds, at which rejected creates may be retried. */
  refusedUntilMs(snapshot: S): number[];
  /** Returns the issued pod names that are no longer needed. */
  retired(snapshot: S, scaleIn: Move[]): string[];
  /** Whether everything that the allowance permits is done. */
  isReached(snapshot: S, moves: Move[]): boolean;
  extras(snapshot: S): Extras;
}

export const NOTHING_MORE: Extras = { moves: [], blockers: [], deadlinesMs: [], isWaiting: false };
