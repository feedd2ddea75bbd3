/** Follows one copy between a backup's claim and a VM's pod, in either direction. */
import type { BackupTransfer } from '../../../../crds/compute/compute-node-backup.ts';
import type { Cause } from '../../../cause.ts';
import { explainDeadNode } from '../../../pods/container-problems.ts';
import { conditionOf, isTerminating } from '../../../pods/predicates.ts';
import { isComplete } from '../../../restic/backup.ts';
import { isAlive } from '../../migration/peer.ts';
import { findContainerProblem } from '../../pod-problems.ts';
import type { TransferReport } from '../../transfer.ts';
import { findCopyObstacle, READING_BACK } from '../active-copy.ts';
import {
  awaitPod,
  type BackupAttempt,
  enter,
  explainUnboundVolumeClaim,
  failed,
  findDeadVmNode,
  findInterruption,
  podLost,
  type Unfinished,
  vmDeleted,
  wait,
} from '../attempt.ts';
import { precedesDeletion } from '../last-backup.ts';
import { backupPodName } from '../names.ts';
import { isPodOfTransfer, type ObservedVm } from '../observation.ts';
import { findDeletionFailure } from '../obstacles.ts';
import { reportOf } from '../reports.ts';

type Outcome = { kind: 'succeeded'; checksum?: string } | Unfinished;

/** This takes as long as reading the disk does, so the time limit for connecting begins after it. */
const CHECKING: Cause = { reason: 'Checking', message: "Checking the backup's data" };

/** An agent whose peer's node has died can report only a lost connection. */
export function advanceAttempt(attempt: BackupAttempt): Outcome {
  const outcome = followAttempt(attempt);
  const { transfer, own, other } = attempt;
  if (outcome.kind !== 'failed' || transfer.podUid === undefined || other === undefined) return outcome;
  if (own.pod !== undefined && own.isNodeDown) return { kind: 'failed', cause: explainDeadNode(own.pod) };
  return findDeadVmNode(other) ?? outcome;
}

function followAttempt(attempt: BackupAttempt): Outcome {
  const { backup, transfer, own, other } = attempt;
  const reports = listReports(attempt);
  if (reports.some(({ state }) => state === 'accepted') || transfer.reason === READING_BACK)
    return isComplete(backup) ? { kind: 'succeeded' } : awaitChecksum(attempt);
  if (other === undefined || (isTerminating(other.vm) && !precedesDeletion(backup, other.vm)))
    return vmDeleted(transfer);
  const pod = own.pod !== undefined && isPodOfTransfer(backup, own.pod) ? own.pod : undefined;
  if (transfer.stage === 'Creating') return pod === undefined ? awaitPod(attempt) : enter(attempt, 'Starting');
  if (!isAlive(pod)) return podLost(backup);
  const ended =
    reports.find(({ reason }) => reason !== undefined) ??
    reports.find(({ state }) => state === 'refused' || state === 'rolledBack');
  if (ended !== undefined) return failed(ended.reason ?? 'CopyFailed', ended.message ?? 'An agent gave up the copy');
  if (transfer.stage === 'Starting') return awaitAgent(attempt);
  if (transfer.stage === 'Offered') return awaitAdmission(attempt, other);
  return findInterruption(transfer, other) ?? followCopy(attempt, other);
}

/** The receiver's is first, because it knows more about a failed write. */
function listReports({ backup, transfer, own, other }: BackupAttempt): TransferReport[] {
  const sides = isComplete(backup) ? [other?.instance, own] : [own, other?.instance];
  return sides.flatMap((side) => reportOf(side, transfer.id) ?? []);
}

