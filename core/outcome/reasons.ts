/** Explains why the workload is not progressing. `GateWaiting` and `GateFailed` refer to lifecycle hooks. */
export interface Blocker {
  reason:
    | 'PodsNotReady'
    | 'GateWaiting'
    | 'GateFailed'
    | 'PostInplaceHookFailed'
    | 'HookTemplateMissing'
    | 'HookArgumentUnresolved'
    | 'InPlaceNotPossible'
    | 'PodCreateFailed'
    | 'MoveRefused'
    | 'WaitsForDeletion'
    | 'WaitsForIndex'
    | 'FailedScale'
    | 'HostPortUnavailable'
    | 'FleetFull'
    | 'ClaimPolicyMissing'
    | 'PodTerminating'
    | 'ClaimTerminating'
    | 'Suspended'
    | 'HotPatchFailed'
    | 'HotPatchRestarted'
    | 'ResizeFailed'
    | 'Prewarming'
    | 'PrewarmFailed'
    | 'ProgressDeadlineExceeded'
    | 'RevisionMissing';
  message: string;
  pod?: string;
  sinceMs?: number;
  /** The message has a time of its own, so `sinceMs` is not appended. */
  hasTime?: true;
  /** When the claim that the pod waits for was deleted. */
  deletedAtMs?: number;
  /** The blocker is informational and does not stop progress. */
  isNotice?: true;
}
