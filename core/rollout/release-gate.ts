/**
 * The two waits of a member of a Release: for admission before the first step, and for confirmation after the last pod,
 * so that an abort can still return to the stable revision. The functions that return nothing mutate the state.
 */

import type { GameWorkloadStatus } from '../../crds/game-workload.ts';
import type { ReleaseGate } from '../../crds/workload-status.ts';
import { releasedOrdinalsOf } from '../pods/held-ordinals.ts';
import { formatRfc3339 } from '../util/timestamps.ts';
import { RELEASE_LABEL } from '../well-known-keys.ts';
import { rolloutCommand } from './command-text.ts';
import { addNote } from './notes.ts';
import {
  hasReleasedOrdinals,
  isAbortWithheld,
  isAwaitingAdmission,
  isMemberReturn,
  isoSeconds,
  isPastSteps,
  type RolloutStart,
  type RolloutState,
} from './state.ts';
import { closeEntry, ensureEntry } from './step-log.ts';
import type { CommandInput, ReleaseView, RolloutText, RolloutView, StepLogEntry } from './types.ts';

const ADMISSION_ENTRY = 'admission by the release';
const CONFIRMATION_ENTRY = 'confirmation by the release';

export const isGateEntry = ({ what }: StepLogEntry): boolean => what === ADMISSION_ENTRY || what === CONFIRMATION_ENTRY;

type Course = Pick<RolloutStart, 'fromRevision' | 'toRevision' | 'hasPodsToReturn' | 'followsAbort'>;

/** A first revision has nothing to keep. A return to the stable revision waits if it changes pods that no abort is returning. */
export const needsAdmission = ({ fromRevision, toRevision, hasPodsToReturn, followsAbort }: Course): boolean =>
  fromRevision !== toRevision || (hasPodsToReturn === true && followsAbort !== true);

/** The revisions alone do not show a member's return to its stable revision, which can wait for days, or the update of released ordinals. */
export const hasOpenRollout = (
  status: Pick<GameWorkloadStatus, 'currentRevision' | 'updateRevision' | 'release'> = {},
): boolean =>
  status.updateRevision !== status.currentRevision ||
  status.release !== undefined ||
  releasedOrdinalsOf(status).length > 0;

/** Whether the successor of a rollout with this view has to finish an abort. */
export const isUndoing = (view: RolloutView | null | undefined): boolean =>
  view?.phase === 'Aborted' || view?.release?.isReturning === true;

/** A run that replaces a terminated one takes over its gate. */
export function openGate(state: RolloutState, start: RolloutStart, nowMs: number): void {
  const name = state.safeguards?.release;
  if (name === undefined) return;
  const first = needsAdmission(start) || hasReleasedOrdinals(state) ? 'Waiting' : 'Passed';
  const { gate = first, deletedAtMs, isWithdrawn, isReturning = start.followsAbort } = start.resumeAt?.release ?? {};
  state.release = {
    name,
    gate: gate === 'Updated' ? 'Admitted' : gate,
    sinceMs: nowMs,
    ...(isWithdrawn && { isWithdrawn }),
    ...(deletedAtMs === undefined ? {} : { deletedAtMs }),
  };
  if (isReturning && isAwaitingAdmission(state)) state.release.isReturning = true;
}

/** Call while `reached` is still about the allowance of the return. */
export function endReturn({ release, reached }: RolloutState): void {
  if (release?.isReturning && reached !== undefined) delete release.isReturning;
}

/** Follows an edit of the release label. A rollout that has begun without one does not wait. */
export function followReleaseLabel(state: RolloutState, nowMs: number): void {
  const name = state.safeguards?.release;
  if (name === state.release?.name) return;
  if (name !== undefined) {
    state.release = { name, gate: state.release?.gate ?? 'Passed', sinceMs: nowMs };
    return;
  }
  addNote(state, `the rollout left its Release, because the label ${RELEASE_LABEL} was removed`);
  moveGate(state, 'Passed', 'skipped', { reason: `the label ${RELEASE_LABEL} was removed` }, nowMs);
  delete state.release;
}

