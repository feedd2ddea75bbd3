/** Finds the backups of VMs whose workflow has something to do. */

import { listTurns } from '../../activities/backups/indexes.ts';
import { listBackupsFor } from '../../activities/compute-node/backup/indexes.ts';
import { backupNeedsSync } from '../../activities/compute-node/backup/sync.ts';
import { findImageBackup } from '../../activities/compute-node/backup/vm-backups.ts';
import type { VmPorts } from '../../activities/compute-node/ports.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { compareAge, isOpen } from '../../core/restic/backup.ts';
import { MAX_RUNNING_BACKUPS } from '../../core/restic/queue.ts';
import type { ComputeNodeBackup } from '../../crds/compute/compute-node-backup.ts';
import { type BackupRequests, idOf } from '../backups/controller.ts';
import type { VmChange, VmChanges } from './changes.ts';

/** Finds timeouts, due retries, and changes of claims, nodes, clusters and repositories. */
const SCAN_INTERVAL_MS = 5_000;

const isOwn = ({ spec }: ComputeNodeBackup): boolean => spec.computeNode !== undefined;

/** Plans a backup that has ended in a repository only after it, or the phase of that repository, has changed. */
function createSyncCheck(ports: VmPorts): (backup: ComputeNodeBackup) => boolean {
  const upToDate = new WeakMap<ComputeNodeBackup, string>();
  const repositoryPhaseOf = (backup: ComputeNodeBackup): string | undefined => {
    const { metadata, spec, status } = backup;
    if (spec.repository === undefined || isOpen(backup) || status?.clusterUid !== undefined) return undefined;
    if (!ports.repositories.in(metadata.namespace).isSynced) return 'NotSynced';
    return ports.repositories.get({ namespace: metadata.namespace, name: spec.repository })?.status?.phase ?? 'Missing';
  };
  return (backup) => {
    if (!isOwn(backup)) return false;
    const phase = repositoryPhaseOf(backup);
    if (phase !== undefined && upToDate.get(backup) === phase) return false;
    try {
      if (backupNeedsSync(ports, backup)) return true;
      if (phase !== undefined) upToDate.set(backup, phase);
    } catch (error) {
      ports.log.warn({ name: backup.metadata.name, problem: formatErrorLine(error) }, 'failed to check a backup');
    }
    return false;
  };
}

export function createVmBackupRequests(ports: VmPorts, changes: VmChanges): BackupRequests {
  const needsSync = createSyncCheck(ports);
  return {
    isOwn,
    watch: (queue) => [
      changes.listen((change) => {
        for (const backup of listAffected(ports, change).filter(needsSync))
          queue.enqueue(idOf(backup), change.kind, 'object');
      }),
    ],
    scans: [{ everyMs: SCAN_INTERVAL_MS, find: () => ports.backups.list().filter(needsSync).map(idOf) }],
  };
}

function listAffected(ports: VmPorts, change: VmChange): ComputeNodeBackup[] {
  if (change.kind === 'inventory' || change.kind === 'budgets') return [];
  // Every report of a restic pod is such a change, so all but the next in line are left to the scan.
  if (change.kind === 'repository')
    return listTurns(ports, change.repository).queued.toSorted(compareAge).slice(0, MAX_RUNNING_BACKUPS);
  if (change.kind === 'backup') return [ports.backups.get(change.backup) ?? []].flat();
  const vm = ports.computeNodes.get(change.vm);
  return [...listBackupsFor(ports, change.vm), (vm && findImageBackup(ports, vm)) ?? []].flat();
}
