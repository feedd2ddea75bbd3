/**
 * Describes each reason why a game workload or a Deployment is not ready. The conditions, the verdict, events, Notifiers,
 * metrics and clients all follow these tables. docs/reference/conditions.md explains the reasons to users.
 */
import type { Condition } from '../crds/kubernetes.ts';

export interface ReasonFacts {
  /** Someone has asked for a wait that needs a `decision`. `repair` is a failure. Notifiers report both. */
  needs: 'nobody' | 'decision' | 'repair';
  /** Holdfast keeps trying, so as a blocker it does not set `Stalled`, and a repeated event is the same failure. */
  isRetried?: true;
  /** A blocker that ordinary work causes, so it ends no wave. It needs a repair only once it is overdue. */
  isRoutine?: true;
  /** A blocker that sets `Degraded`. */
  degrades?: true;
  /** A blocker that stops the clock of the progress deadline. Changing this for a released reason breaks replay. */
  stopsClock?: true;
  /** A lifecycle hook has failed. That can also happen outside a rollout. */
  isPodHookFailure?: true;
  /** The spec or an annotation causes it, so no command can end it. */
  isFromSpec?: true;
  /** It repeats the state of the rollout workflow, which is paused or aborted. */
  isHalt?: true;
  /** It keeps a Deployment's rollout from starting, so it counts although no record names the ReplicaSet. */
  preventsStart?: true;
  /** The code that finds it records its event. */
  hasOwnEvent?: true;
  /** The commands to suggest. A Notifier names `resume` or `retry`. */
  verbs?: readonly ('resume' | 'retry' | 'skip' | 'abort')[];
  /** For lists of objects. Defaults to the reason, in words. */
  label?: string;
}

const WAIT = { needs: 'nobody' } as const;
const FAILURE = { needs: 'repair' } as const;
const DEGRADED = { ...FAILURE, degrades: true } as const;
const RETRIED = { ...FAILURE, isRetried: true } as const;
const PAUSE = { needs: 'decision', label: 'Paused' } as const;
const RESUMABLE = { ...PAUSE, isHalt: true, verbs: ['resume'] } as const;
const STEP_HOOK = { ...FAILURE, isHalt: true, verbs: ['retry', 'skip', 'abort'], label: 'Check failed' } as const;
const POD_HOOK = {
  ...DEGRADED,
  stopsClock: true,
  isPodHookFailure: true,
  verbs: ['retry', 'skip'],
  label: 'Hook failed',
} as const;

/** What the planner of a game workload finds. `GateWaiting` and `GateFailed` refer to lifecycle hooks. */
export const BLOCKER_REASONS = {
  PodsNotReady: { ...RETRIED, isRoutine: true },
  PodTerminating: { ...RETRIED, isRoutine: true },
  StillInService: { ...RETRIED, isRoutine: true },
  ClaimTerminating: { ...RETRIED, isRoutine: true },
  WaitsForIndex: { ...RETRIED, isRoutine: true },
  WaitsForVolume: { ...RETRIED, isRoutine: true },
  WaitsForBackup: { ...WAIT, isRoutine: true, stopsClock: true },
  BackupFailed: { ...RETRIED, stopsClock: true },
  WorldLocked: { ...FAILURE, stopsClock: true },
  WaitsForDeletion: { needs: 'decision', isRoutine: true, stopsClock: true },
  Suspended: { needs: 'decision', stopsClock: true, isFromSpec: true },
  GateWaiting: { ...WAIT, isRoutine: true, stopsClock: true },
  GateFailed: POD_HOOK,
  PostInplaceHookFailed: POD_HOOK,
  /** `skip` ends these two as it ends the failure of a hook. */
  KilledAfterGracePeriod: { ...POD_HOOK, verbs: ['skip'], label: 'Save killed' },
  SaveFailed: { ...POD_HOOK, verbs: ['skip'] },
  HookTemplateMissing: { ...DEGRADED, stopsClock: true },
  HookArgumentUnresolved: { ...DEGRADED, stopsClock: true },
  /** Only with `fallback: Fail`. Otherwise the pods are recreated, and the blocker is a notice. */
  InPlaceNotPossible: DEGRADED,
  HotPatchFailed: { ...DEGRADED, stopsClock: true },
  /** Reported only as an event. */
  HotPatchRestarted: WAIT,
  ResizeFailed: { ...DEGRADED, stopsClock: true },
  PodCreateFailed: { ...RETRIED, label: 'Pods refused' },
  MoveRefused: { ...RETRIED, hasOwnEvent: true, label: 'Update refused' },
  FailedScale: DEGRADED,
  HostPortUnavailable: WAIT,
  /** Only a notice, because other nodes take the pods. Not `isRoutine`: recorded histories would replay differently. */
  NodeFailing: { ...WAIT, degrades: true },
  FleetFull: { ...WAIT, isRoutine: true, stopsClock: true },
  /** The rollout answers it by starting the step again. */
  CanaryLost: WAIT,
  ScaledToZero: { ...WAIT, stopsClock: true, isFromSpec: true },
  CanaryMissing: { ...FAILURE, isFromSpec: true, label: 'No canary' },
  ClaimPolicyMissing: DEGRADED,
  NoSeats: { ...RETRIED, degrades: true },
  Prewarming: { ...WAIT, stopsClock: true },
  PrewarmFailed: { ...DEGRADED, stopsClock: true, verbs: ['retry'] },
  ProgressDeadlineExceeded: { ...FAILURE, label: 'Past deadline' },
  RevisionMissing: FAILURE,
} as const satisfies Record<string, ReasonFacts>;