export function moveGate(
  state: RolloutState,
  gate: NonNullable<RolloutState['release']>['gate'],
  outcome: NonNullable<StepLogEntry['outcome']>,
  by: CommandInput,
  nowMs: number,
): void {
  if (state.release === undefined) return;
  if (isAwaitingAdmission(state) && !state.release.isWithdrawn) state.movesSinceMs = nowMs;
  closeEntry(state, ADMISSION_ENTRY, outcome, nowMs, by);
  closeEntry(state, CONFIRMATION_ENTRY, outcome, nowMs, by);
  state.release = { name: state.release.name, gate, sinceMs: nowMs };
}

/** The rollout keeps its step, and its pods keep their waits for players. */
export function withdrawAdmission(state: RolloutState, nowMs: number): void {
  if (state.release?.gate !== 'Admitted') return;
  addNote(state, 'the Release withdrew the admission, because the rollout only waits for players');
  Object.assign(state.release, { gate: 'Waiting', sinceMs: nowMs, isWithdrawn: true });
}

/** Another attempt needs another admission, so that it keeps to the windows and to `maxConcurrent`. Until then, the abort goes on, unless it was withheld. Call before `aborted` is removed. */
export function closeGateForRetry(state: RolloutState, nowMs: number): void {
  if (state.release === undefined || state.release.gate === 'Passed') return;
  Object.assign(state.release, { gate: 'Waiting', sinceMs: nowMs }, !isAbortWithheld(state) && { isReturning: true });
  delete state.release.isWithdrawn;
}

/** Unlike the first wait, this one does not pause the allowance, because new pods must get the new revision. */
export const isAwaitingConfirmation = (state: RolloutState): boolean =>
  state.release?.gate === 'Admitted' &&
  !isMemberReturn(state) &&
  !state.aborted &&
  isPastSteps(state) &&
  state.reached?.partition === 0;

export const isAtGate = (state: RolloutState): boolean =>
  !state.closed && (isAwaitingAdmission(state) || isAwaitingConfirmation(state));

export function logGateWait(state: RolloutState, nowMs: number): void {
  if (isAtGate(state)) ensureEntry(state, isAwaitingAdmission(state) ? ADMISSION_ENTRY : CONFIRMATION_ENTRY, nowMs);
}

export function releaseViewOf(state: RolloutState): ReleaseView | undefined {
  if (state.release === undefined) return undefined;
  const { name, deletedAtMs, isReturning, isWithdrawn } = state.release;
  const gate: ReleaseGate = isAwaitingConfirmation(state) ? 'Updated' : state.release.gate;
  return {
    name,
    gate,
    ...(isReturning && { isReturning }),
    ...(isWithdrawn && { isWithdrawn }),
    ...(deletedAtMs === undefined ? {} : { deletedAtMs }),
  };
}

export const toReleaseStatus = ({
  name,
  gate,
  deletedAtMs,
  isWithdrawn,
}: ReleaseView): NonNullable<GameWorkloadStatus['release']> => ({
  name,
  gate,
  ...(isWithdrawn && { withdrawn: true }),
  ...(deletedAtMs === undefined ? {} : { deletionTime: formatRfc3339(deletedAtMs) }),
});

export function describeGateWait(state: RolloutState): RolloutText {
  const { name, deletedAtMs } = state.release!;
  const wait = isAwaitingAdmission(state)
    ? `Waiting for release/${name} to admit ${isMemberReturn(state) ? `the ${hasReleasedOrdinals(state) ? 'update of the released zones' : 'return'} to ` : ''}${state.toRevision}`
    : `All pods are at ${state.toRevision}, waiting for release/${name} to confirm it`;
  const loss =
    deletedAtMs === undefined
      ? ''
      : `. That Release was deleted at ${isoSeconds(deletedAtMs)}, so this wait has no end unless it was created again`;
  return {
    summary: `${wait}${loss}`,
    hint: `to go on without it, use ${rolloutCommand(state, 'skip')} or remove the label ${RELEASE_LABEL}`,
  };
}

/** Whether a rollout with this view is waiting for its Release, and for nothing else. */
export const isPausedByRelease = (view: { pause?: { reason: string }; release?: ReleaseView }): boolean =>
  view.pause === undefined ? view.release?.gate === 'Updated' : view.pause.reason === 'PausedByRelease';
