/** Everything in which the versions of the workload workflow differ. A run chooses its implementation once. */
import type { StartRolloutRequest } from '../../activities/rollout/types.ts';
import type { WorkloadObservation } from '../../activities/workload/types.ts';
import type { PlanBasis } from '../../core/workload/rollout-notifications.ts';
import type { Observe } from './observer.ts';
import type { ReportOptions } from './status-reporter.ts';

/** Signals the rollout, and calls `writeStatus` unless the status is left to the next pass. */
export type Report = (writeStatus: WriteStatus) => Promise<void>;
export type WriteStatus = (options: ReportOptions) => Promise<void>;

export type RolloutOptions = Pick<StartRolloutRequest, 'takesFirstAllowance'>;

export interface WaveRunner {
  /** Runs a regular activity until there is an observation for the workflow to handle. */
  wait: Observe;
  /** Ends a pass. Applies the plan's moves, unless the next `wait` does. */
  applyAndReport(basis: PlanBasis, plan: WorkloadObservation, report: Report): Promise<void>;
  /** The next `wait` has moves to apply, so it must start even if a reconcile is requested. */
  hasPendingMoves(plan: WorkloadObservation): boolean;
  /** Called by the signal handler. */
  onResync(): void;
  /** Part of the request that starts a rollout. */
  rolloutOptions: RolloutOptions;
}
