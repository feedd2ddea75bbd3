/**
 * Implements `holdfast.dev/write-paused`: canary pauses are mirrored to `spec.updateStrategy.paused`, and setting the
 * field to false ("lifting" the pause) resumes the rollout. Scripts written for BCS rely on both.
 * The logic is level-triggered. Holdfast writes the field together with a mark, the `holdfast.dev/paused-at`
 * annotation, which identifies one pause. A delayed write is therefore recognized and reverted, and cannot end a later
 * pause. Workflow state could be lost, and `managedFields` does not identify a pause. The write precedes that of the
 * status, so that a script cannot resume too early.
 */
import type { PauseReason } from '../rollout/types.ts';
import { backoffMs } from '../util/backoff.ts';
import { formatStatusMessage } from '../util/status-message.ts';
import type { OwnPause, RolloutLink, WorkloadState } from './state.ts';

export interface SpecPause {
  /** `spec.updateStrategy.paused`, whoever wrote it. */
  pausedByUser: boolean;
  /** The annotation `holdfast.dev/write-paused` is `"true"`. */
  writePaused?: boolean;
  /** Value of the annotation `holdfast.dev/paused-at`. */
  pausedAt?: string;
}

/** A write to the workload, conditional on `mark`. */
export interface PauseWrite {
  /** `take-back` sets the field to false and removes the mark. `forget` removes only the mark. */
  act: 'set' | 'take-back' | 'forget';
  mark: string;
}

export interface PauseId {
  step: number;
  startedAtMs: number;
}

/** Only these pauses are written to the spec. The others were requested by a user or need a user's attention. */
const CANARY_PAUSE_REASONS: ReadonlySet<PauseReason> = new Set(['PausedByCanaryPauseStep', 'PausedByStepBasedHook']);

/** Returns null if the rollout is not at a canary pause, and undefined if it has not sent its first view yet. */
function currentPause(rollout: RolloutLink | null): { mark: string; id: PauseId } | null | undefined {
  if (rollout === null || !rollout.isOpen) return null;
  const { view, toRevision } = rollout;
  if (view === null) return undefined;
  const { pause, stepIndex: step } = view;
  if (pause === undefined || !CANARY_PAUSE_REASONS.has(pause.reason)) return null;
  const { startedAtMs } = pause;
  return { mark: `${toRevision}/${step}/${startedAtMs}`, id: { step, startedAtMs } };
}

/** True if Holdfast wrote `paused: true`, for this pause or an earlier one. */
function isOwn({ ownPause }: WorkloadState, { pausedByUser, pausedAt }: SpecPause): boolean {
  if (!pausedByUser || pausedAt === undefined) return false;
  return ownPause?.mark !== pausedAt || ownPause.standing === 'written' || ownPause.standing === 'leaving';
}

/**
 * Updates `ownPause` from the observed spec and returns whether the user has paused the workload. Holdfast's own
 * `paused: true` does not count.
 */
export function observeSpecPause(state: WorkloadState, spec: SpecPause): { pausedByUser: boolean } {
  const own = isOwn(state, spec);
  const pausedByUser = spec.pausedByUser && !own;
  if (isReverted(state, spec)) delete state.ownPause;
  const next = own
    ? ownPauseFor(state, spec.pausedAt!)
    : (detectUserChange(state, spec, pausedByUser) ?? detectLateLift(state, spec));
  if (next !== undefined) state.ownPause = next;
  return { pausedByUser };
}

/** Keeps `leaving`: the revert may still be applied, and must not be mistaken for a resume. */
function ownPauseFor({ ownPause }: WorkloadState, mark: string): OwnPause {
  const isLeaving = ownPause?.mark === mark && ownPause.standing === 'leaving';
  return isLeaving ? ownPause : { mark, standing: 'written' };
}

/** The revert was applied although its response was lost. Observations never go back in time. */
const isReverted = ({ ownPause }: WorkloadState, { pausedByUser, pausedAt }: SpecPause): boolean =>
  ownPause?.standing === 'leaving' && !pausedByUser && pausedAt === undefined;

/** The field is false while the mark names a finished pause. Recording that attributes a later `true` to the user. */
function detectLateLift(state: WorkloadState, spec: SpecPause): OwnPause | undefined {
  const { pausedByUser, pausedAt } = spec;
  if (pausedByUser || pausedAt === undefined || !mayReplaceOwnPause(state, pausedAt)) return undefined;
  return { mark: pausedAt, standing: 'lifted' };
}

