import type { StoredAllowance } from '../../core/deployment/rollout-record.ts';
import type { RolloutMemory } from '../../core/rollout/behind.ts';
import type { EvidenceRequest } from '../../core/rollout/evidence.ts';
import type { FirstAllowance } from '../../core/rollout/initial-state.ts';
import type { Evidence, Finished } from '../../core/rollout/messages.ts';
import type { PodChange } from '../../core/rollout/pod-changes.ts';
import type { RollbackRequest } from '../../core/rollout/rollback-request.ts';
import type { RolloutKind } from '../../core/rollout/target.ts';
import type { ResumePoint, RolloutResult, SkipReason } from '../../core/rollout/types.ts';
import type { RolloutSpec, WorkloadKey } from '../workload/types.ts';

/** The object that a rollout belongs to. */
export interface RolloutKey extends Omit<WorkloadKey, 'kind'> {
  kind: RolloutKind;
}

export interface StoreAllowanceRequest extends StoredAllowance {
  key: RolloutKey;
  uid: string;
  toRevision: string;
  memory: RolloutMemory;
}

export interface RolloutHookRequest {
  key: RolloutKey;
  uid: string;
  revision: string;
  stableRevision: string;
  memory: RolloutMemory;
  /**
   * The rollout number. Distinguishes this rollout's HookRun from one that an earlier rollout left with the same name.
   */
  number: number;
  /** No step has updated a pod yet. */
  isBeforeCanary?: boolean;
  /** Starts at 1 and increases with each retry of the hook. */
  attempt: number;
}

export interface StepHookRequest extends RolloutHookRequest {
  stepIndex: number;
  stepsHash: string;
}

export interface BackgroundHookRequest extends RolloutHookRequest {
  hookHash: string;
}

/** The HookRun's name, or the reason why it cannot be created and a message with the field path. */
export type StepHookResult = ({ hookRun: string } & Partial<Finished>) | { blocked: string; message: string };

export interface ReadEvidenceRequest extends Omit<EvidenceRequest, 'key'> {
  key: RolloutKey;
  uid: string;
  revision: string;
}

export interface CloseRolloutRequest {
  key: RolloutKey;
  uid: string;
  result: RolloutResult;
  runId?: string;
}

export interface RolloutActivities {
  startRollout(request: StartRolloutRequest): Promise<StartedRollout>;
  createStepHookRun(request: StepHookRequest): Promise<StepHookResult>;
  createBackgroundHookRun(request: BackgroundHookRequest): Promise<StepHookResult>;
  readHookResult(request: { namespace: string; hookRun: string }): Promise<Omit<Finished, 'hookRun'>>;
  readEvidence(request: ReadEvidenceRequest): Promise<Evidence>;
  /** Terminates a step's or background HookRun that is no longer wanted. */
  cancelStepHookRun(request: { namespace: string; hookRun: string }): Promise<void>;
  /** Writes the allowance to a Deployment's status, in place of the `allow` signal. */
  storeAllowance(request: StoreAllowanceRequest): Promise<void>;
  /** Writes the summary to the ControllerRevision, so that it outlives Temporal's retention. */
  closeRollout(request: CloseRolloutRequest): Promise<void>;
}

export interface StartRolloutRequest {
  key: RolloutKey;
  uid: string;
  /**
   * With 0, a running rollout for this UID and revision is taken over and keeps its number. If there is none, the next
   * number is used.
   *
   * Above 0, the call is idempotent. A run to this revision is kept if it has this number, or if it has a later number
   * and is running. A run with this number that was terminated is restarted at `resumeAt`.
   *
   * A run to another revision is always superseded.
   */
  number: number;
  /** The lowest number for a new run. Temporal forgets earlier numbers after its retention period. */
  firstNumber?: number;
  fromRevision: string;
  toRevision: string;
  rolledBack: boolean;
  spec: Pick<
    RolloutSpec,
    'steps' | 'stepsHash' | 'pausedByUser' | 'resumeToken' | 'progressDeadlineSeconds' | 'safeguards' | 'changeCause'
  >;
  skipReason?: SkipReason;
  /** Added by `startRollout`. */
  rollbackRequest?: RollbackRequest;
  followsAbort?: true;
  followsUnapproved?: true;
  hasPodsToReturn?: true;
  /** For the run that this one supersedes: what was done to pods since it was last told. */
  pods?: PodChange[];
  /** The step and pause state from which to continue a terminated workflow run. */
  resumeAt?: ResumePoint;
  /** The rollout has had a run, even if there is no `resumeAt`. */
  isRepair?: true;
  /** The caller has just read its state from the status, so a running rollout may be behind it. */
  isRecovery?: true;
  /** The caller takes the first allowance of a new run from the result, if possible, and not from a signal. */
  takesFirstAllowance?: true;
}

/** The current rollout run. */
export interface StartedRollout {
  number: number;
  /** A terminated or deleted run was restarted. */
  restarted: boolean;
  /** The run has already completed and will send no more signals. */
  isOver: boolean;
  /** This call started the run, so the run has the spec from the request. */
  isNew?: boolean;
  /** See `takesFirstAllowance`. */
  first?: FirstAllowance;
}
