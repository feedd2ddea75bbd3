/** Decides whether a rollout workflow is behind its object, as after a restore of Temporal's database. */
import type { GameWorkloadStatus } from '../../crds/game-workload.ts';
import { isAborted } from '../reasons.ts';
import { isLostSequence, rememberSequence } from '../util/sequences.ts';
import type { RolloutState } from './state.ts';
import type { RolloutView } from './types.ts';

/** What a rollout workflow knows. */
export interface RolloutMemory {
  sequences: number[];
  /** The number of the current position, even if it has not been sent yet. Only the query has it. */
  latest?: number;
  position: string;
  /** A user's abort, and the revision that it returns to. */
  abort?: { atMs: number; revision: string };
}

/** What its object has stored. */
export interface StoredDecision {
  sequence: number;
  position: string;
  /** The revision that an abort would return to. Absent if no rollout is open. */
  stableRevision?: string;
}

interface Position {
  revision: string | undefined;
  stepIndex: number;
  isAborted: boolean;
  pausedBy: string | undefined;
  gate: string | undefined;
  hasPauseCommand: boolean | undefined;
}

const formatPosition = (at: Position): string =>
  [at.revision, at.stepIndex, at.isAborted, at.pausedBy, at.gate].join() + (at.hasPauseCommand ? ',held' : '');

const positionOf = (revision: string, { stepIndex, phase, pause, release, hasPauseCommand }: RolloutView): string =>
  formatPosition({
    revision,
    stepIndex,
    isAborted: phase === 'Aborted',
    pausedBy: pause?.reason,
    gate: release?.gate,
    hasPauseCommand,
  });

/** An allowance that was handed over at the start has the number 1, which is no time. */
export const sequenceOf = ({ sequence, view }: { sequence: number; view: RolloutView }): number =>
  sequence === 1 ? (view.movesSinceMs ?? 1) : sequence;

/** A new run knows the time of its start, so that it is behind even if all its decisions were lost. */
export function withKnownSequences(state: RolloutState, startedAtMs: number): RolloutState {
  const isSent = state.sentSequence === state.sequence;
  return { ...state, sequences: isSent ? rememberSequence([startedAtMs], sequenceOf(state)) : [startedAtMs] };
}

export const memoryOf = ({ sequences = [], fromRevision, toRevision, view, aborted }: RolloutState): RolloutMemory => ({
  sequences,
  position: positionOf(toRevision, view),
  ...(aborted && aborted.because === undefined && { abort: { atMs: aborted.atMs, revision: fromRevision } }),
});

export const decisionOf = (
  { from, to }: { from: string; to: string },
  sent: { sequence: number; view: RolloutView },
): StoredDecision => ({
  sequence: sequenceOf(sent),
  position: positionOf(to, sent.view),
  stableRevision: sent.view.phase === 'Completed' ? undefined : from,
});

/** The status lists a `pause` command after the failure that hides it. */
export const hasPauseCommand = ({ pauseConditions }: GameWorkloadStatus = {}): boolean =>
  pauseConditions?.[1]?.reason === 'PausedByUser';

export function readStoredDecision(status: GameWorkloadStatus = {}): StoredDecision | undefined {
  const { sequences, updateRevision: revision, currentStepIndex: stepIndex = 0, pauseConditions, release } = status;
  if (sequences?.rollout === undefined) return undefined;
  const pausedBy = pauseConditions?.[0]?.reason;
  const position = formatPosition({
    revision,
    stepIndex,
    isAborted: isAborted(status),
    pausedBy,
    gate: release?.gate,
    hasPauseCommand: hasPauseCommand(status),
  });
  const stableRevision = status.currentRevision === revision ? undefined : status.currentRevision;
  return { sequence: sequences.rollout, position, stableRevision };
}

/** An abort does not depend on the steps, so one that came after the object's last decision holds even in a restored run. */
const hasLaterAbort = ({ abort }: RolloutMemory, stored: StoredDecision | undefined): boolean =>
  abort !== undefined && abort.revision === stored?.stableRevision && abort.atMs > stored.sequence;

/**
 * A workflow task can send an allowance and then time out. Its retry reaches the same position under another number, so
 * the position must differ too.
 */
export function isRolloutBehind(memory: RolloutMemory | undefined, stored: StoredDecision | undefined): boolean {
  if (memory === undefined || !isLostSequence(memory.sequences, stored?.sequence)) return false;
  return memory.position !== stored?.position && !hasLaterAbort(memory, stored);
}
