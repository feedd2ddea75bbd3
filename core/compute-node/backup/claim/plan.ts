/** The life of a backup in a claim: it is taken once, and then serves restores until it is deleted. */
import type { BackupStatus } from '../../../../crds/compute/compute-node-backup.ts';
import { isTerminating } from '../../../pods/predicates.ts';
import { type Backup, type BackupPlanOptions, type BackupSummary, isComplete } from '../../../restic/backup.ts';
import { BACKUP_FINALIZER } from '../../../restic/names.ts';
import { DISK_MISSING } from '../../protocol.ts';
import { DISK_DAMAGED } from '../../transfer.ts';
import { type BackupDecision, summarizeDeletion } from '../decision.ts';
import type { BackupObservation } from '../observation.ts';
import { adoptVolumeClaim } from './record.ts';
import { advanceRestores, listDependents } from './restores.ts';
import { sharesNode } from './shared-node.ts';
import { nextBackupStep } from './steps.ts';
import { advanceBackup } from './take.ts';

export function planClaimBackup(
  initial: Backup,
  observation: BackupObservation,
  options: BackupPlanOptions,
): BackupDecision {
  const adopted = adoptVolumeClaim(initial, observation.found);
  // The objects that were observed are those of the status before the adoption.
  if (adopted !== initial.status)
    return planClaimBackup({ ...initial, status: adopted }, { cluster: { kind: 'stale' }, vms: [] }, options);
  const backup: Backup = { ...initial, status: advance(initial, observation, options) };
  const claimName = isClaimRemoved(backup, observation) ? undefined : backup.status.claimName;
  return {
    backup: { ...backup, status: { ...backup.status, claimName } },
    summary: summarize(backup, observation),
    step: nextBackupStep(backup, observation),
    warning: sharesNode(backup, observation),
  };
}

function advance(backup: Backup, observation: BackupObservation, options: BackupPlanOptions): BackupStatus {
  const { metadata, status } = backup;
  const { cluster, vms } = observation;
  if (!isComplete(backup)) {
    if (metadata.finalizers?.includes(BACKUP_FINALIZER)) return advanceBackup(backup, observation, options);
    return status.reason === 'WaitingForController' ? { ...status, reason: undefined, message: undefined } : status;
  }
  if (cluster.kind !== 'objects') return status;
  // A claim that returns may have the disk.
  if (lacksVolumeClaim(backup, observation))
    return {
      ...status,
      transfer: undefined,
      failedRestores: undefined,
      isDiskMissing: undefined,
      isDamaged: undefined,
      node: undefined,
    };
  if (status.isDiskMissing || status.isDamaged) return status;
  const found = { ...status, clusterUid: cluster.clusterUid, node: cluster.claimNode };
  return { ...found, ...advanceRestores({ ...backup, status: found }, cluster, vms, options) };
}

const lacksVolumeClaim = ({ status }: Backup, { cluster }: BackupObservation): boolean =>
  cluster.kind === 'objects' && !cluster.claims.includes(status.claimName ?? '');

const isClaimRemoved = (backup: Backup, observation: BackupObservation): boolean =>
  backup.status.phase === 'Failed' && lacksVolumeClaim(backup, observation);

function summarize(backup: Backup, observation: BackupObservation): BackupSummary {
  const { phase = 'Pending', reason, message, claimName, cluster } = backup.status;
  if (isTerminating(backup)) return summarizeDeletion(backup, observation, findReader(backup, observation));
  if (!isComplete(backup)) return { phase, reason, message };
  if (observation.cluster.kind === 'stale' && (phase === 'Lost' || phase === 'Unknown'))
    return { phase, reason, message };
  if (observation.cluster.kind === 'unreachable') {
    const { kind: _kind, ...cause } = observation.cluster;
    return { phase: cause.reason === 'ClusterNotFound' ? 'Lost' : 'Unknown', ...cause };
  }
  if (backup.status.isDiskMissing)
    return {
      phase: 'Lost',
      reason: DISK_MISSING,
      message: `PersistentVolumeClaim ${claimName} in cluster ${cluster} has no disk`,
    };
  if (backup.status.isDamaged)
    return {
      phase: 'Lost',
      reason: DISK_DAMAGED,
      message: `PersistentVolumeClaim ${claimName} in cluster ${cluster} has damaged data. Restore another backup`,
    };
  if (lacksVolumeClaim(backup, observation))
    return {
      phase: 'Lost',
      reason: 'ClaimMissing',
      message: `PersistentVolumeClaim ${claimName} in cluster ${cluster} is gone, or belongs to another backup`,
    };
  return { phase: 'Completed' };
}

function findReader(backup: Backup, observation: BackupObservation): string | undefined {
  if (!isComplete(backup) || lacksVolumeClaim(backup, observation)) return undefined;
  return listDependents(backup, observation.vms)
    .map(({ vm }) => vm.metadata.name)
    .sort()[0];
}
