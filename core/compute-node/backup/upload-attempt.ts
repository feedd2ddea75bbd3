/**
 * Follows the restic pod of a backup, and the VM that it reads. Until the stage `Copying` the pod has read nothing, so the
 * attempt can be withdrawn and made again. From `Sent` on, the pod has all disks and the VM does not matter.
 */

import type { Cause } from '../../cause.ts';
import { outcomeOf, type TaskOutcome } from '../../restic/outcome.ts';
import type { ListedSnapshot, ResticReport } from '../../restic/protocol.ts';
import { findRepositoryObstacle, type ObservedRepository } from '../../restic/queue.ts';
import { listDiskFiles, UEFI_FILE } from '../../restic/record.ts';
import {
  awaitPod,
  type BackupAttempt,
  enter,
  explainUnboundVolumeClaim,
  failed,
  findInterruption,
  podLost,
  type Unfinished,
  vmDeleted,
  wait,
} from './attempt.ts';
import { backupPodName, stageVolumeClaimName } from './names.ts';
import { type BackupObjects, isPodOfTransfer, type ObservedVm } from './observation.ts';
import { findExportObstacle } from './obstacles.ts';
import { snapshotReportOf } from './reports.ts';
import { hashDisks } from './upload-task.ts';

interface UploadAttempt extends BackupAttempt {
  own: BackupObjects;
  repository: ObservedRepository;
}

type UploadOutcome = Unfinished | { kind: 'succeeded'; snapshot: ListedSnapshot } | { kind: 'withdrawn'; cause: Cause };

/** The reader notices a broken export first, but only the VM's agent can say why it broke. */
const AGENT_REPORT_GRACE_MS = 5_000;
/** A lost connection can mean a dead node, which Kubernetes by default reports after 50 s. */
const NODE_REPORT_GRACE_MS = 60_000;
const CONNECTION_REASONS = new Set(['SnapshotBroken', 'SourceUnreachable']);

const DISKS_CHANGED: Cause = {
  reason: 'DisksChanged',
  message: "The VM's pod or disks changed before they were read, so the backup begins again",
};

export function advanceUploadAttempt(attempt: UploadAttempt): UploadOutcome {
  const { backup, transfer, own, other, options } = attempt;
  const task = own.pod && isPodOfTransfer(backup, own.pod) ? outcomeOf({ ...own, pod: own.pod }, options) : undefined;
  if (task?.kind === 'succeeded') return checkSnapshot(attempt, task.report);
  if (transfer.stage === 'Sent') {
    if (task === undefined) return podLost(backup);
    return task.kind === 'failed' ? { kind: 'failed', cause: task.cause } : { kind: 'open', transfer };
  }
  if (task?.kind === 'running' && task.report.state === 'running') return enter(attempt, 'Sent');
  if (other === undefined) return vmDeleted(transfer);
  const exported = snapshotReportOf(other.instance, transfer.id);
  if (exported?.state === 'failed')
    return failed(exported.reason ?? 'SnapshotFailed', exported.message ?? "The VM's agent gave up the export");
  if (transfer.stage === 'Copying') return findInterruption(transfer, other) ?? followStaging(attempt, task);
  const cause = findWithdrawal(attempt, other);
  return cause === undefined ? followStart(attempt, other, task) : { kind: 'withdrawn', cause };
}

/** A pod that waited for a busy VM would hold a turn, and run into its own time limit. */
function findWithdrawal({ backup, transfer, repository }: UploadAttempt, source: ObservedVm): Cause | undefined {
  if (hashDisks(source) !== transfer.disksHash) return DISKS_CHANGED;
  if (transfer.stage === 'Creating')
    return findExportObstacle(backup, source) ?? findRepositoryObstacle(backup, repository);
  const isAdmitted = source.vm.status?.activeCopy?.id === transfer.id;
  return transfer.stage === 'Offered' && !isAdmitted ? findExportObstacle(backup, source) : undefined;
}

