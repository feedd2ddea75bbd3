/** Takes a backup. There is one attempt: a later one would not have the state that was asked for. */
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { BackupStatus } from '../../../crds/compute/compute-node-backup.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { CLAIMS_UNKNOWN } from '../disks/resolve.ts';
import type { Cause } from '../observation.ts';
import { findCopyObstacle } from './active-copy.ts';
import { advanceAttempt, newTransfer } from './attempt.ts';
import { newClaimName } from './names.ts';
import {
  type Backup,
  type BackupObservation,
  type BackupPlanOptions,
  findTransferVm,
  type ObservedVm,
} from './observation.ts';
import { reportOf } from './reports.ts';

const ENDED = { transfer: undefined, progress: undefined };

export function advanceBackup(
  backup: Backup,
  observation: BackupObservation,
  options: BackupPlanOptions,
): BackupStatus {
  const { status } = backup;
  const { cluster, vms } = observation;
  if (status.phase === 'Failed' || isTerminating(backup)) return { ...status, ...ENDED };
  if (status.transfer === undefined) return begin(backup, vms[0], options);
  if (cluster.kind === 'unreachable') return { ...status, reason: cluster.reason, message: cluster.message };
  if (cluster.kind !== 'objects') return status;
  const other = findTransferVm(backup, vms);
  const outcome = advanceAttempt({ backup, transfer: status.transfer, own: cluster, other, options });
  if (outcome.kind === 'failed') return { ...status, ...ENDED, phase: 'Failed', ...outcome.cause };
  // The disk can still grow while the copy waits.
  const current = { ...status, ...(other && describeVm(other.vm)) };
  if (outcome.kind === 'succeeded') return { ...current, ...ENDED, completedAt: new Date(options.nowMs).toISOString() };
  const { transfer } = outcome;
  const sent = reportOf(other?.instance, transfer.id)?.progress;
  const progress = sent && { diskBytes: sent.diskBytes, diskTotalBytes: sent.diskTotalBytes };
  const phase = transfer.stage === 'Copying' || transfer.stage === 'Sent' ? 'Copying' : 'Pending';
  return { ...current, transfer, progress, phase, reason: transfer.reason, message: transfer.message };
}

function begin(backup: Backup, source: ObservedVm | undefined, options: BackupPlanOptions): BackupStatus {
  const obstacle = findObstacle(backup, source);
  const placement = source?.vm.status?.placement;
  const pending: BackupStatus = { ...backup.status, phase: 'Pending', reason: undefined, message: undefined };
  if (obstacle !== undefined || source === undefined || placement === undefined) return { ...pending, ...obstacle };
  const transfer = newTransfer(source, options);
  const { cluster, clusterUid } = placement;
  const claimName = newClaimName(backup.metadata);
  return { ...pending, ...describeVm(source.vm), startedAt: transfer.since, cluster, clusterUid, claimName, transfer };
}

function findObstacle({ spec }: Backup, source: ObservedVm | undefined): Cause | undefined {
  const subject = `spec.computeNode: ComputeNode ${spec.computeNode}`;
  if (source === undefined) return { reason: 'ComputeNodeNotFound', message: `${subject} does not exist` };
  const { vm, instance } = source;
  const obstacle = findCopyObstacle(vm, instance, 'Source');
  if (obstacle !== undefined) return obstacle;
  if (instance?.claims === undefined) return { reason: 'ClaimsUnknown', message: `${subject}: ${CLAIMS_UNKNOWN}` };
  if (sizeOf(vm) !== undefined) return undefined;
  return { reason: 'DiskSizeUnknown', message: `${subject} has not reported the size of its disk. Start it once` };
}

/** A VM that only an agent of 0.2 has run may not have reported a size. */
const sizeOf = ({ spec, status }: ComputeNode): number | undefined => status?.rootSizeGiB ?? spec.root.sizeGiB;

function describeVm(vm: ComputeNode): Pick<BackupStatus, 'sizeGiB' | 'firmware' | 'source'> {
  const { uuid = '', mac = '', firmware, placement } = vm.status ?? {};
  const skippedDataDisks = placement?.machine?.dataDisks?.map(({ name }) => name);
  return { sizeGiB: sizeOf(vm), firmware, source: { uuid, mac, skippedDataDisks } };
}
