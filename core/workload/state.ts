/**
 * The state of a workload workflow, as plain JSON. workflows/workload/carried-state.ts defines how it is passed to
 * continue-as-new. Nested field names are stored unchanged.
 */
import type { IntOrString } from '../../crds/kubernetes.ts';
import type { Sequences } from '../../crds/workload-status.ts';
import type { PodChange } from '../rollout/pod-changes.ts';
import type { Allowance, ResumePoint, RolloutView } from '../rollout/types.ts';
import type { EventNote } from '../util/events.ts';
import type { StartFailures } from './plan/failed-starts/types.ts';
import type { CreateBackOff, HookCommandState, IssuedPod, UnresolvedWrite } from './plan/types.ts';
import type { FirstSeenTimes } from './status/blocked-since.ts';

/** The workload's record of its current or last rollout. */
export interface RolloutLink {
  number: number;
  fromRevision: string;
  toRevision: string;
  rolledBack: boolean;
  hasReleased?: true;
  /** False once the rollout has completed. */
  isOpen: boolean;
  /** Highest sequence of its `allow` messages. */
  sequence: number;
  allowance: Allowance | null;
  view: RolloutView | null;
  /** Where the status had the rollout, for a run that is lost before it has sent a view. */
  recovered?: ResumePoint;
  /** See core/rollout/approval.ts. */
  followsUnapproved?: true;
  /** What was done to pods since the rollout was last told. */
  pods?: PodChange[];
}

/** The highest progress under the allowance identified by `of`. */
export interface PeakProgress {
  of: string;
  /** Each pod scores one point when it is updated, one when it is ready and one when it is available. */
  stages: number;
  /** No further `progressed` signal is sent before this time. */
  saidUntilMs: number;
}

/**
 * The pause that Holdfast last wrote to the spec. `leaving`: Holdfast is reverting the field, which is not a resume.
 * `lifted`: the user set it to false. `over`: the user now controls the field, and this pause is not written again.
 */
export interface OwnPause {
  mark: string;
  standing: 'written' | 'leaving' | 'lifted' | 'over';
}

export interface WorkloadState {
  uid: string;
  stableRevision: string;
  updateRevision: string;
  /** The revision that failed dry-run validation, and when it first failed. */
  invalid?: { revision: string; message: string; sinceMs?: number };
  /** The last dry-run validation. A resync sets `isOutdated`. */
  dryRun: { revision: string; generation: number; isOutdated?: true };
  rollout: RolloutLink | null;
  unresolved: UnresolvedWrite[];
  issued: IssuedPod[];
  backOff: CreateBackOff;
  startFailures?: StartFailures;
  /** Consecutive waves in which no write succeeded. */
  noProgressCount: number;
  hookCommands: HookCommandState;
  /** No pod has been ready yet, so a new template becomes stable without a rollout. */
  hasNeverServed?: true;
  /** A rejected revision that became stable because there was no other. */
  rejectedStable?: string;
  /**
   * All replicas have existed at the same time. Kept here because that status write may have been skipped
   * (docs/adr/0018).
   */
  createdInFull?: true;
  fence: { written: Record<string, string>; gone: string[] };
  /** The next observation must read from the API server instead of the cache. */
  needsConsistentRead: boolean;
  handled: { generation: number; triggers: string };
  /** What was last sent to the rollout and written to the status, to avoid duplicates. */
  sent: {
    reached: string;
    partition: IntOrString;
    blockers: string;
    blocked: string;
    runsClock?: true;
    spec: string;
    report: string;
    shown: string;
    /** When each blocker reason was first observed, for blockers without their own timestamp. */
    since?: FirstSeenTimes;
    /** The allowance and partition of the last `reached` signal. */
    answered?: string;
    /** That partition as written in the spec. Absent if a step's partition applied. */
    written?: IntOrString;
    /** The revision and spec partition that last kept pods at an old revision. */
    kept?: string;
    /** Absent if there is no progress deadline. */
    progress?: PeakProgress;
    /** The mark of the last pause that was signaled as lifted. */
    lifted?: string;
    /** The revision of the last HotPatchRestarted event. */
    restartWarning?: string;
  };
  /** The numbers of recent decisions, and those for the status. See memory.ts. */
  sequences?: { known: number[]; latest: Sequences };
  /** Revision name collisions. */
  collisionCount?: number;
  /** Excludes a `paused: true` that Holdfast wrote. */
  pausedByUser: boolean;
  /** Only used with `holdfast.dev/write-paused`. */
  ownPause?: OwnPause;
  /** The last failed write of `spec.updateStrategy.paused`. */
  pauseWriteError?: { write: string; message: string; tries: number; retryAtMs: number };
  /** The hooks whose `retry` field was true at the last observation. */
  retried?: string[];
  /** Events to emit with the next status write. */
  events: EventNote[];
  /** See `PendingWork`, which owns these two. */
  readonly needsReconcile: boolean;
  readonly isResync: boolean;
  /** Signals received by this run. Triggers continue-as-new. */
  signals: number;
  /**
   * Recent commands and ignored signals, for the Temporal UI. Rewording one needs an entry in
   * workflows/workload/carried-state.ts.
   */
  notices: string[];
}

/** The part of the state that observations and waves update. It is all that an activity needs to apply waves. */
export type WriteState = Pick<
  WorkloadState,
  | 'unresolved'
  | 'issued'
  | 'backOff'
  | 'startFailures'
  | 'noProgressCount'
  | 'hasNeverServed'
  | 'createdInFull'
  | 'fence'
  | 'needsConsistentRead'
  | 'events'
>;

/** A completed rollout's last allowance applies until another revision becomes stable without a rollout. */
export const allowanceInForce = ({
  rollout,
  stableRevision,
}: Pick<WorkloadState, 'rollout' | 'stableRevision'>): Allowance | null =>
  rollout === null || (!rollout.isOpen && rollout.toRevision !== stableRevision) ? null : rollout.allowance;

export const newWorkloadState = (): WorkloadState => ({
  uid: '',
  stableRevision: '',
  updateRevision: '',
  dryRun: { revision: '', generation: 0 },
  rollout: null,
  unresolved: [],
  issued: [],
  backOff: { count: 0, untilMs: 0 },
  noProgressCount: 0,
  hookCommands: {},
  fence: { written: {}, gone: [] },
  needsConsistentRead: true,
  handled: { generation: 0, triggers: '' },
  sent: { reached: '', partition: 0, blockers: '', blocked: '', spec: '', report: '', shown: '' },
  pausedByUser: false,
  events: [],
  needsReconcile: false,
  isResync: false,
  signals: 0,
  notices: [],
});

const MAX_NOTICES = 5;

export function addWorkloadNotice(state: WorkloadState, text: string): void {
  state.notices = [...state.notices, text].slice(-MAX_NOTICES);
}

export const isAbortAutomatic = ({ rollout }: Pick<WorkloadState, 'rollout'>): boolean =>
  rollout?.isOpen === true && rollout.view?.abortedBecause !== undefined;

export const hasStepsAhead = ({ rollout }: Pick<WorkloadState, 'rollout'>): boolean =>
  rollout?.isOpen === true && rollout.view !== null && rollout.view.stepIndex < rollout.view.stepCount;
