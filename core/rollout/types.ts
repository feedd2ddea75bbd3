/** Rollout types that appear in workflow payloads. Field names must not change. */

import type { TrafficField } from '../../crds/canary-step.ts';
import type { IntOrString } from '../../crds/kubernetes.ts';
import type { StepEvent } from '../../crds/step-events.ts';
import type { ReleaseGate } from '../../crds/workload-status.ts';

/** A canary step without its hook arguments, which may contain secrets. */
export interface Step {
  partition?: IntOrString;
  /** `canaryReplicas` without `traffic`: the pods to update. It has its own name, because these pods replace stable ones. */
  canaryPods?: IntOrString;
  /** The ordinals of a GameStatefulSet to update. */
  ordinals?: number[];
  /** These two take the place of `partition` in a Deployment with `traffic`. */
  weight?: number;
  canaryReplicas?: IntOrString;
  /** Without `durationSeconds` the pause lasts until `resume`. */
  pause?: { durationSeconds?: number };
  hook?: { templateName: string };
  /** What happens if the hook fails. Defaults to `pause`. */
  onFailure?: 'pause' | 'abort';
}

/** `canary.backgroundHook` without its arguments, which may contain secrets. */
export interface BackgroundHook {
  templateName: string;
  /** Identifies the fields that the HookRun is built from, to detect edits. */
  hash: string;
  fromStep?: number;
  onFailure?: 'pause' | 'abort';
}

/** The settings that stop a rollout without a user. */
export interface Safeguards {
  backgroundHook?: BackgroundHook;
  progressDeadlineAbort?: true;
  /** An automatic abort only pauses. `names` has the worlds that it would send back, once they are known. */
  keepsWorlds?: { names?: string };
  /** The rollout also updates ordinals that were held, and an abort returns them to revisions of their own. */
  hasReleasedOrdinals?: true;
  /** The name of the Release that admits and confirms the rollout. */
  release?: string;
}

export interface ReleaseView {
  name: string;
  gate: ReleaseGate;
  /** While `Waiting`: the pods of an aborted predecessor are still returning to the stable revision. */
  isReturning?: true;
  /** While `Waiting`: the rollout has begun, and the Release has taken its admission back. */
  isWithdrawn?: true;
  /** When the Release reported its own deletion. */
  deletedAtMs?: number;
}

/** `pending`: this attempt has no HookRun yet. `ended`: it succeeded, or the rollout continues without it. */
export interface BackgroundRunView {
  attempt: number;
  status: 'pending' | 'running' | 'failed' | 'ended';
  /** Set while it runs or has failed. */
  hookRun?: string;
}

/** Why a rollout to a revision other than the stable one runs no steps. 0.8.0 called a rollback `rollbackWindow`. */
export type SkipReason = 'rollback' | 'rollbackWindow' | 'skipStepsOnRestart';

export type RolloutPhase = 'Progressing' | 'Paused' | 'Aborted' | 'Completed' | 'RolledBack' | 'Superseded';

/** User commands. Each is available as a signal and as an update of the same name. */
export const ROLLOUT_COMMANDS = ['pause', 'resume', 'skip', 'retry', 'abort', 'promote'] as const;
export type RolloutCommand = (typeof ROLLOUT_COMMANDS)[number];

/**
 * Input of a user command. With `step`, the command is rejected at any other step. With `pod`, it applies only to the
 * lifecycle hooks of that pod.
 */
export interface CommandInput {
  by?: string;
  /** The Command that carried it. Any Temporal client can set this, so only that Command proves `by`. */
  commandUid?: string;
  reason?: string;
  step?: number;
  pod?: string;
  /** Rejects the command unless the rollout is to this revision. */
  revision?: string;
  /** For a Release: rejects the command at any other version. */
  version?: string;
  /** For a Release: rejects the command unless its current stage has this name. */
  stage?: string;
  /** For a Release: rejects the command unless this is the reason of its `Ready` condition. */
  waitingFor?: string;
  /** For `admit`: takes the admission back. */
  withdraw?: true;
  /** From a rollout to its workload. */
  isForwarded?: true;
}

/** `PausedByLostRun`: the workflow run was terminated during a step, and its replacement waits for `resume`. */
export type PauseReason =
  | 'PausedByCanaryPauseStep'
  | 'PausedByStepBasedHook'
  | 'PausedByUser'
  | 'PausedByLostRun'
  | 'PausedByRelease'
  | 'PausedForWorlds';

