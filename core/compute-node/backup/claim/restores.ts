/** Sends a completed backup to the VMs that wait for it. They take turns, because one pod at a time can mount the claim. */

import type { BackupStatus, FailedRestore } from '../../../../crds/compute/compute-node-backup.ts';
import type { Cause } from '../../../cause.ts';
import { isTerminating } from '../../../pods/predicates.ts';
import type { Backup, BackupPlanOptions } from '../../../restic/backup.ts';
import { backoffMs } from '../../../util/backoff.ts';
import { truncateText } from '../../../util/truncate.ts';
import { DISK_MISSING } from '../../protocol.ts';
import { DISK_DAMAGED } from '../../transfer.ts';
import { findCopyObstacle } from '../active-copy.ts';
import { newTransfer } from '../attempt.ts';
import { type BackupObjects, findTransferVm, type ObservedVm } from '../observation.ts';
import { reportOf } from '../reports.ts';
import { backupToRestore, findBackupProblem, lacksDisk } from '../restored-vm.ts';
import { advanceAttempt } from './attempt.ts';

const FIRST_RETRY_MS = 5_000;
const MAX_RETRY_MS = 300_000;
/** The limit of `status.failedRestores` in the schema. */
const MAX_FAILED_RESTORES = 32;
const MAX_MESSAGE_LENGTH = 1024;

/** The placed VMs that may still need the backup, even if they are stopped or too small. It is not deleted before them. */
export function listDependents({ status }: Backup, vms: readonly ObservedVm[]): ObservedVm[] {
  const isDependent = ({ vm }: ObservedVm): boolean =>
    backupToRestore(vm) !== undefined && !isTerminating(vm) && vm.status?.placement?.clusterUid === status.clusterUid;
  return status.isDiskMissing || status.isDamaged ? [] : vms.filter(isDependent);
}

/** The placed VMs that are being restored, or may ask for it without another request of a user. */
function listReaders(backup: Backup, vms: readonly ObservedVm[]): ObservedVm[] {
  return vms.filter(({ vm, instance }) => {
    const { placement, power, activeCopy } = vm.status ?? {};
    if (placement === undefined || isTerminating(vm) || findBackupProblem(vm, backup) !== undefined) return false;
    if (activeCopy?.role === 'Target') return true;
    if (backupToRestore(vm) === undefined || power?.state !== 'Running') return false;
    // For a moment after a failure, the agent reports that instead of the missing disk.
    if (failureOf({ vm }, backup.status.failedRestores ?? []) !== undefined) return true;
    const agent = instance?.agent;
    return agent === undefined || agent.sequence < power.sequence || lacksDisk(agent);
  });
}

/** The claim must exist. */
export function advanceRestores(
  backup: Backup,
  objects: BackupObjects,
  vms: readonly ObservedVm[],
  options: BackupPlanOptions,
): Pick<BackupStatus, 'transfer' | 'failedRestores' | 'isDiskMissing' | 'isDamaged'> {
  const { transfer, failedRestores = [] } = backup.status;
  const readers = listReaders(backup, vms);
  const failures = failedRestores.filter((each) => readers.some(({ vm }) => vm.metadata.uid === each.computeNodeUid));
  const result = (next: BackupStatus['transfer'], list = failures): ReturnType<typeof advanceRestores> => ({
    transfer: next,
    failedRestores: list.length === 0 ? undefined : list.slice(-MAX_FAILED_RESTORES),
  });
  if (transfer === undefined) {
    const next = chooseNext(readers, failures, options.nowMs);
    return result(next && newTransfer(next, options));
  }
  const ownReason = reportOf(objects, transfer.id)?.reason;
  if (ownReason === DISK_MISSING) return { ...result(undefined, []), isDiskMissing: true };
  if (ownReason === DISK_DAMAGED) return { ...result(undefined, []), isDamaged: true };
  const other = findTransferVm(backup, readers);
  if (other === undefined) return result(undefined);
  const outcome = advanceAttempt({ backup, transfer, own: objects, other, options });
  const ofOthers = failures.filter(({ computeNodeUid }) => computeNodeUid !== transfer.computeNodeUid);
  if (outcome.kind === 'succeeded') return result(undefined, ofOthers);
  if (outcome.kind === 'failed')
    return result(undefined, [...ofOthers, toFailure(other, outcome.cause, failures, options.nowMs)]);
  // A VM that cannot take up the offer must not hold up the others.
  const isRefused = outcome.transfer.stage === 'Offered' && outcome.transfer.reason !== undefined;
  return result(isRefused ? undefined : outcome.transfer);
}

const failureOf = ({ vm }: ObservedVm, failures: readonly FailedRestore[]): FailedRestore | undefined =>
  failures.find(({ computeNodeUid }) => computeNodeUid === vm.metadata.uid);

const toFailure = (target: ObservedVm, cause: Cause, earlier: FailedRestore[], nowMs: number): FailedRestore => ({
  computeNodeUid: target.vm.metadata.uid ?? '',
  attempts: (failureOf(target, earlier)?.attempts ?? 0) + 1,
  at: new Date(nowMs).toISOString(),
  reason: cause.reason,
  message: truncateText(cause.message, MAX_MESSAGE_LENGTH),
});

/** The VM that has waited longest since its creation or its last failure. */
function chooseNext(readers: ObservedVm[], failures: FailedRestore[], nowMs: number): ObservedVm | undefined {
  const isDue = (failure: FailedRestore | undefined): boolean =>
    failure === undefined ||
    nowMs - Date.parse(failure.at) >= backoffMs(failure.attempts - 1, FIRST_RETRY_MS, MAX_RETRY_MS);
  const order = (reader: ObservedVm): string =>
    `${failureOf(reader, failures)?.at ?? reader.vm.metadata.creationTimestamp} ${reader.vm.metadata.name}`;
  return readers
    .filter((each) => isDue(failureOf(each, failures)) && !findCopyObstacle(each.vm, each.instance, 'Target'))
    .toSorted((a, b) => (order(a) < order(b) ? -1 : 1))[0];
}
