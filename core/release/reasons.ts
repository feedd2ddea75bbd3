/** The reasons of a Release's `Ready` condition, by phase. The set is bounded, so they are safe as metric labels. */
import type { ReleasePhase } from '../../crds/release/status.ts';

export const PHASE_BY_REASON = {
  UpdatingMembers: 'Progressing',
  /** Every member that is updating has nothing to do until players leave. */
  WaitingForPlayers: 'Progressing',
  /** The stage has `waitForMatches`. */
  WaitingForMatches: 'Progressing',
  RunningHook: 'Progressing',
  ConfirmingMembers: 'Progressing',
  Connecting: 'Progressing',
  /** `pause` froze the release. */
  PausedByUser: 'Paused',
  /** It waits for `resume`, unless the stage has `pauseEndTime`. */
  PausedByStage: 'Paused',
  /** Every member that is updating waits for a user at a step of its own. */
  PausedByMember: 'Paused',
  WaitingForWindow: 'Paused',
  InvalidSpec: 'Blocked',
  TooManyMembers: 'Blocked',
  EmptyStage: 'Blocked',
  /** No available pod of the stage runs the version, or one of its images. */
  VersionNotRunning: 'Blocked',
  UnmatchedMember: 'Blocked',
  UnmanagedMember: 'Blocked',
  VersionMismatch: 'Blocked',
  NewVersionNeeded: 'Blocked',
  MemberAborted: 'Blocked',
  MemberPaused: 'Blocked',
  MemberUnavailable: 'Blocked',
  HookCannotRun: 'Blocked',
  CommandFailed: 'Blocked',
  ClusterUnreachable: 'Blocked',
  ClusterForbidden: 'Blocked',
  InvalidKubeconfig: 'Blocked',
  SecretMissing: 'Blocked',
  HookFailed: 'Halted',
  MembersFailed: 'Halted',
  MemberReverted: 'Halted',
  ReleaseAborted: 'Aborted',
  ReleaseCompleted: 'Completed',
} as const satisfies Record<string, ReleasePhase>;

export type ReleaseReason = keyof typeof PHASE_BY_REASON;