/** The claim has the disk, so the VM no longer matters. */
function awaitChecksum(attempt: BackupAttempt): Outcome {
  const { backup, transfer, own } = attempt;
  const report = reportOf(own, transfer.id);
  if (report?.reason !== undefined) return failed(report.reason, report.message ?? 'The disk could not be read back');
  if (report?.state === 'accepted' && !report.isChecking) return { kind: 'succeeded', checksum: report.checksum };
  if (!isAlive(own.pod) || own.isNodeDown) return podLost(backup);
  if (transfer.stage !== 'Sent')
    return awaitChecksum({ ...attempt, transfer: { ...restartWait(attempt), stage: 'Sent' } });
  const message = `Pod ${backupPodName(backup.metadata.name)} is reading the disk back. The VM is no longer needed`;
  return wait(attempt, { reason: READING_BACK, message }, report?.isChecking ? undefined : transfer.since);
}

const restartWait = ({ transfer, options }: BackupAttempt): BackupTransfer => ({
  ...transfer,
  since: new Date(options.nowMs).toISOString(),
});

function awaitAgent(attempt: BackupAttempt): Outcome {
  const { agent } = attempt.own;
  if (agent?.state !== 'stopped') return wait(attempt, explainStart(attempt), attempt.transfer.since);
  return enter(attempt, 'Offered');
}

function explainStart(attempt: BackupAttempt): Cause {
  const { backup } = attempt;
  const { pod, agent } = attempt.own;
  const subject = `Pod ${backupPodName(backup.metadata.name)}`;
  const scheduled = pod && conditionOf(pod, 'PodScheduled');
  if (scheduled?.status === 'False' && scheduled.message?.includes('unbound immediate PersistentVolumeClaims'))
    return explainUnboundVolumeClaim(attempt, backup.status.claimName);
  if (scheduled?.status === 'False')
    return { reason: 'Unschedulable', message: `${subject} cannot be scheduled: ${scheduled.message}` };
  if (agent?.state === 'failed')
    return { reason: agent.reason ?? 'AgentError', message: `${subject}: ${agent.message}` };
  const message = `${subject} has not reported. If this lasts, see its events, and check that NetworkPolicies let it reach the API server`;
  return (pod && findContainerProblem(pod)) ?? { reason: 'WaitingForPod', message };
}

function awaitAdmission(attempt: BackupAttempt, { vm, instance }: ObservedVm): Outcome {
  if (vm.status?.activeCopy?.id === attempt.transfer.id) return enter(attempt, 'Admitted', instance?.pod?.metadata.uid);
  const { backup, other, options } = attempt;
  const obstacle = findCopyObstacle(vm, instance, isComplete(backup) ? 'Target' : 'Source', backup);
  // In a restore, the other VM is not the one that the backup is tied to.
  const cause = isComplete(backup) ? undefined : findDeletionFailure(backup, other, obstacle, options);
  return cause === undefined ? wait(attempt, obstacle) : { kind: 'failed', cause };
}

/** While data flows, it is the sending agent that gives up on a receiver that makes no progress. */
function followCopy(attempt: BackupAttempt, { instance }: ObservedVm): Outcome {
  const { backup, transfer, own } = attempt;
  const pods = `${instance?.pod?.metadata.name} and ${backupPodName(backup.metadata.name)}`;
  const sender = reportOf(isComplete(backup) ? own : instance, transfer.id)?.state;
  if (transfer.stage === 'Sent') {
    const message = `The receiving agent has not confirmed the disk. If this lasts, see the logs of the pods ${pods}`;
    return wait(attempt, { reason: 'AwaitingConfirmation', message }, transfer.since);
  }
  if (sender === 'yielded') return enter(attempt, 'Sent', transfer.podUid);
  if (transfer.stage === 'Copying') return { kind: 'open', transfer };
  if (sender === 'copying') return enter(attempt, 'Copying', transfer.podUid);
  if (reportOf(own, transfer.id)?.isChecking) return wait(attempt, CHECKING);
  if (transfer.reason === CHECKING.reason) return enter(attempt, 'Admitted', transfer.podUid);
  const message = `The agents have not connected. If this lasts, check that NetworkPolicies allow traffic between the pods ${pods}`;
  return wait(attempt, { reason: 'Connecting', message }, transfer.since);
}