/** The record of the current pause, or of what may be the current pause, must not be overwritten. */
function mayReplaceOwnPause({ ownPause, rollout }: WorkloadState, mark: string): boolean {
  if (ownPause === undefined) return true;
  if (ownPause.mark === mark) return ownPause.standing === 'written' || ownPause.standing === 'leaving';
  const current = currentPause(rollout);
  return current !== undefined && current?.mark !== ownPause.mark;
}

/** Detects that the user lifted the current pause or took over the field. Some tools remove the mark with the field. */
function detectUserChange(state: WorkloadState, spec: SpecPause, pausedByUser: boolean): OwnPause | undefined {
  const current = currentPause(state.rollout)?.mark;
  if (current === undefined) return undefined;
  const { ownPause } = state;
  const isKnown = ownPause?.mark === current && (ownPause.standing === 'written' || ownPause.standing === 'lifted');
  const isWritten = spec.pausedAt === undefined ? isKnown : spec.pausedAt === current;
  if (isWritten && !spec.pausedByUser) return { mark: current, standing: 'lifted' };
  // Holdfast never overwrites the user's value. When the user clears it, this pause ends too.
  const isUserOwned = isWritten ? pausedByUser : spec.writePaused === true && state.pausedByUser && !pausedByUser;
  return isUserOwned ? { mark: current, standing: 'over' } : undefined;
}

/** Returns the current pause if the user has lifted it in the spec. */
export function liftedPause({ ownPause, rollout }: WorkloadState): { mark: string; id: PauseId } | undefined {
  const current = currentPause(rollout);
  if (current === null || current === undefined || ownPause?.mark !== current.mark) return undefined;
  return ownPause.standing === 'lifted' ? current : undefined;
}

/** Returns null if the object needs no write. */
export function planPauseWrite(state: WorkloadState, spec: SpecPause): PauseWrite | null {
  const current = currentPause(state.rollout);
  if (current === undefined) return null;
  const wanted = spec.writePaused === true ? current?.mark : undefined;
  const { pausedAt } = spec;
  const own = isOwn(state, spec);
  if (wanted !== undefined) {
    if (wanted === pausedAt) return null;
    const isDue = state.ownPause?.mark !== wanted && (own || !spec.pausedByUser);
    if (isDue) return { act: 'set', mark: wanted };
  }
  if (pausedAt === undefined) return null;
  if (own) return { act: 'take-back', mark: pausedAt };
  // Keep the mark until the rollout resumes: it is the durable record that this pause was lifted.
  return pausedAt === current?.mark ? null : { act: 'forget', mark: pausedAt };
}

/** Call before the write, so that the next observation is interpreted correctly even if the response is lost. */
export function recordPauseWriteStarted(state: WorkloadState, { act, mark }: PauseWrite): void {
  if (act === 'take-back') state.ownPause = { mark, standing: 'leaving' };
}

/** After a revert, the same pause can be written again if the user re-enables write-paused. */
export function recordPauseWritten(state: WorkloadState, { act, mark }: PauseWrite): void {
  if (act === 'set') state.ownPause = { mark, standing: 'written' };
  else if (state.ownPause?.mark === mark) delete state.ownPause;
}

const FIRST_RETRY_MS = 30_000;
const MAX_RETRY_MS = 600_000;

const keyOf = ({ act, mark }: PauseWrite): string => `${act} ${mark}`;

/** The backoff applies only to the write that failed. */
export function isPauseWriteDue({ pauseWriteError }: WorkloadState, write: PauseWrite, nowMs: number): boolean {
  return pauseWriteError?.write !== keyOf(write) || nowMs >= pauseWriteError.retryAtMs;
}

/** Emits one event, keeps the error in the conditions until a write succeeds, and backs off. */
export function recordPauseWriteError(state: WorkloadState, write: PauseWrite, error: string, nowMs: number): void {
  const message = formatStatusMessage(error);
  const before = state.pauseWriteError?.write === keyOf(write) ? state.pauseWriteError : undefined;
  const tries = (before?.tries ?? 0) + 1;
  const retryAtMs = nowMs + backoffMs(tries - 1, FIRST_RETRY_MS, MAX_RETRY_MS);
  if (before === undefined) state.events.push({ type: 'Warning', reason: 'PauseNotWritten', message });
  state.pauseWriteError = { write: keyOf(write), message, tries, retryAtMs };
}

export function clearPauseWriteError(state: WorkloadState): void {
  delete state.pauseWriteError;
}
