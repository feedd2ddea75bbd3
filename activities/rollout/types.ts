import type { ResumePoint, RolloutResult } from '../../core/rollout/types.ts';
import type { RolloutSpec, WorkloadKey } from '../workload/types.ts';

export interface StepHookRequest {
  key: WorkloadKey;
  uid: string;
  revision: string;
  stepIndex: number;
  stepsHash: string;
  /** The rollout's number: a HookRun that an earlier rollout left under the same name is not mistaken for this one's. */
  number: number;
  /** 1 at first, one more with each retry. */
  attempt: number;
}

/** Either the HookRun's name, or why it cannot be created: one sentence with the field's path. */
export type StepHookResult =
  | { hookRun: string; phase?: string; message?: string }
  | { blocked: string; message: string };

export interface CloseRolloutRequest {
  key: WorkloadKey;
  uid: string;
  result: RolloutResult;
}

export interface RolloutActivities {
  startRollout(request: StartRolloutRequest): Promise<StartedRollout>;
  createStepHookRun(request: StepHookRequest): Promise<StepHookResult>;
  /** Terminates a step's HookRun that is no longer wanted. */
  cancelStepHookRun(request: { namespace: string; hookRun: string }): Promise<void>;
  /** Writes the summary on the ControllerRevision, so that it outlives Temporal's retention (decision 18). */
  closeRollout(request: CloseRolloutRequest): Promise<void>;
}

export interface StartRolloutRequest {
  key: WorkloadKey;
  uid: string;
  /**
   * 0 asks for whatever follows: a running rollout of this uid to this revision is taken over under its own number, else
   * the number after the newest run's is used. Above 0 the call is idempotent: a run to this revision with this number, or
   * a later one that runs, is left alone, unless it was terminated from outside; then it is started again at `resumeAt`
   * (decision 18). A run to another revision is superseded, whatever its number.
   */
  number: number;
  fromRevision: string;
  toRevision: string;
  rolledBack: boolean;
  spec: RolloutSpec;
  /** A rollout that lost its run: continue at this step, paused where it was (decision 18). */
  resumeAt?: ResumePoint;
}

/** The run that is there now. */
export interface StartedRollout {
  number: number;
  /** A run that was lost was started again. */
  restarted: boolean;
  /** The run with this number has its result already: nothing more is to be heard of it. */
  isOver: boolean;
  /** It was started just now, with the spec of the request; absent in answers of before. */
  isNew?: boolean;
}
