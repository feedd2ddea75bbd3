/**
 * Payloads of the workload activities. They hold names, UIDs, counts and revisions, but never a template, pod or spec.
 * Workflow histories store them, so field names must not change.
 */

import type { Cause } from '../../core/cause.ts';
import type { Reason } from '../../core/reasons.ts';
import type { Counts } from '../../core/rollout/messages.ts';
import type { PodChange } from '../../core/rollout/pod-changes.ts';
import type { ResumePoint, RolloutView, Safeguards, SkipReason, Step } from '../../core/rollout/types.ts';
import type { EventNote } from '../../core/util/events.ts';
import type { WorkloadMemory } from '../../core/workload/memory.ts';
import type { StartFailures } from '../../core/workload/plan/failed-starts/types.ts';
import type { Blocker, IssuedPod, Move, PlannerState, UnresolvedWrite } from '../../core/workload/plan/types.ts';
import type { PassedRevision } from '../../core/workload/rollout-choice.ts';
import type { PauseWrite } from '../../core/workload/spec-pause.ts';
import type { WriteState } from '../../core/workload/state.ts';
import type { FirstSeenTimes } from '../../core/workload/status/blocked-since.ts';
import type { MovedPods } from '../../core/workload/wave-events.ts';
import type { GameWorkloadStatus } from '../../crds/game-workload.ts';
import type { IntOrString } from '../../crds/kubernetes.ts';
import type { Sequences } from '../../crds/workload-status.ts';

export interface WorkloadKey {
  kind: 'GameDeployment' | 'GameStatefulSet';
  namespace: string;
  name: string;
}

/** The minimum state that an activity must have observed before it plans (docs/write-protocol.md). */
export interface Fence {
  /** The highest resourceVersion written or observed, as a decimal string, by resource plural. */
  written: Record<string, string>;
  /** UIDs of pods that must be absent from the store or terminating. */
  gone: string[];
  /** etcd was restored to an earlier state, so the workflow must discard the versions it has stored. */
  isReset?: true;
}

/** The workflow state that the planner needs. Passed to `observe`, `report` and the move activities. */
export interface PlanContext extends PlannerState {
  /** Absent in the first observation of a workload, which recovers it from the status and the pods. */
  stableRevision?: string;
  passed?: PassedRevision;
  /** Absent in the first observation too, and where no workflow plans. */
  memory?: WorkloadMemory;
  /** A revision that failed dry-run validation. No pod is created at it or updated to it. */
  invalid?: { revision: string; message: string; sinceMs?: number };
}

export interface ObserveRequest {
  key: WorkloadKey;
  /** Absent in the first request, which accepts any UID. A mismatch returns immediately, with no moves. */
  uid?: string;
  context: PlanContext;
  fence: Fence;
  /** Forces a consistent read. Set for a run's first observation and after an unknown outcome. */
  quorum: boolean;
  /** The generation and annotation digest that the workflow has handled. A difference returns immediately. */
  handled: { generation: number; triggers: string };
  /**
   * The pod progress last sent to the rollout, and the earliest time to send more. Absent without a progress deadline.
   */
  progress?: { stages: number; fromMs: number };
  /** The reason of the blocker that the open rollout shows, or empty for none. Only `applyWaves` gets it. */
  rolloutBlocker?: string;
  /** The rollout was already notified of `reached`, so that does not end the wait again. */
  toldReached: boolean;
  /** The blocker reasons that the rollout was already notified of. */
  toldBlocked: string;
  /**
   * The key of the last reported status, and the earliest time of the next write. If absent, status changes do not end
   * the wait.
   */
  shown?: { key: string; againAtMs: number };
}

/** The parts of the spec that the rollout needs. Excludes hook arguments. */
export interface RolloutSpec {
  steps: Step[];
  stepsHash: string;
  pausedByUser: boolean;
  /** Annotation `holdfast.dev/write-paused`. Absent unless it is `"true"`. */
  writePaused?: boolean;
  /** Annotation `holdfast.dev/paused-at`. */
  pausedAt?: string;
  /** Annotation `holdfast.dev/resume`. */
  resumeToken?: string;
  progressDeadlineSeconds?: number;
  safeguards?: Safeguards;
  changeCause?: string;
  /** Whether any lifecycle hook in the spec has `retry: true`. */
  retryGates: boolean;
  /** The spec field names of the lifecycle hooks that have `retry: true`. */
  retried?: string[];
}

/** The scale requested in the spec. */
interface DesiredScale {
  replicas: number;
  /** Present if the spec sets a partition that keeps pods at the old revision. */
  partition?: IntOrString;
  /** With `partition`: `replicas` is 0. Histories from before 0.10.0 lack it, and so replay as they ran. */
  isEmpty?: boolean;
}

