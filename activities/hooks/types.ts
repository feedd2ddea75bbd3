/** Payloads between the HookRun workflow and its activities. They hold only what core/hooks/recorded-status.ts lets through. */
import type { HookOccasion } from '../../core/hooks/occasion.ts';
import type { HookPhase } from '../../crds/hook-phase.ts';

export interface HookRunRequest {
  namespace: string;
  name: string;
  /** Distinguishes this run from a recreated one with the same name. */
  uid: string;
}

export interface MeasureRequest extends HookRunRequest {
  /** The last progress report. If absent, the activity returns only the final result. */
  shown?: ReportedHookProgress;
}

/** Identifies a progress report: a hash of the metric phases, and the time at which it becomes stale. */
export interface ReportedHookProgress {
  state: string;
  untilMs: number;
  /** The workflow then allows a longer time between heartbeats. See core/hooks/long-wait.ts. */
  isLongWait?: true;
}

/** `Gone` means that the run does not exist. `liveUid` is set if another run now has its name. */
export type HookRunOutcome = HookRunGone | HookRunProgress | FinishedHookRun;

export interface HookRunGone {
  phase: 'Gone';
  liveUid?: string;
  /** That of the other run. */
  occasion?: HookOccasion;
}

/** A progress report for an unfinished run. The workflow passes `shown` back in its next request. */
export interface HookRunProgress {
  phase: 'Running';
  metrics: MetricProgress[];
  /** As in `FinishedHookRun`. */
  measured?: string[];
  shown: ReportedHookProgress;
}

/** One metric as displayed in the workflow details. */
export interface MetricProgress {
  name: string;
  phase: HookPhase;
  /** Total number of measurements, including errors. */
  measured: number;
  /** The latest measurement. */
  last?: { phase: HookPhase; at?: string; message?: string };
}

export interface FinishedHookRun {
  phase: Exclude<HookPhase, 'Pending' | 'Running'>;
  message: string;
  name: string;
  /** Label `hookrun-type`. */
  type?: string;
  /** Set if the run belongs to a canary step. */
  stepIndex?: number;
  revision?: string;
  /** The controller owner of the run. */
  workload?: { kind: string; name: string };
  metrics?: MetricProgress[];
  /** From `describeMeasured`. */
  measured?: string[];
  finishedAtMs?: number;
  /** Such as "3 players", if the run has stopped waiting for them. */
  cutOff?: string;
  /** When the run's TTL expires, in ISO 8601. */
  deleteAt?: string;
}

export interface HookActivities {
  /**
   * Measures until the run finishes or has progress to report. Before a long wait, the attempt throws a benign failure
   * that sets the retry delay. Users see its message on the pending activity.
   */
  measureHookRun(request: MeasureRequest): Promise<HookRunOutcome>;
  /**
   * Deletes a finished run once its TTL has expired and nothing depends on it. Until then, each attempt throws a benign
   * failure with the reason. A run without a TTL is kept.
   */
  expireHookRun(request: HookRunRequest): Promise<HookRunGone | { phase: 'Kept' }>;
}
