/** A ComputeNodeBackup has a workflow while it is being taken, restored or deleted. */

import type { BackupPorts } from '../../activities/backups/ports.ts';
import { isSettled } from '../../core/restic/backup.ts';
import type { ComputeNodeBackup } from '../../crds/compute/compute-node-backup.ts';
import { computeNodeBackups } from '../../kubernetes/resource-types.ts';
import { computeNodeBackupId, computeNodeId, workloadId } from '../../workflows/ids.ts';
import type { Controller } from '../dispatch/controller.ts';
import { WorkflowIds } from '../dispatch/workflow-ids.ts';

const IDS = new WorkflowIds([computeNodeBackups.kind], computeNodeBackupId);
/** The agents exchange several reports before a copy begins. */
const REQUEST_INTERVAL_MS = 250;

/** When the backups of VMs, or those of claims, need their workflow. */
export interface BackupRequests extends Required<Pick<Controller, 'watch' | 'scans'>> {
  isOwn(backup: ComputeNodeBackup): boolean;
}

export const idOf = ({ metadata }: ComputeNodeBackup): string => computeNodeBackupId(metadata);

/** The object in whose audit the backup appears. */
function ownerOf(namespace: string, { spec }: ComputeNodeBackup): string | undefined {
  if (spec.computeNode !== undefined) return computeNodeId({ namespace, name: spec.computeNode });
  const [kind = '', name] = spec.atStop?.server.workload.split('/') ?? [];
  return name && workloadId({ kind, namespace, name });
}

export const createBackupController = ({ backups }: BackupPorts, parts: readonly BackupRequests[]): Controller => ({
  workflow: {
    type: 'computeNodeBackup',
    ids: IDS,
    start({ namespace, name }, { reason }) {
      const backup = backups.get({ namespace, name });
      if (backup === undefined) return 'deleted';
      return {
        args: [{ namespace, name }],
        wake: { uid: backup.metadata.uid ?? '', reason },
        summary: `ComputeNodeBackup ${namespace}/${name}`,
        workload: ownerOf(namespace, backup),
      };
    },
  },
  watch: (queue) => [
    ...parts.flatMap((part) => part.watch(queue)),
    backups.onChange(({ kind, object }) => {
      if (kind !== 'deleted') return;
      queue.enqueue(idOf(object), 'deleted', 'object');
      queue.forget(idOf(object));
    }),
  ],
  expectedIds: () =>
    backups
      .list()
      .flatMap((backup) => (isSettled(backup) || !parts.some((part) => part.isOwn(backup)) ? [] : idOf(backup))),
  scans: parts.flatMap((part) => part.scans),
  requestIntervalMs: REQUEST_INTERVAL_MS,
});
