/** A ComputeNodeBackup has a workflow while it is being taken, restored or deleted. */
import { listBackupsFor, listBackupsIn } from '../../../activities/compute-node/backup/indexes.ts';
import { backupNeedsSync } from '../../../activities/compute-node/backup/sync.ts';
import { findImageBackup } from '../../../activities/compute-node/backup/vm-backups.ts';
import type { VmPorts } from '../../../activities/compute-node/ports.ts';
import { isSettled } from '../../../core/compute-node/backup/plan.ts';
import { formatErrorLine } from '../../../core/errors.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { computeNodeBackups } from '../../../kubernetes/resource-types.ts';
import { computeNodeBackupId, computeNodeId } from '../../../workflows/ids.ts';
import type { Controller } from '../../dispatch/controller.ts';
import { WorkflowIds } from '../../dispatch/workflow-ids.ts';
import type { VmChange, VmChanges } from '../changes.ts';

const IDS = new WorkflowIds([computeNodeBackups.kind], computeNodeBackupId);
/** The agents exchange several reports before a copy begins. */
const REQUEST_INTERVAL_MS = 250;
/** Finds timeouts, due retries, and changes of claims, nodes and clusters. */
const SCAN_INTERVAL_MS = 5_000;

const idOf = ({ metadata }: ComputeNodeBackup): string => computeNodeBackupId(metadata);

export function createBackupController(ports: VmPorts, changes: VmChanges): Controller {
  const needsSync = (backup: ComputeNodeBackup): boolean => {
    try {
      return backupNeedsSync(ports, backup);
    } catch (error) {
      ports.log.warn({ name: backup.metadata.name, problem: formatErrorLine(error) }, 'failed to check a backup');
      return false;
    }
  };
  return {
    workflow: {
      type: 'computeNodeBackup',
      ids: IDS,
      start({ namespace, name }, { reason }) {
        const backup = ports.backups.get({ namespace, name });
        if (backup === undefined) return 'deleted';
        return {
          args: [{ namespace, name }],
          wake: { uid: backup.metadata.uid ?? '', reason },
          summary: `ComputeNodeBackup ${namespace}/${name}`,
          workload: computeNodeId({ namespace, name: backup.spec.computeNode }),
        };
      },
    },
    watch: (queue) => [
      changes.listen((change) => {
        for (const backup of listAffected(ports, change).filter(needsSync))
          queue.enqueue(idOf(backup), change.kind, 'object');
        if (change.kind !== 'backup' || ports.backups.get(change.backup) !== undefined) return;
        queue.enqueue(computeNodeBackupId(change.backup), 'deleted', 'object');
        queue.forget(computeNodeBackupId(change.backup));
      }),
    ],
    expectedIds: () => ports.backups.list().flatMap((backup) => (isSettled(backup) ? [] : idOf(backup))),
    scans: [{ everyMs: SCAN_INTERVAL_MS, find: () => ports.backups.list().filter(needsSync).map(idOf) }],
    requestIntervalMs: REQUEST_INTERVAL_MS,
  };
}

function listAffected(ports: VmPorts, change: VmChange): ComputeNodeBackup[] {
  if (change.kind === 'inventory') return [];
  if (change.kind === 'repository') return [...listBackupsIn(ports, change.repository)];
  if (change.kind === 'backup') return [ports.backups.get(change.backup) ?? []].flat();
  const vm = ports.computeNodes.get(change.vm);
  return [...listBackupsFor(ports, change.vm), (vm && findImageBackup(ports, vm)) ?? []].flat();
}
