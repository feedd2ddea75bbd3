/** Derives Kubernetes events from status changes, so that `kubectl describe` shows the progress of a rollout. */
import type { GameWorkloadStatus } from '../../../crds/game-workload.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import { isFailure, NEEDS_ATTENTION } from '../../outcome/attention.ts';
import { findOldVerdict } from '../../outcome/old-formats.ts';
import { factsOf, isAborted } from '../../reasons.ts';
import type { EventNote } from '../../util/events.ts';

const FAILED_PROGRESS = new Set(['ProgressDeadlineExceeded', 'RolloutAborted', 'InvalidTemplate', 'PodCreateFailed']);

/**
 * Returns the events for a status change in logical order, without duplicate messages. `lastRolloutTarget` is the
 * target revision of the most recent rollout.
 */
export function computeStatusEvents(
  previous: GameWorkloadStatus,
  next: GameWorkloadStatus,
  lastRolloutTarget?: string,
): EventNote[] {
  const hadRollout = hasTargetChanged(previous, next) && next.updateRevision === lastRolloutTarget;
  const before = byType(previous.conditions);
  const after = byType(next.conditions);
  const verdict = after[NEEDS_ATTENTION]?.reason;
  // Pods can be created again, as after a quota was raised. No rollout has ended.
  const isRecovery =
    before.Progressing?.reason === 'PodCreateFailed' &&
    after.Progressing?.reason === 'RolloutCompleted' &&
    previous.currentRevision === next.currentRevision;
  const all = [
    ...rolloutStarted(previous, next, hadRollout),
    ...stepChanged(previous, next),
    ...releaseDeleted(previous, next, after.Paused),
    ...pauseChanged(
      isAtNextPause(previous, next, after.Paused) ? undefined : before.Paused,
      after.Paused,
      isAborted(next),
    ),
    ...(isRecovery ? [] : progressChanged(before.Progressing, after.Progressing, hadRollout)),
    ...(after.Degraded?.reason === verdict ? [] : becameTrue(before.Degraded, after.Degraded)),
    ...attentionChanged(before[NEEDS_ATTENTION] ?? findOldVerdict(previous), after),
  ];
  // Notifiers go by the verdict's reason, so its event stays even if another one has the same message.
  return all.filter(
    ({ reason, message }, index) => reason === verdict || all.findIndex((other) => other.message === message) === index,
  );
}

const CLOSING_REASONS = new Set([...FAILED_PROGRESS, 'RolloutCompleted', 'PartitionReached']);

/**
 * Events about pods are recorded with the next status write. They follow the transitions that let pods move, and precede
 * the first one that reports a pause or an outcome.
 */
export function mergeEvents(statusEvents: EventNote[], podEvents: EventNote[]): EventNote[] {
  const index = statusEvents.findIndex(({ reason }) => reason.startsWith('Paused') || CLOSING_REASONS.has(reason));
  return statusEvents.toSpliced(index === -1 ? statusEvents.length : index, 0, ...podEvents);
}

const byType = (conditions: Condition[] = []): Record<string, Condition | undefined> =>
  Object.fromEntries(conditions.map((condition) => [condition.type, condition]));

const hasChanged = (before: Condition | undefined, after: Condition): boolean =>
  before?.status !== after.status || before.reason !== after.reason;

const event = (type: EventNote['type'], reason: string, message = ''): EventNote[] => [{ type, reason, message }];

const hasTargetChanged = (previous: GameWorkloadStatus, next: GameWorkloadStatus): boolean =>
  previous.updateRevision !== undefined && previous.updateRevision !== next.updateRevision;

/** A fast rollout can finish before any status write reports its start (docs/adr/0018). */
function rolloutStarted(previous: GameWorkloadStatus, next: GameWorkloadStatus, hadRollout: boolean): EventNote[] {
  const { updateRevision, currentRevision } = next;
  const isFinished = hadRollout && updateRevision === currentRevision;
  const from = isFinished ? previous.currentRevision : currentRevision;
  if (previous.updateRevision === updateRevision || from === undefined || from === updateRevision) return [];
  return event('Normal', 'RolloutStarted', `Rollout from ${from} to ${updateRevision}.`);
}

