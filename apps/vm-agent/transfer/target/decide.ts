/** The target's state machine. It is pure. */
import {
  isOtherKey,
  TARGET_DISK_LOST,
  type TransferReport,
  type TransferRequest,
  type TransferState,
} from '../../../../core/compute-node/transfer.ts';
import type { Cause } from '../../../agent-common/failure.ts';
import type { DiskObservation, PowerObservation } from '../../power/types.ts';
import type { ProcessState } from '../../qemu/launcher.ts';
import type { Offer } from '../details.ts';
import type { TargetRecord } from '../disk-record.ts';
import type { Answer, Decision, TransferAttempt } from '../types.ts';

export interface TargetAttempt extends TransferAttempt {
  role: 'Target';
  /** Only a pod that finds the commit in its files begins as `accepted`. */
  stage: 'new' | 'launched' | 'listening' | 'refusing' | 'accepted';
  /** As in `TransferReport`. */
  targetKey?: string;
  offer?: Offer;
  /** When the target learned that the source has yielded. */
  yieldedAtMs?: number;
}

interface TargetObservation {
  nowMs: number;
  /** Absent unless it names this attempt. */
  request?: Pick<TransferRequest, 'order' | 'peer'>;
  record: TargetRecord;
  hasOwnDisk: boolean;
  /** Why the storage cannot take more. */
  shortage?: Cause;
  /** Absent once the attempt has begun. */
  cd?: DiskObservation;
  launcher: PowerObservation['launcher'];
  process?: ProcessState;
  /** Whether the source has said directly that it has yielded. */
  wasCalled: boolean;
  /** Whether qemu has loaded the guest's whole state, in a live migration. */
  hasGuestArrived: boolean;
}

export type TargetAction = 'prepare' | 'start' | 'listen' | 'accept' | 'refuse' | 'activate' | 'abandon' | 'discard';

type TargetDecision = Decision<TargetAttempt, TargetAction>;

/** The source's guest is paused meanwhile. */
const ARRIVAL_TIMEOUT_MS = 10_000;

const refusing = (attempt: TargetAttempt, failure?: Cause): TargetAttempt => ({
  ...attempt,
  stage: 'refusing',
  failure,
});

/** For an attempt whose files are gone, once its qemu has ended. */
export const abandoned = (attempt: TargetAttempt): TargetAttempt =>
  refusing({ ...attempt, isReleased: false }, TARGET_DISK_LOST);

/** A source resumes its guest on a direct refusal. After a lost disk, only the controller knows whether it may. */
export const directAnswer = (report: TransferReport | undefined): Answer | undefined =>
  report?.state === 'accepted' || (report?.state === 'refused' && report.reason !== TARGET_DISK_LOST.reason)
    ? report.state
    : undefined;

/** Without an `.incoming` file no source can have yielded, so storage that is too full for a record may refuse too. */
export function targetState({ stage }: TargetAttempt, record: TargetRecord): TransferState {
  if (record === 'accepted' || record === 'refused') return record;
  if (stage === 'refusing' && record === 'none') return 'refused';
  return stage === 'listening' ? 'copying' : 'preparing';
}

/** The files are gone from under the pod, whose guest may be running. */
const isWithoutFiles = ({ stage }: TargetAttempt, record: TargetRecord): boolean =>
  record === 'none' && stage !== 'new';

/** The attempt after an action has failed. */
export function failTarget(attempt: TargetAttempt, record: TargetRecord, failure: Cause): TargetAttempt {
  // It is too late to refuse, so the activation is tried until it succeeds.
  if (record === 'accepted') return { ...attempt, failure };
  // Any other reason would hide a loss of the files, and let the source resume.
  const isEnding = attempt.stage === 'refusing' || record === 'refused' || isWithoutFiles(attempt, record);
  return isEnding ? attempt : refusing(attempt, failure);
}

export function decideTarget(attempt: TargetAttempt, observation: TargetObservation): TargetDecision {
  const { record, request } = observation;
  if (record === 'accepted') return { attempt, action: attempt.isReleased ? undefined : 'activate' };
  // The next pod would take a recorded refusal for proof that the guest never ran here. The missing files tell it the truth.
  const hasLostFiles = record === 'none' && attempt.failure?.reason === TARGET_DISK_LOST.reason;
  if (record === 'refused' || hasLostFiles) return { attempt, action: attempt.isReleased ? undefined : 'discard' };
  if (attempt.stage === 'refusing') return { attempt, action: 'refuse' };
  if (isWithoutFiles(attempt, record)) return { attempt, action: 'abandon' };
  const isCalledOff = !request || request.order !== undefined || request.peer?.state === 'rolledBack';
  const failure = isCalledOff ? undefined : findFailure(attempt, observation);
  if (isCalledOff || failure) return { attempt: refusing(attempt, failure), action: 'refuse' };
  if (attempt.stage === 'listening') return decideWhileListening(attempt, observation);
  if (attempt.stage === 'launched')
    return { attempt, action: observation.process?.state === 'queued' ? 'start' : 'listen' };
  const { launcher, cd } = observation;
  const canBegin = request.peer?.details !== undefined && launcher === 'ready' && cd?.state !== 'importing';
  return { attempt, action: canBegin ? 'prepare' : undefined };
}

function findFailure(attempt: TargetAttempt, observation: TargetObservation): Cause | undefined {
  const { hasOwnDisk, launcher, process, nowMs, hasGuestArrived, request } = observation;
  const { yieldedAtMs } = attempt;
  // A node that returns with empty storage begins again from its old request, and its new disk gets no data.
  if (isOtherKey(attempt.targetKey, request?.peer?.targetKey)) return TARGET_DISK_LOST;
  if (hasOwnDisk)
    return { reason: 'DiskExists', message: "The target's storage already has a root disk, which is never replaced" };
  if (launcher === 'terminating') return { reason: 'TargetStopped', message: "The target's pod is being stopped" };
  if (process?.state === 'exited') {
    const { reason, message } = process.cause;
    if (reason !== 'Crashed' && reason !== 'ContainerStopped') return process.cause;
    // qemu exits when the stream breaks, as when the source fails or rolls back.
    if (message?.includes('load of migration failed'))
      return { reason: 'MigrationFailed', message: `The memory did not arrive: ${message}` };
    return { reason: 'TargetFailed', message: `The target's qemu is gone: ${message ?? 'its container was stopped'}` };
  }
  if (yieldedAtMs !== undefined && !hasGuestArrived && nowMs - yieldedAtMs > ARRIVAL_TIMEOUT_MS)
    return { reason: 'MigrationFailed', message: "The guest's last state did not arrive. Check the network" };
  if (observation.cd?.state === 'failed')
    return {
      reason: 'CdromUnavailable',
      message: `The guest runs from its CD, which the target cannot fetch. ${observation.cd.cause.message}`,
    };
  return observation.shortage;
}

function decideWhileListening(previous: TargetAttempt, observation: TargetObservation): TargetDecision {
  const { wasCalled, request, nowMs, hasGuestArrived } = observation;
  if (previous.yieldedAtMs === undefined && !wasCalled && request?.peer?.state !== 'yielded')
    return { attempt: previous };
  if (previous.mode !== 'Live' || hasGuestArrived) return { attempt: previous, action: 'accept' };
  return { attempt: { ...previous, yieldedAtMs: previous.yieldedAtMs ?? nowMs } };
}
