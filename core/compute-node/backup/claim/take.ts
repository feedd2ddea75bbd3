/** Takes a backup into a claim. */
import type { ComputeNode } from '../../../../crds/compute/compute-node.ts';
import type { BackupStatus } from '../../../../crds/compute/compute-node-backup.ts';
import type { Cause } from '../../../cause.ts';
import { explainDeadNode } from '../../../pods/container-problems.ts';
import { isTerminating } from '../../../pods/predicates.ts';
import type { Backup, BackupPlanOptions } from '../../../restic/backup.ts';
import { READING_BACK } from '../active-copy.ts';
import { newTransfer } from '../attempt.ts';
import { listExcludedDisks } from '../disks.ts';
import { newVolumeClaimName } from '../names.ts';
import { type BackupObservation, findTransferVm, type ObservedVm } from '../observation.ts';
import { findDeletionFailure, findDiskFailure, findVmObstacle, rootSizeOf } from '../obstacles.ts';
import { reportOf } from '../reports.ts';
import { awaitRestart, interrupt } from '../restart.ts';
import { advanceAttempt } from './attempt.ts';

const ENDED = { transfer: undefined, progress: undefined };
/** All that the VM's agent can say if the node of the backup's pod dies. */
const LOST_TARGET_REASONS = new Set(['CopyStalled', 'CopyFailed', 'GuestBlocked', 'TargetUnreachable']);

export function advanceBackup(
  backup: Backup,
  observation: BackupObservation,
  options: BackupPlanOptions,
): BackupStatus {
  const { status } = backup;
  const { cluster, vms } = observation;
  if (status.phase === 'Failed') return { ...status, ...ENDED, ...findLateCause(status, cluster) };
  if (isTerminating(backup)) return { ...status, ...ENDED };
  const failure = status.transfer?.reason === READING_BACK ? undefined : findDiskFailure(backup, vms[0]);
  if (failure !== undefined) return { ...status, ...ENDED, phase: 'Failed', ...failure };
  if (status.transfer === undefined)
    return awaitRestart(backup, observation, options) ?? begin(backup, vms[0], options);
  if (cluster.kind === 'unreachable') return { ...status, reason: cluster.reason, message: cluster.message };
  if (cluster.kind !== 'objects') return status;
  const other = findTransferVm(backup, vms);
  const attempt = { backup, transfer: status.transfer, own: cluster, other, options };
  const outcome = advanceAttempt(attempt);
  const interrupted = outcome.kind === 'succeeded' ? undefined : interrupt(attempt, outcome);
  if (interrupted !== undefined) return interrupted;
  if (outcome.kind === 'failed') return { ...status, ...ENDED, phase: 'Failed', ...outcome.cause };
  // The disk can still grow while the copy waits. What the VM does after the copy is not in the backup.
  const described = other && status.transfer.reason !== READING_BACK ? describeVm(other.vm) : undefined;
  const current = { ...status, ...described, ...reportOf(other?.instance, status.transfer.id)?.capture };
  if (outcome.kind === 'succeeded')
    return { ...current, ...ENDED, checksum: outcome.checksum, completedAt: new Date(options.nowMs).toISOString() };
  const { transfer } = outcome;
  const sent = reportOf(other?.instance, transfer.id)?.progress;
  const progress = sent && { diskBytes: sent.diskBytes, diskTotalBytes: sent.diskTotalBytes };
  const phase = transfer.stage === 'Copying' || transfer.stage === 'Sent' ? 'Copying' : 'Pending';
  return { ...current, transfer, progress, phase, reason: transfer.reason, message: transfer.message };
}

/** The agent gives up before Kubernetes reports a dead node. The deleted pod remains, because no kubelet ends it. */
function findLateCause({ reason = '' }: BackupStatus, cluster: BackupObservation['cluster']): Cause | undefined {
  if (cluster.kind !== 'objects' || !cluster.isNodeDown || !LOST_TARGET_REASONS.has(reason)) return undefined;
  return cluster.pod && explainDeadNode(cluster.pod);
}

function begin(backup: Backup, source: ObservedVm | undefined, options: BackupPlanOptions): BackupStatus {
  const obstacle = findVmObstacle(backup, source);
  const failure = findDeletionFailure(backup, source, obstacle, options);
  if (failure !== undefined) return { ...backup.status, phase: 'Failed', ...failure };
  const placement = source?.vm.status?.placement;
  const pending: BackupStatus = { ...backup.status, phase: 'Pending', reason: undefined, message: undefined };
  if (obstacle !== undefined || source === undefined || placement === undefined) return { ...pending, ...obstacle };
  const transfer = newTransfer(source, options);
  const { cluster, clusterUid } = placement;
  const claimName = newVolumeClaimName(backup.metadata, backup.status.restarts?.count);
  return { ...pending, ...describeVm(source.vm), startedAt: transfer.since, cluster, clusterUid, claimName, transfer };
}

function describeVm(vm: ComputeNode): Pick<BackupStatus, 'sizeGiB' | 'firmware' | 'source'> {
  const { uuid = '', mac = '', firmware } = vm.status ?? {};
  return { sizeGiB: rootSizeOf(vm), firmware, source: { uuid, mac, skippedDataDisks: listExcludedDisks(vm) } };
}