/** All reasons of a game workload's `Ready=False`. The set is bounded, so they are safe as metric labels. */
export const READY_REASONS = {
  ...BLOCKER_REASONS,
  RolloutInProgress: WAIT,
  ConfigChanging: WAIT,
  Deleting: WAIT,
  PartitionReached: { needs: 'decision', isFromSpec: true },
  ScaleInHeld: { needs: 'decision', isFromSpec: true, label: 'Scale-in held' },
  PausedByUser: RESUMABLE,
  PausedByCanaryPauseStep: RESUMABLE,
  PausedByLostRun: RESUMABLE,
  PausedByStepBasedHook: STEP_HOOK,
  PausedForWorlds: { ...STEP_HOOK, verbs: ['retry', 'abort'], label: 'Failed, not aborted' },
  /** The verdict is `PrewarmFailed`. */
  PausedByPrewarm: WAIT,
  PausedByRelease: { ...WAIT, verbs: ['skip'] },
  RolloutAborted: { ...FAILURE, isHalt: true, label: 'Aborted' },
  InvalidTemplate: { ...FAILURE, isFromSpec: true },
  NameTooLong: { ...RETRIED, hasOwnEvent: true },
  ReconcileFailed: { ...RETRIED, hasOwnEvent: true },
  RevisionRefused: { ...RETRIED, hasOwnEvent: true },
  WorkflowTaskFailed: { ...RETRIED, hasOwnEvent: true },
} as const satisfies Record<string, ReasonFacts>;

export const REASONS = {
  ...READY_REASONS,
  // Only in the verdict.
  PodsFailing: RETRIED,
  ServerSilent: RETRIED,
  PodsNotReopened: { ...FAILURE, label: 'Not reopened' },
  PodsUnschedulable: { ...RETRIED, label: 'Unschedulable' },
  /** `skip` is not suggested, because the Release may have been aborted before it was deleted. */
  ReleaseDeleted: { ...FAILURE, hasOwnEvent: true },
  // Only on a Deployment.
  DeploymentPaused: PAUSE,
  HookFailed: STEP_HOOK,
  InvalidCanaryAnnotation: { ...FAILURE, preventsStart: true },
  InvalidRevision: { ...FAILURE, preventsStart: true },
  AdmissionPolicyMissing: { ...FAILURE, preventsStart: true },
  PausedForm: { ...FAILURE, preventsStart: true },
  PolicyBypassed: { ...FAILURE, preventsStart: true },
  ReplicaSetCreateError: RETRIED,
  WriteRejected: RETRIED,
  UnsupportedSelector: FAILURE,
  ServiceMissing: FAILURE,
  SelectorConflict: FAILURE,
  RouteMissing: FAILURE,
  InvalidRoute: FAILURE,
  RouteNotAccepted: FAILURE,
  StableUnavailable: RETRIED,
  // The verdicts of a Release that are more than a plain failure. core/release/reasons.ts has its other reasons.
  PausedByStage: PAUSE,
  PausedByMember: PAUSE,
  MembersStuck: RETRIED,
  ReleaseAborted: { ...FAILURE, label: 'Aborted' },
} as const satisfies Record<string, ReasonFacts>;

export type ReadyReason = keyof typeof READY_REASONS;
export type Reason = keyof typeof REASONS;

/** Empty for any other text, such as the reason of a VM or of a later version. */
export const factsOf = (reason = ''): Partial<ReasonFacts> =>
  Object.hasOwn(REASONS, reason) ? REASONS[reason as Reason] : {};

/** No `resume` ends such a pause. */
export const isPausedByFailure = (reason: string | undefined): boolean =>
  reason === 'PausedByStepBasedHook' || reason === 'PausedForWorlds';

/** A game workload keeps the abort in `Progressing` even if it stalls for another reason. A Deployment has it in `Stalled`. */
export const isAborted = ({ conditions = [] }: { conditions?: readonly Condition[] } = {}): boolean =>
  conditions.some(({ type, reason }) => reason === 'RolloutAborted' && (type === 'Progressing' || type === 'Stalled'));