export interface WorkloadObservation {
  /** A consistent read found no such object. */
  gone: boolean;
  deleting: boolean;
  uid: string;
  generation: number;
  /** Digest of the control annotations, such as resume and suspend. Compared with `handled.triggers`. */
  triggers: string;
  /** Null if the spec's template is not recorded as the newest revision. `recordRevision` must then run first. */
  updateRevision: string | null;
  stableRevision: string;
  /** There are no pods, no recorded stable revision, or zero replicas. A first creation skips the rollout steps. */
  firstCreation: boolean;
  /** Neither the workflow nor the status has an earlier revision of this workload. */
  isNew?: true;
  /** Set if a rollout from `stableRevision` to `updateRevision` would skip its steps. */
  skipReason?: SkipReason;
  /** The step and pause state recovered from the status, for a workflow that lost its state. */
  recovered?: ResumePoint & { partial: boolean };
  /** Those in the status, for a workflow that has no state yet. */
  sequences?: Sequences;
  hookCommands?: GameWorkloadStatus['hookCommands'];
  spec: RolloutSpec;
  moves: Move[];
  counts: Counts;
  /** The number of pods in any state. Present only if `moves` has a create. */
  podCount?: number;
  /** The number of revisions that the next `report` deletes. Absent if there are none. */
  excessRevisions?: number;
  partition: number;
  /** The replicas and partition as written in the spec. */
  asked?: DesiredScale;
  reached: boolean;
  blockers: Blocker[];
  /** A key of the pods that wait for lifecycle hooks and of their HookRun phases. Absent if no pod waits. */
  hooks?: string;
  inTransition: boolean;
  /** All desired pods exist, or once existed at the same time. Absent if nothing is planned. */
  createdInFull?: true;
  /** Nothing is in progress, or nothing has changed for a minute. The workflow may sleep only if this is true. */
  isQuiet: boolean;
  /** When to observe again even if nothing changes, in epoch milliseconds. */
  lookAgainAtMs?: number;
  trouble?: Cause<Reason>;
  /** Names the servers whose players cannot be seen. */
  unseen?: string;
  startFailures?: StartFailures;
  /** The unresolved writes and issued names from the request that this observation did not resolve. */
  unresolved: UnresolvedWrite[];
  issued: IssuedPod[];
  /** Pods named in user commands for which neither a pod nor a HookRun remains. Absent if there are none. */
  idleWords?: string[];
  /** The request's fence, raised to the observed versions. No later observation, in any process, may be older. */
  fence: Fence;
  /** The observation time, from `Ports.nowMs` of the observing process. */
  asOfMs: number;
}

export interface ReportRequest {
  key: WorkloadKey;
  uid: string;
  context: PlanContext;
  fence: Fence;
  /** The newest generation that the workflow has acted on. If absent or 0, the object's generation is reported. */
  generation?: number;
  updateRevision: string;
  stableRevision: string;
  view: RolloutView | null;
  /** The target revision of the latest rollout, running or not. Absent if there was none. */
  rolledTo?: string;
  sequences?: Sequences;
  /** Pods are being moved, so the dispatcher holds back reconcile requests for pod events. */
  moving: boolean;
  /** Consumed values of `holdfast.dev/resume`. */
  consumedResume: string[];
  collisionCount?: number;
  /** Error message if `spec.updateStrategy.paused` could not be set or cleared. */
  pauseTrouble?: string;
  /** When the workload became blocked, by reason, in epoch milliseconds. */
  since?: FirstSeenTimes;
  events: EventNote[];
}

/** The status that was written can differ from the preceding observation, because pods may have changed since. */
export interface ReportResult {
  /** The key of the current status. */
  shown: string;
}

/** The fields of a status write that only the workflow knows. */
export type StatusContext = Omit<ReportRequest, 'key' | 'uid' | 'context' | 'fence' | 'moving' | 'events'>;

export interface ApplyWavesRequest extends ObserveRequest {
  status: StatusContext;
  /** The time between status writes that follow `shown.againAtMs`. The last entry repeats. */
  statusIntervalsMs: number[];
  /** Events that the workflow has not emitted yet. */
  events: EventNote[];
  noProgressCount: number;
  /** The workflow has not recorded the progress under this allowance yet. */
  needsProgressBaseline?: true;
}

/** The heartbeat details of `applyWaves`. The workflow continues from them if the activity times out. */
export interface WavesCheckpoint {
  state: WriteState;
  /** The audit trail: the pods that the activity has changed. */
  moved: MovedPods;
  /** The same for the notes of an open rollout. */
  pods?: PodChange[];
}

export interface ApplyWavesResult extends WavesCheckpoint {
  /** What the workflow must act on. Its moves have not been applied. Absent after an interruption or an error. */
  observation?: WorkloadObservation;
  /** How often the activity wrote the status, and the key and time of the last write. */
  reported?: { count: number; key: string; atMs: number };
  /** The message of the error that ended the activity. */
  error?: string;
}

export interface WritePausedRequest {
  key: WorkloadKey;
  uid: string;
  /** The observed generation. `paused` is only set or cleared if the spec still has this generation. */
  generation: number;
  write: PauseWrite;
}

export interface WritePausedResult {
  /** The current value of the `holdfast.dev/paused-at` annotation. */
  pausedAt?: string;
  written: Record<string, string>;
  /** Error message if the API server rejected the write. */
  refused?: string;
}

/** The keys are the activity names stored in workflow histories. */
export interface WorkloadActivities {
  observe(request: ObserveRequest): Promise<WorkloadObservation>;
  /** Observes without waiting, as a local activity (docs/adr/0018). Returns undefined if `observe` would wait. */
  lookNow(request: ObserveRequest): Promise<WorkloadObservation | undefined>;
  /** Observes, plans and applies waves until the workflow has something to do (docs/adr/0006). */
  applyWaves(request: ApplyWavesRequest): Promise<ApplyWavesResult>;
  /** Returns undefined if the workload is gone, or has a template that the workflow has not seen yet. */
  report(request: ReportRequest): Promise<ReportResult | undefined>;
  /** Sets or clears `spec.updateStrategy.paused`. No other activity writes a workload's spec. */
  writePaused(request: WritePausedRequest): Promise<WritePausedResult>;
}