/** Uses the same event reason as the BCS operators. */
function stepChanged(previous: GameWorkloadStatus, next: GameWorkloadStatus): EventNote[] {
  const { currentStepIndex } = next;
  if (currentStepIndex === undefined || currentStepIndex === previous.currentStepIndex) return [];
  const from = previous.currentStepIndex === undefined ? '' : ` from ${previous.currentStepIndex}`;
  return event('Normal', 'SetStepIndex', `The current step is set${from} to ${currentStepIndex}.`);
}

/** A member that is still updating reports it once it waits. */
function releaseDeleted(previous: GameWorkloadStatus, next: GameWorkloadStatus, paused?: Condition): EventNote[] {
  const isNew =
    previous.release?.deletionTime !== next.release?.deletionTime || previous.release?.gate !== next.release?.gate;
  const isLeftWaiting = next.release?.deletionTime !== undefined && paused?.reason === 'PausedByRelease';
  return isNew && isLeftWaiting ? event('Warning', 'ReleaseDeleted', paused.message) : [];
}

const UNPLANNED_PAUSE_REASONS: ReadonlySet<string> = new Set([
  'PausedByStepBasedHook',
  'PausedByPrewarm',
  'PausedByLostRun',
  'PausedForWorlds',
]);

/** A rollout can go from one pause to the next, as after a `resume` or a `retry`, without a status write in between. */
const isAtNextPause = (previous: GameWorkloadStatus, next: GameWorkloadStatus, paused?: Condition): boolean =>
  (paused?.reason === 'PausedByCanaryPauseStep' || paused?.reason === 'PausedByStepBasedHook') &&
  (previous.currentStepIndex !== next.currentStepIndex ||
    previous.pauseConditions?.[0]?.startTime !== next.pauseConditions?.[0]?.startTime);

/** An abort also ends a pause, but must not emit RolloutResumed. */
function pauseChanged(before: Condition | undefined, after: Condition | undefined, isAborted: boolean): EventNote[] {
  if (after === undefined || !hasChanged(before, after)) return [];
  if (after.status === 'True') {
    const isUnplanned = UNPLANNED_PAUSE_REASONS.has(after.reason ?? '');
    return event(isUnplanned ? 'Warning' : 'Normal', after.reason ?? 'Paused', after.message);
  }
  const isResumed = before?.status === 'True' && !isAborted;
  return isResumed ? event('Normal', 'RolloutResumed', 'Updates are no longer paused.') : [];
}

function progressChanged(
  before: Condition | undefined,
  after: Condition | undefined,
  hadRollout: boolean,
): EventNote[] {
  if (after === undefined) return [];
  const { reason = '', message } = after;
  const isEnd = reason === 'PartitionReached' || (reason === 'RolloutCompleted' && before !== undefined);
  if (!hasChanged(before, after)) return hadRollout && isEnd ? event('Normal', reason, message) : [];
  if (FAILED_PROGRESS.has(reason)) return event('Warning', reason, message);
  return isEnd ? event('Normal', reason, message) : [];
}

const becameTrue = (before: Condition | undefined, after: Condition | undefined): EventNote[] =>
  after?.status === 'True' && hasChanged(before, after) ? event('Warning', after.reason ?? '', after.message) : [];

/** Notifiers see only events, so a verdict gets one unless `Paused` or `Progressing` reports it. `Degraded` can be a notice. */
function attentionChanged(before: Condition | undefined, after: ReturnType<typeof byType>): EventNote[] {
  const { reason, message } = after[NEEDS_ATTENTION] ?? {};
  if (reason === undefined || reason === before?.reason || factsOf(reason).hasOwnEvent) return [];
  if (after.Paused?.reason === reason || after.Progressing?.reason === reason) return [];
  return event(isFailure({ reason }) ? 'Warning' : 'Normal', reason, message);
}
