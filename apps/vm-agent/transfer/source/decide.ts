/** The source's state machine. It is pure. */
import type { Cause } from '../../../agent-common/failure.ts';
import { HELPER_ID } from '../helper.ts';
import type { Answer, Decision } from '../types.ts';
import { findFailure, isMigrationActive, unreachable } from './failures.ts';
import { isSamePace } from './pace.ts';
import { NOT_CONVERGING } from './stall-watch.ts';
import type { SourceAction, SourceAttempt, SourceObservation, SourceQemu, SourceStage } from './types.ts';

type SourceDecision = Decision<SourceAttempt, SourceAction>;

/** A guest that is still booting misses the power button. */
const PRESS_INTERVAL_MS = 2000;
/** Unlike a migration, a `Copy` can be given up after its last byte, because the source has kept its disk. */
const COPY_ANSWER_MS = 120_000;
/** A target that is told by the controller ends the backup only after the controller has seen the source's `capture`. */
const RELAY_MS = 10_000;

export const enter = (attempt: SourceAttempt, stage: SourceStage, nowMs: number): SourceAttempt => ({
  ...attempt,
  stage,
  sinceMs: nowMs,
});

export const hasEnded = ({ stage }: SourceAttempt): boolean => ['sent', 'accepted', 'rolledBack'].includes(stage);

export const rollBack = (attempt: SourceAttempt, failure: Cause | undefined, nowMs: number): SourceAttempt => ({
  ...enter(attempt, 'rolledBack', nowMs),
  failure,
  isReleased: false,
});

export function decideSource(attempt: SourceAttempt, observation: SourceObservation): SourceDecision {
  const { request, nowMs, qemu } = observation;
  if (observation.disk === 'yielded') return decideWhileYielded(attempt, observation);
  if (attempt.stage === 'sent') return decideWhileSent(attempt, observation);
  if (hasEnded(attempt)) return { attempt, action: attempt.isReleased ? undefined : 'release' };
  const isCalledOff = !request || request.order !== undefined || request.peer?.state === 'refused';
  const failure = isCalledOff ? undefined : findFailure(attempt, observation);
  // The guest is to be shut down anyway, and then writes no more.
  if (failure?.reason === NOT_CONVERGING && attempt.mode === 'Restart' && attempt.stage === 'mirroring')
    return beginShutdown(attempt, observation);
  if (isCalledOff || failure) return { attempt: rollBack(attempt, failure, nowMs), action: 'release' };
  if (attempt.stage === 'new') return { attempt, action: prepare(attempt, observation) };
  const isSwitching = qemu?.migration.status === 'pre-switchover';
  if (observation.pace && !isSwitching && !isSamePace(observation.pace, attempt.pace))
    return { attempt, action: 'setPace' };
  if (attempt.stage === 'migrating') return decideWhileMigrating(attempt, observation);
  return qemu ? decideWhileCopying(attempt, qemu, observation) : { attempt };
}

function answerOf({ answer, request }: SourceObservation): Answer | undefined {
  if (request?.order === 'TakeBack') return 'refused';
  const relayed = request?.peer?.state;
  return answer ?? (relayed === 'accepted' || relayed === 'refused' ? relayed : undefined);
}

/** Neither time, nor an abort, nor the loss of the request ends this. The target may be running the guest. */
function decideWhileYielded(attempt: SourceAttempt, observation: SourceObservation): SourceDecision {
  const { nowMs, launcher, request } = observation;
  const answer = answerOf(observation);
  if (answer === 'refused' && request?.isMemoryStale && !attempt.isReleased) return { attempt, action: 'endProcess' };
  if (answer === 'refused') return { attempt: rollBack(attempt, undefined, nowMs), action: 'takeBack' };
  if (answer === 'accepted' && attempt.stage !== 'accepted') {
    const pauseMs = attempt.pausedAtMs && Math.max(0, nowMs - attempt.pausedAtMs);
    return { attempt: { ...enter(attempt, 'accepted', nowMs), pauseMs, isReleased: false }, action: 'endProcess' };
  }
  // A paused guest cannot shut down, so it would keep its pod for the whole grace period.
  if (!attempt.isReleased && (attempt.stage === 'accepted' || launcher === 'terminating'))
    return { attempt, action: 'endProcess' };
  return { attempt, action: attempt.stage === 'accepted' ? undefined : 'callTarget' };
}

function decideWhileSent(attempt: SourceAttempt, observation: SourceObservation): SourceDecision {
  if (!attempt.isReleased) return { attempt, action: 'release' };
  const answer = answerOf(observation);
  const { nowMs } = observation;
  if (answer) return { attempt: enter(attempt, answer === 'accepted' ? 'accepted' : 'rolledBack', nowMs) };
  if (attempt.capture && nowMs - attempt.sinceMs < RELAY_MS) return { attempt };
  if (nowMs - attempt.sinceMs <= COPY_ANSWER_MS) return { attempt, action: 'callTarget' };
  return { attempt: rollBack(attempt, unreachable(attempt), nowMs) };
}

