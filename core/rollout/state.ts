/** The state of a rollout. It is plain JSON and is passed whole to continue-as-new, so field names must not change. */

import type { IntOrString } from '../../crds/kubernetes.ts';
import type { StepEvent } from '../../crds/step-events.ts';
import type { SentCommand } from '../audit/sender.ts';
import type { Crash } from '../pods/crash.ts';
import type { Finished } from './messages.ts';
import type { PodChange } from './pod-changes.ts';
import type { RollbackRequest } from './rollback-request.ts';
import type {
  Allowance,
  BackgroundRunView,
  CommandInput,
  PauseReason,
  PodCursor,
  ReleaseView,
  ResumePoint,
  RolloutResult,
  RolloutView,
  Safeguards,
  SkipReason,
  Step,
  StepLogEntry,
} from './types.ts';

/** The rollout workflow version, stored in each run as `rulesVersion`. */
export const ROLLOUT_VERSION = 12;

/** The parts of a step, in execution order. `hasCheck` says which steps have `check`. After the last step there is only `partition`. */
export type StepPart = 'partition' | 'hook' | 'pause' | 'check';

/** The current step's hook. `wanted`: its HookRun has yet to be created. `creating`: the activity is running. */
export interface StepHook {
  attempt: number;
  status: 'wanted' | 'creating' | 'running' | 'successful' | 'failed';
  hookRun?: string;
  /** Why it failed. */
  message?: string;
}

/** The current attempt of the background hook. */
export interface BackgroundRun extends BackgroundRunView {
  /** The activity that is running for this attempt. */
  call?: 'create' | 'check';
  /** The step at which the HookRun was last read. */
  checkedStep?: number;
  failure?: { message: string; atMs: number };
}

/** A pause caused by a step. Without `endsAtMs` it lasts until `resume`. */
interface StepPause {
  reason: Extract<PauseReason, 'PausedByCanaryPauseStep' | 'PausedByStepBasedHook'>;
  startedAtMs: number;
  endsAtMs?: number;
}

/** A pause outside the steps, normally from the `pause` command. It takes precedence over the current step. */
interface Hold {
  startedAtMs: number;
  /** Set if the cause is a lost workflow run instead of a command. */
  isLoss?: true;
  by?: string;
  reason?: string;
}

/** Time spent waiting for pods. `limitMs` is absent if there is no progress deadline. */
interface ProgressClock {
  limitMs?: number;
  spentMs: number;
  runningSinceMs?: number;
  exceededAtMs?: number;
}

export type PendingNote =
  | { text: string }
  | { pods: PodChange }
  /** `what` replaces the verb. */
  | { command: SentCommand; what?: string }
  /** The workflow first lists the pods of this revision. */
  | { newPods: Pick<PodChange, 'step'> & { revision: string } };

export interface RolloutStart {
  /** When the workload's own `startRollout` computed the first allowance. Absent if the workload waits for the signal. */
  handedOverAtMs?: number;
  rulesVersion: number;
  /** Workflow id of the workload. */
  workload: string;
  number: number;
  fromRevision: string;
  toRevision: string;
  /** A return to the stable revision. It skips the steps but respects `maxUnavailable`. */
  rolledBack: boolean;
  steps: Step[];
  stepsHash: string;
  pausedByUser: boolean;
  resumeToken?: string;
  progressDeadlineSeconds?: number;
  safeguards?: Safeguards;
  changeCause?: string;
  skipReason?: SkipReason;
  rollbackRequest?: RollbackRequest;
  /** See approval.ts. */
  followsUnapproved?: true;
  /** A member's rollout supersedes an aborted one, whose pods must not stay while it waits for admission. */
  followsAbort?: true;
  /** A member returns to its stable revision, and has pods of another one. */
  hasPodsToReturn?: true;
  /** Defaults to `default`. */
  temporalNamespace?: string;
  /** Set if this run replaces a terminated one. */
  resumeAt?: ResumePoint;
}

export interface RolloutState {
  rulesVersion: number;
  workload: string;
  /** For printed commands. Absent for `default`. */
  temporalNamespace?: string;
  number: number;
  fromRevision: string;
  toRevision: string;
  rolledBack: boolean;
  startedAtMs: number;
  /** When this attempt started to update pods. Unknown if this run replaces a terminated one. */
  movesSinceMs?: number;
  steps: Step[];
  stepsHash: string;
  safeguards?: Safeguards;
  changeCause?: string;
  skipReason?: SkipReason;
  /** See approval.ts. */
  followsUnapproved?: true;
  /** Equals the number of steps once all are done. */
  stepIndex: number;
  part: StepPart;
  /** When the current part was entered. */
  partSinceMs: number;

  allowance: Allowance;
  view: RolloutView;
  /** Sequence number of the latest `allow` signal. */
  sequence: number;
  /** The first sequence number that carried the current allowance. Later ones changed only the view. */
  allowanceSequence: number;
  sentSequence: number;
  /** The numbers that were sent last. See behind.ts. */
  sequences?: number[];
  /** Set once the workload has reached the current allowance. */
  reached?: { partition: IntOrString; atMs?: number };
  /** The canary stopped serving during the current step's hook or pause, so the step has to start again. */
  isInterrupted?: true;
  blocked?: { reason: string; message: string; sinceMs: number; runsClock?: true };
  /** Set while signals to the workload workflow fail. */
  delivery?: { failures: number; retryAtMs: number };

