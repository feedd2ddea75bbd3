/**
 * A VM with `spec.image.backup`, or one that is restored in place from a backup in a claim. Its definition has `requireDisk`,
 * so its agent reports a missing disk until a copy has brought one. That report is the only record of whether the
 * restore is still to be done.
 */

import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Cause } from '../../cause.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { isComplete } from '../../restic/backup.ts';
import { isGoodBackup } from '../../restic/listed.ts';
import { tookDiskBack } from '../disks/disk.ts';
import type { Instance, Vm, VmObservation } from '../observation.ts';
import { DISK_MISSING, type PowerStatus } from '../protocol.ts';
import { pendingRootCopy } from '../restore/earlier-disks.ts';
import { reportOf } from './reports.ts';

type Summary = Cause & { phase: 'Pending' | 'Provisioning' | 'Failed' };

const BACKUP_NOT_READY = 'BackupNotReady';
const BACKUP_NOT_FOUND = 'BackupNotFound';
/** The reasons of `findBackupProblem` that a change of the backup can end. */
export const BACKUP_REASONS = [BACKUP_NOT_READY, BACKUP_NOT_FOUND, 'BackupUnusable'] as const;

/** The name of the backup, until the VM has booted or `status.restore` has taken over. An existing root disk is used as it is. */
export function backupToRestore(vm: ComputeNode): string | undefined {
  const { spec, status } = vm;
  const hasDisk = status?.bootCount || status?.restore || spec.root.disk !== undefined || tookDiskBack(vm);
  return pendingRootCopy(vm) ?? (hasDisk ? undefined : spec.image?.backup);
}

const fieldOf = (vm: ComputeNode): string => (pendingRootCopy(vm) === undefined ? 'spec.image.backup' : 'backup');

export const lacksDisk = ({ state, reason, transfer }: PowerStatus): boolean =>
  state === 'failed' && reason === DISK_MISSING && transfer?.state !== 'accepted';

/** Why the VM cannot be restored from the backup that it names. One that is being deleted still serves placed VMs. */
export function findBackupProblem(vm: ComputeNode, backup: ComputeNodeBackup | undefined): Cause | undefined {
  const subject = `${fieldOf(vm)}: ComputeNodeBackup ${backupToRestore(vm) ?? vm.spec.image?.backup}`;
  const placement = vm.status?.placement;
  if (backup === undefined) return { reason: BACKUP_NOT_FOUND, message: `${subject} does not exist` };
  if (isTerminating(backup) && placement === undefined)
    return { reason: BACKUP_NOT_FOUND, message: `${subject} is being deleted` };
  if (backup.spec.claim !== undefined) return { reason: 'BackupUnusable', message: `${subject} is that of a claim` };
  const { phase, message, sizeGiB = 0, cluster, clusterUid, snapshot } = backup.status ?? {};
  if (phase === 'Failed' || phase === 'Lost')
    return { reason: 'BackupUnusable', message: `${subject} is ${phase}: ${message}` };
  if (!isComplete(backup)) return { reason: BACKUP_NOT_READY, message: `${subject} is not complete yet` };
  if (snapshot !== undefined && !isGoodBackup(backup))
    return {
      reason: 'BackupUnusable',
      message: `${subject} ${snapshot.problem ? `has the problem ${snapshot.problem}` : 'is being forgotten'}`,
    };
  if (snapshot === undefined && (placement?.clusterUid ?? clusterUid) !== clusterUid)
    return { reason: 'BackupUnusable', message: `${subject} is in another cluster, ${cluster}. Create the VM again` };
  const wantedGiB = vm.spec.root.sizeGiB ?? sizeGiB;
  if (wantedGiB >= sizeGiB) return undefined;
  return {
    reason: 'DiskTooSmall',
    message: `spec.root.sizeGiB is ${wantedGiB}, but the disk in ${fieldOf(vm)} has ${sizeGiB} GiB`,
  };
}

/** Undefined unless the VM waits for its disk. */
export function summarizeRestore(vm: Vm, observation: VmObservation): Summary | undefined {
  const summary = backupToRestore(vm) === undefined ? undefined : summarizeCopy(vm, observation);
  if (summary === undefined) return undefined;
  const isOfCopy = summary.reason === 'RestoringBackup' || summary.reason === 'RestoreFailed';
  return { ...summary, message: `${isOfCopy ? `${fieldOf(vm)}: ` : ''}${summary.message}` };
}

function summarizeCopy(vm: Vm, observation: VmObservation): Summary | undefined {
  const { stepError, activeCopy, power } = vm.status;
  if (observation.kind === 'unplaced') return stepError && toSummary(stepError, 'Pending');
  if (observation.kind !== 'instance' || observation.node !== 'Ready' || power.state !== 'Running') return undefined;
  const { pod, agent, backups } = observation;
  if (pod === undefined || isTerminating(pod)) return undefined;
  if (activeCopy !== undefined && reportOf(backups?.peer, activeCopy.id)?.isChecking)
    return restoring("Checking the backup's data");
  if (activeCopy !== undefined) return restoring(`Copying the disk${describeProgress(activeCopy.id, observation)}`);
  if (agent === undefined || !lacksDisk(agent)) return undefined;
  const problem = findBackupProblem(vm, backups?.image);
  return problem === undefined ? summarizeWait(vm, backups?.image) : toSummary(problem, 'Provisioning');
}

/** A backup that is applied together with the VM may not exist yet. */
const toSummary = ({ reason, message }: Cause, waiting: Summary['phase']): Summary => ({
  phase: reason === BACKUP_NOT_READY || reason === BACKUP_NOT_FOUND ? waiting : 'Failed',
  reason,
  message,
});

const restoring = (text: string): Summary => ({
  phase: 'Provisioning',
  reason: 'RestoringBackup',
  message: text,
});

function describeProgress(id: string, { backups }: Instance): string {
  const progress = reportOf(backups?.peer, id)?.progress;
  return progress?.diskTotalBytes ? `, ${Math.floor((100 * progress.diskBytes) / progress.diskTotalBytes)}%` : '';
}

function summarizeWait({ metadata: { uid } }: Vm, backup: ComputeNodeBackup | undefined): Summary {
  const { transfer, failedRestores } = backup?.status ?? {};
  const failure = failedRestores?.find(({ computeNodeUid }) => computeNodeUid === uid);
  if (failure !== undefined) {
    const message = `the restore is retried after ${failure.reason}: ${failure.message}`;
    return { phase: 'Failed', reason: 'RestoreFailed', message };
  }
  if (transfer !== undefined && transfer.computeNodeUid !== uid)
    return restoring(`Waiting for the restore of ComputeNode ${transfer.computeNode}`);
  return restoring(transfer?.message ?? `Waiting for ComputeNodeBackup ${backup?.metadata.name} to start its pod`);
}
