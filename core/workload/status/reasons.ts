/** All reasons for Ready=False. The set is bounded, so they are safe to use as metric label values. */
import type { PauseReason } from '../../../crds/workload-status.ts';
import type { Blocker } from '../../outcome/reasons.ts';
import { NAME_TOO_LONG } from './long-name.ts';
import { REVISION_REFUSED } from './stalled.ts';
import { WORKFLOW_TASK_FAILED } from './stuck-workflow.ts';

/** A Record, so that the compiler reports any reason of the union that is missing here. */
export const BLOCKER_REASONS: Record<Exclude<Blocker['reason'], 'HotPatchRestarted'>, true> = {
  PodsNotReady: true,
  GateWaiting: true,
  GateFailed: true,
  HookTemplateMissing: true,
  HookArgumentUnresolved: true,
  InPlaceNotPossible: true,
  PodCreateFailed: true,
  MoveRefused: true,
  WaitsForDeletion: true,
  WaitsForIndex: true,
  FailedScale: true,
  HostPortUnavailable: true,
  FleetFull: true,
  ClaimPolicyMissing: true,
  PodTerminating: true,
  ClaimTerminating: true,
  Suspended: true,
  HotPatchFailed: true,
  ResizeFailed: true,
  Prewarming: true,
  PrewarmFailed: true,
  ProgressDeadlineExceeded: true,
  RevisionMissing: true,
  PostInplaceHookFailed: true,
};

const PAUSE_REASONS: Record<PauseReason, true> = {
  PausedByUser: true,
  PausedByCanaryPauseStep: true,
  PausedByStepBasedHook: true,
  PausedByPrewarm: true,
  PausedByLostRun: true,
  PausedByRelease: true,
};

const ROLLOUT_REASONS = ['InvalidTemplate', 'RolloutAborted', 'RolloutInProgress', 'PartitionReached'];

export const READY_REASONS: ReadonlySet<string> = new Set([
  ...[
    ...Object.keys(BLOCKER_REASONS),
    ...Object.keys(PAUSE_REASONS),
    ...ROLLOUT_REASONS,
    WORKFLOW_TASK_FAILED,
    REVISION_REFUSED,
    NAME_TOO_LONG,
  ],
]);