  /** Set for a member of a Release. The gate `Updated` follows from the rest of the state. */
  release?: { name: string; gate: 'Waiting' | 'Admitted' | 'Passed'; sinceMs: number } & Omit<ReleaseView, 'gate'>;
  /** Set by a pause step or a failed step hook. */
  pause?: StepPause;
  /** Set by the `pause` command or a lost run. */
  hold?: Hold;
  /** When `spec.updateStrategy.paused` became true. It stops pod updates in the planner, but not step timers. */
  userPausedSinceMs?: number;
  /** Time of the last `resume`, to detect concurrent ones. */
  resumedAtMs?: number;
  consumedTokens: string[];

  hook?: StepHook;
  /** Absent until the rollout has had a background hook. */
  background?: BackgroundRun;
  /** The last read of the evidence, if it did not let the rollout go on. */
  evidence?: { key: string; readAtMs: number; missing?: string };
  isReadingEvidence?: true;
  /** The steps were edited, and the canary keeps this size until a check lets the current step begin. */
  beforeEdit?: Pick<Allowance, 'partition' | 'canaryPods' | 'earlierOrdinals' | 'traffic'>;
  /** A canary pod crashed at `endedAtMs`, and the rollout has waited for the user since `atMs`. */
  crash?: Crash & { atMs: number };
  /** Crashes up to this time have been followed by `retry`. */
  retriedCrashAtMs?: number;
  /** Set by `skip`. */
  ignoresCrashes?: true;
  /** Attempts per step index over the whole rollout. */
  hookAttempts: Record<string, number>;
  /** HookRuns to terminate. */
  unwantedHookRuns: string[];
  /** A HookRun result that arrived before the HookRun's name was known. */
  earlyVerdict?: Finished;
  /** Running activities. The workflow waits for them before it closes or continues as new. */
  callsInFlight: number;
  /** Commands about lifecycle hooks that have yet to be forwarded to the workload. */
  forwards: { verb: 'retry' | 'skip'; message: CommandInput }[];

  clock: ProgressClock;
  /** `because` is set if a failed hook or the progress deadline aborted the rollout. */
  aborted?: { atMs: number; because?: string };
  /** `reason` is set if something other than its last pod has ended it. */
  closed?: { outcome: RolloutResult['outcome']; atMs: number; reason?: string };
  log: StepLogEntry[];
  stepEvents?: StepEvent[];
  /** Ignored messages for the Temporal UI, newest last. */
  notices: { atMs: number; text: string }[];
  /** Have yet to be written to the history. */
  notes?: PendingNote[];
  /** How far the pods and their images have been noted. */
  podCursor?: PodCursor;
  /** Signals and updates received by this run. Triggers continue-as-new. */
  messages: number;
}

export const copyState = (state: RolloutState): RolloutState => JSON.parse(JSON.stringify(state)) as RolloutState;

/** Undefined once all steps are done. */
export const currentStep = (state: RolloutState): Step | undefined => state.steps[state.stepIndex];

/** After an edit that removed the remaining steps, a check is still to come. */
export const isPastSteps = (state: RolloutState): boolean => !(currentStep(state) ?? state.beforeEdit);

export const skipsSteps = (state: Pick<RolloutState, 'rolledBack' | 'skipReason'>): boolean =>
  state.rolledBack || state.skipReason !== undefined;

/** The rollout started as a return without steps: to the stable revision, or to one before it. An abort does not change that. */
export const isRollback = (state: Partial<Pick<RolloutState, 'rolledBack' | 'skipReason'>>): boolean =>
  state.rolledBack === true || state.skipReason === 'rollback' || state.skipReason === 'rollbackWindow';

/** A failed background hook or a crash. Unlike the failed hook of a step, these can come at any step. */
export const failureOutsideStep = (state: RolloutState): { message: string; atMs: number } | undefined =>
  state.background?.failure ?? state.crash;

export const isPausedOutsideStep = (state: RolloutState): boolean =>
  state.hold !== undefined || failureOutsideStep(state) !== undefined;

/** The steps have ended as for any abort, but the pods stay until a person decides. See core/workload/plan/worlds.ts. */
export const isAbortWithheld = ({ aborted, safeguards }: RolloutState): boolean =>
  aborted?.because !== undefined && safeguards?.keepsWorlds !== undefined;

/** Excludes `spec.updateStrategy.paused`, which the planner reads directly. */
export const isPaused = (state: RolloutState): boolean => isPausedOutsideStep(state) || state.pause !== undefined;

export const isAwaitingAdmission = (state: RolloutState): boolean =>
  state.release?.gate === 'Waiting' && state.aborted === undefined;

/** A member's return to its stable revision. It has nothing that an abort could undo, and so needs no confirmation. */
export const isMemberReturn = ({ release, rolledBack, fromRevision, toRevision }: RolloutState): boolean =>
  release !== undefined && rolledBack && fromRevision === toRevision;

export const hasReleasedOrdinals = ({ safeguards }: Pick<RolloutState, 'safeguards'>): boolean =>
  safeguards?.hasReleasedOrdinals === true;

/** Where an abort takes the pods. */
export function describeWayBack(state: RolloutState): string {
  const { fromRevision, toRevision } = state;
  if (!hasReleasedOrdinals(state)) return fromRevision;
  return `${fromRevision === toRevision ? '' : `${fromRevision}, or `}the revisions at which they were held`;
}

/** True if the rollout must not advance through its steps. */
export const isHalted = (state: RolloutState): boolean =>
  isPausedOutsideStep(state) || isAwaitingAdmission(state) || state.aborted !== undefined || state.closed !== undefined;

/** ISO 8601 without fractional seconds. */
export const isoSeconds = (ms: number): string => `${new Date(ms).toISOString().slice(0, 19)}Z`;

/** A superseded rollout sends nothing, because the workload follows its successor. */
export const sendsAllowances = ({ closed }: RolloutState): boolean =>
  closed === undefined || (closed.outcome === 'Completed' && closed.reason === undefined);