/** The last known position of a rollout whose workflow run was terminated. */
export interface ResumePoint {
  stepIndex: number;
  paused: boolean;
  aborted: boolean;
  pausedBy?: PauseReason;
  hasPauseCommand?: RolloutView['hasPauseCommand'];
  /** The failed HookRun, if that caused the pause. */
  hookRun?: string;
  hookAttempt?: number;
  backgroundHook?: BackgroundRunView;
  skipReason?: SkipReason;
  followsUnapproved?: true;
  release?: ReleaseView;
  stepEvents?: StepEvent[];
}

/** The part of a rollout that appears in the workload's status. Sent with every `allow` signal. */
export interface RolloutView {
  number: number;
  phase: RolloutPhase;
  stepIndex: number;
  stepCount: number;
  stepsHash: string;
  /** For printed commands. Absent for `default`. */
  temporalNamespace?: string;
  /** When this attempt started to update pods, if known. */
  movesSinceMs?: number;
  pause?: { reason: PauseReason; startedAtMs: number; endsAtMs?: number };
  /** A `pause` command applies too, although `pause` names a failure. */
  hasPauseCommand?: true;
  /** The HookRun of the current step. `hookAttempt` is absent for the first attempt. */
  hookRun?: string;
  hookAttempt?: number;
  backgroundHook?: BackgroundRunView;
  skipReason?: SkipReason;
  release?: ReleaseView;
  stepEvents?: StepEvent[];
  /** See approval.ts. */
  followsUnapproved?: true;
  /** The pause is for a crash of a canary pod. */
  hasCrashed?: true;
  /** The rollout is aborted when its progress deadline passes. */
  abortsAtDeadline?: true;
  /** The progress deadline is exceeded. The rollout continues. */
  blocked?: { reason: 'ProgressDeadlineExceeded'; message: string; sinceMs: number };
  /** Set if a failed hook or the progress deadline aborted the rollout. */
  abortedBecause?: string;
  /** Values of the resume annotation that were applied, or that predate this rollout. */
  consumedResume?: string[];
  /** What the rollout waits for, since when, and how to continue. */
  message: string;
  /** Only what it waits for. A stored view may lack it, so use `readViewText`. */
  summary?: string;
  /** What it waits for and since when, if that is more than `summary`. */
  cause?: string;
}

/** The parts of a view's `message`. */
export interface RolloutText {
  summary: string;
  cause?: string;
  /** How to continue. */
  hint?: string;
}

/** The last second in which a listed pod was created, and the names of the pods from that second. */
export interface PodCursor {
  atMs: number;
  names: string[];
  /** The images that the notes have named, with their digests. */
  images?: string[];
}

/** An entry of the step log, which is part of the workflow result. Times are ISO 8601. */
export interface StepLogEntry {
  step: number;
  what: string;
  startedAt: string;
  endedAt?: string;
  outcome?: 'done' | 'resumed' | 'elapsed' | 'skipped' | 'retried' | 'promoted' | 'aborted' | 'superseded' | 'failed';
  by?: string;
  /** The Command that verified `by`. */
  commandUid?: string;
  reason?: string;
}

export interface RolloutResult {
  outcome: 'Completed' | 'RolledBack' | 'Superseded' | 'Aborted';
  number: number;
  fromRevision: string;
  toRevision: string;
  startedAt: string;
  endedAt: string;
  steps: StepLogEntry[];
  /** Only in the summary on a ControllerRevision: the workflow run that has ended the rollout. */
  runId?: string;
}

/**
 * How far the rollout lets pods be updated. The rollout workflow sets it and the workload workflow enforces it. A
 * rollout without steps uses `partition: 'spec'`, which follows the partition in the current spec.
 */
export interface Allowance {
  revision: string;
  partition: IntOrString | 'spec';
  /** This many pods are updated, whatever `replicas` is. The partition is then 100%, so that an older worker updates none. */
  canaryPods?: number;
  /** These are updated in addition to the pods that the partition allows, and each must exist. */
  ordinals?: number[];
  /** Steps before the one with the partition have named these, so they come first among the pods that it allows. */
  earlierOrdinals?: number[];
  paused: boolean;
  /** Whether released ordinals get `revision`, or the ones that they had. Without it they stay as they are. */
  released?: 'update' | 'return';
  /** A timed pause is running, so the workload reports `CanaryLost`. */
  isTimed?: true;
  /** The canary's share of the requests, and its pods if they differ from that. The partition then keeps all old pods. */
  traffic?: Pick<Step, TrafficField> & { weight: number };
}