function followStart(attempt: UploadAttempt, source: ObservedVm, task: TaskOutcome | undefined): Unfinished {
  const { backup, transfer } = attempt;
  const { stepError } = backup.status;
  if (task === undefined) return transfer.stage === 'Creating' ? awaitPod(attempt) : podLost(backup);
  if ('cause' in task) {
    const { reason, message } = stepError ?? explainStart(attempt, task.cause);
    return task.kind === 'failed' ? failed(reason, message) : wait(attempt, { reason, message });
  }
  if (transfer.stage === 'Offered' || transfer.stage === 'Admitted') return awaitExport(attempt, source);
  const { readerKey } = task.report;
  if (readerKey !== undefined) return enter({ ...attempt, transfer: { ...transfer, readerKey } }, 'Offered');
  const message = `Pod ${backupPodName(backup.metadata.name)} is not ready to read the disks. If this lasts, see its log`;
  return wait(attempt, { reason: 'WaitingForPod', message }, transfer.since);
}

/** A claim can also be waiting for a pod that fits nowhere, so the scheduler's message stays. */
function explainStart(attempt: UploadAttempt, cause: Cause): Cause {
  const { backup, own } = attempt;
  if (own.isStageBound || own.pod?.spec.nodeName !== undefined || cause.reason === 'PodLost') return cause;
  const { reason, message } = explainUnboundVolumeClaim(attempt, stageVolumeClaimName(backup.metadata.name));
  return {
    reason,
    message: cause.reason === 'Unschedulable' && !own.missingClass ? `${message}. ${cause.message}` : message,
  };
}

function awaitExport(attempt: UploadAttempt, source: ObservedVm): Unfinished {
  const { transfer } = attempt;
  const { vm, instance } = source;
  if (transfer.stage === 'Admitted') {
    const interruption = findInterruption(transfer, source);
    if (interruption !== undefined) return interruption;
  }
  if (vm.status?.activeCopy?.id === transfer.id) {
    const stage = snapshotReportOf(instance, transfer.id)?.state === 'exported' ? 'Copying' : 'Admitted';
    if (stage !== transfer.stage) return enter(attempt, stage, instance?.pod?.metadata.uid);
  }
  const message = `ComputeNode ${vm.metadata.name} has not exported its disks. If this lasts, see its status and its agent's log`;
  return wait(attempt, { reason: 'WaitingForSnapshot', message }, transfer.since);
}

function followStaging(attempt: UploadAttempt, task: TaskOutcome | undefined): Unfinished {
  const { backup, transfer, options } = attempt;
  if (task === undefined) return podLost(backup);
  if ('cause' in task) {
    const since = transfer.reason === task.cause.reason ? transfer.since : new Date(options.nowMs).toISOString();
    const timeoutMs = CONNECTION_REASONS.has(task.cause.reason) ? NODE_REPORT_GRACE_MS : AGENT_REPORT_GRACE_MS;
    const brief = { ...options, timeoutMs };
    return wait({ ...attempt, transfer: { ...transfer, since }, options: brief }, task.cause, since);
  }
  if (task.report.state === 'staging') return wait(attempt, undefined);
  const message = `Pod ${backupPodName(backup.metadata.name)} has not begun to read the disks. If this lasts, check that NetworkPolicies let it reach the VM's pod`;
  return wait(attempt, backup.status.stepError ?? { reason: 'Connecting', message }, transfer.since);
}

function checkSnapshot({ backup, transfer }: UploadAttempt, { snapshot }: ResticReport): UploadOutcome {
  const reason = 'SnapshotIncomplete';
  if (snapshot?.record.attempt !== transfer.id || !('vm' in snapshot.record))
    return failed(reason, `Pod ${backupPodName(backup.metadata.name)} reported no snapshot of this backup`);
  const { vm, files } = snapshot.record;
  const expected = [...listDiskFiles(vm), ...(backup.status.firmware === 'UEFI' ? [UEFI_FILE] : [])];
  const missing = expected.filter((file) => !files.some(({ name }) => name === file));
  if (missing.length === 0) return { kind: 'succeeded', snapshot };
  return failed(reason, `Snapshot ${snapshot.id} lacks ${missing.join(', ')}`);
}
