/** Why a source that has not yielded gives up. */
import { DISK_MISSING } from '../../../../core/compute-node/protocol.ts';
import type { Cause } from '../../../agent-common/failure.ts';
import { HELPER_ID } from '../helper.ts';
import type { SourceAttempt, SourceObservation, SourceQemu } from './types.ts';

const MAX_PAUSE_MS = { usual: 5000, beforeReboot: 60_000 };
/** How long a guest may take to start or stop before an attempt begins. */
const SETTLE_MS = 300_000;

const cause = (reason: string, message: string): Cause => ({ reason, message });

export const unreachable = ({ target }: SourceAttempt): Cause => ({
  reason: 'TargetUnreachable',
  message: `The target does not answer at ${target?.address}. Check its pod, and that NetworkPolicies allow TCP ports 29700 to 29800 between the pods`,
});

export const isMigrationActive = ({ migration }: Pick<SourceQemu, 'migration'>): boolean =>
  ['setup', 'active', 'pre-switchover', 'device', 'cancelling'].includes(migration.status ?? '');

export function findFailure(attempt: SourceAttempt, observation: SourceObservation): Cause | undefined {
  const { disk, launcher, qemu, stall } = observation;
  if (disk === 'elsewhere') return cause('DiskYielded', 'The disk was already handed to another node');
  if (launcher === 'terminating') return cause('SourceStopped', "The source's pod is being stopped");
  if (attempt.processId === undefined) return findObstacle(attempt, observation);
  const interruption = findInterruption(attempt, observation);
  if (interruption) return interruption;
  return findLongPause(attempt, observation) ?? (qemu && findCopyFailure(attempt, qemu)) ?? stall;
}

function findLongPause({ pausedAtMs }: SourceAttempt, observation: SourceObservation): Cause | undefined {
  const { nowMs, qemu, request, fastestRate = Infinity } = observation;
  if (pausedAtMs === undefined) return undefined;
  const limitMs = request?.isLastLiveAttempt ? MAX_PAUSE_MS.beforeReboot : MAX_PAUSE_MS.usual;
  const limit = `${limitMs / 1000} s`;
  // A pause lets through all writes that wait for the limit, and only then does their size show.
  const backlog = qemu?.jobs.reduce((sum, job) => sum + job.remainingBytes, 0) ?? 0;
  if (backlog / fastestRate > limitMs / 1000)
    return cause(
      'PauseTooLong',
      `The guest had ${Math.ceil(backlog / 2 ** 20)} MiB of writes waiting, which the network cannot send in a pause of ${limit}. Try again when it is less busy`,
    );
  if (nowMs - pausedAtMs <= limitMs) return undefined;
  return cause(
    'PauseTooLong',
    `The switch took more than ${limit}, so the guest was resumed. Check the network and the target's storage`,
  );
}

function findObstacle({ mode, sinceMs }: SourceAttempt, { guest, disk, nowMs }: SourceObservation): Cause | undefined {
  if (guest === 'changing')
    return nowMs - sinceMs < SETTLE_MS
      ? undefined
      : cause('GuestNotSettled', 'The VM is neither running nor stopped. Stop it, or wait until it runs');
  if (disk === 'missing') return cause(DISK_MISSING, 'The storage of spec.root has no disk to copy');
  if (mode === 'Stopped' && guest === 'running') return cause('GuestStarted', 'The VM has started. Try again');
  if ((mode === 'Live' || mode === 'Restart') && guest === 'off')
    return cause('GuestStopped', 'The VM has stopped. Try again');
  return undefined;
}

function findInterruption({ processId }: SourceAttempt, { guest, process }: SourceObservation): Cause | undefined {
  if (process?.state === 'exited') {
    const { reason, message } = process.cause;
    if (reason === 'GuestReboot') return cause('GuestRebooted', 'The guest rebooted during the copy. Try again');
    if (reason === 'GuestShutdown') return cause('GuestStopped', 'The guest powered off during the copy. Try again');
    return cause('SourceFailed', `The source's qemu ended during the copy: ${message ?? reason}`);
  }
  if (guest === (processId === HELPER_ID ? 'off' : 'running')) return undefined;
  return cause('PowerRequested', 'The VM was asked to start, stop or restart during the copy. Try again');
}

function findCopyFailure({ stage, mode, drives }: SourceAttempt, qemu: SourceQemu): Cause | undefined {
  if (stage === 'new' || stage === 'offered' || stage === 'thawing') return undefined;
  // qemu completes a migration even if a mirror has failed.
  const error = qemu.jobs.find((job) => job.error !== undefined)?.error;
  if (error?.includes('No space left'))
    return cause('TargetFull', "The target's storage has no space for the disk. Free some, or choose other storage");
  if (error !== undefined)
    return cause('CopyFailed', `The disk could not be copied: ${error}. Check the target's pod, storage and network`);
  const isEarly = stage !== 'finishing' && qemu.jobs.some((job) => job.state === 'concluded');
  if (stage !== 'mirrored' && (isEarly || qemu.jobs.length !== drives?.length))
    return cause('CopyFailed', 'The copy of the disk ended early');
  if (mode !== 'Live' || stage === 'mirroring') return undefined;
  const isCompleted = stage === 'mirrored' && qemu.migration.status === 'completed' && qemu.runState !== 'running';
  if (isCompleted || isMigrationActive(qemu)) return undefined;
  const detail = qemu.migration.error ?? 'the connection ended';
  return cause('MigrationFailed', `The memory could not be copied: ${detail}. Check the target's pod and network`);
}
