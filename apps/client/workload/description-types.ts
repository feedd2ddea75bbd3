/**
 * The description of a workload. `holdfast get -o json` prints these types, so the names must not change. The dashboard's
 * browser code imports them too. Times are ISO 8601.
 */
import type { WaitCause } from '../../../core/workload/ways-out.ts';

export type RevisionRole = 'stable' | 'update' | 'invalid' | 'held' | 'old';

export interface StepCommand {
  verb: string;
  time: string;
  by?: string;
  /** A Command proves `by`. */
  isVerified: boolean;
}

export interface StepProgress {
  /** `past`: it is not known whether the step ran. */
  state: 'done' | 'skipped' | 'past' | 'current' | 'pending';
  /** Someone has made the rollout go on past a failure at this step. */
  passedFailure?: true;
  /** When it got its state, or began to pause. */
  since?: string;
  /** Those of this attempt, by any route, oldest first. */
  commands: StepCommand[];
}

export interface ServerWait {
  since: string;
  cause: WaitCause;
}

export interface PlayerWait {
  summary: string;
  /** The longest wait first. `players` is absent if the count is unknown. */
  servers: ({ name: string; players?: number } & ServerWait)[];
  /** How the longest wait ends. */
  advice: string;
  /** In this order, they end it now. */
  commands: string[];
}