function prepare(attempt: SourceAttempt, observation: SourceObservation): SourceAction | undefined {
  const { guest, launcher, process, qemu } = observation;
  if (attempt.processId === undefined)
    return guest !== 'changing' && launcher === 'ready' ? 'chooseProcess' : undefined;
  if (process?.state === 'queued') return 'startHelper';
  return qemu && 'offer';
}

function decideWhileMigrating(previous: SourceAttempt, observation: SourceObservation): SourceDecision {
  const { qemu, nowMs, stoppedAtMs } = observation;
  if (qemu?.migration.status !== 'pre-switchover') return { attempt: previous };
  const attempt = { ...previous, pausedAtMs: stoppedAtMs ?? nowMs };
  return { attempt: enter(attempt, 'finishing', nowMs), action: 'finishMirrors' };
}

function decideWhileCopying(attempt: SourceAttempt, qemu: SourceQemu, observation: SourceObservation): SourceDecision {
  const { nowMs, request } = observation;
  const areAll = (state: string): boolean =>
    qemu.jobs.length === attempt.drives?.length && qemu.jobs.every((job) => job.state === state);
  switch (attempt.stage) {
    case 'offered':
      return { attempt, action: request?.peer?.details === undefined ? undefined : 'startMirrors' };
    case 'mirroring':
      return areAll('ready') ? beginSwitch(attempt, qemu, observation) : { attempt };
    case 'shuttingDown':
      return decideWhileShuttingDown(attempt, qemu, observation);
    case 'freezing':
      return { attempt, action: 'freeze' };
    case 'thawing':
      return { attempt, action: 'thaw' };
    case 'finishing':
      if (!areAll('concluded')) return { attempt, action: 'finishMirrors' };
      if (attempt.mode === 'Copy') return endCopy(attempt, nowMs);
      return decideWhileMirrored(enter(attempt, 'mirrored', nowMs), qemu);
    default:
      return decideWhileMirrored(attempt, qemu);
  }
}

const beginShutdown = (attempt: SourceAttempt, { request, nowMs }: SourceObservation): SourceDecision => ({
  attempt: request?.holdsReboot
    ? { ...attempt, awaitsReboot: true }
    : { ...enter(attempt, 'shuttingDown', nowMs), awaitsReboot: undefined },
});

function beginSwitch(attempt: SourceAttempt, qemu: SourceQemu, observation: SourceObservation): SourceDecision {
  const { nowMs } = observation;
  if (attempt.mode === 'Restart') return beginShutdown(attempt, observation);
  if (attempt.mode === 'Copy' && attempt.processId !== HELPER_ID)
    return { attempt: enter(attempt, 'freezing', nowMs), action: 'freeze' };
  if (attempt.mode !== 'Live') return { attempt: enter(attempt, 'finishing', nowMs), action: 'finishMirrors' };
  return isMigrationActive(qemu) ? { attempt: enter(attempt, 'migrating', nowMs) } : { attempt, action: 'migrate' };
}

function endCopy(attempt: SourceAttempt, nowMs: number): SourceDecision {
  if (attempt.processId !== HELPER_ID) return { attempt: enter(attempt, 'thawing', nowMs), action: 'thaw' };
  return { attempt: { ...enter(attempt, 'sent', nowMs), capture: { consistency: 'Stopped' } }, action: 'release' };
}

export const isGuestDown = (runState: string): boolean => runState === 'shutdown' || runState === 'guest-panicked';

function decideWhileShuttingDown(
  attempt: SourceAttempt,
  { runState }: SourceQemu,
  { nowMs, gracePeriodSeconds }: SourceObservation,
): SourceDecision {
  const isLate = nowMs >= attempt.sinceMs + gracePeriodSeconds * 1000;
  if (isGuestDown(runState) || (isLate && runState !== 'running'))
    return { attempt: enter(attempt, 'finishing', nowMs), action: 'finishMirrors' };
  if (isLate) return { attempt, action: 'cutPower' };
  if (attempt.pressedAtMs !== undefined && nowMs - attempt.pressedAtMs < PRESS_INTERVAL_MS) return { attempt };
  return { attempt: { ...attempt, pressedAtMs: nowMs }, action: 'pressPowerButton' };
}

/** Until a migration has completed, qemu resumes the guest by itself if the stream breaks. */
function decideWhileMirrored(attempt: SourceAttempt, { migration, runState }: SourceQemu): SourceDecision {
  if (attempt.mode !== 'Live') return { attempt, action: 'yield' };
  if (migration.status === 'pre-switchover') return { attempt, action: 'continueMigration' };
  return { attempt, action: migration.status === 'completed' && runState === 'postmigrate' ? 'yield' : undefined };
}
