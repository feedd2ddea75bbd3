/** In a run about drains of backups, nothing but evictions and crashes of the controller gets in a backup's way. */
import { backupPodName } from '../../../core/compute-node/backup/names.ts';
import { NAME_LABEL } from '../../../core/compute-node/names.ts';
import { isComplete } from '../../../core/restic/backup.ts';
import { computeNodeBackups, computeNodes, pods } from '../../../kubernetes/resource-types.ts';
import type { Cluster } from './cluster.ts';

/** Longer than the longest delay of a restart. */
const MAX_TICKS = 400;

export const BACKUP_SITUATIONS = [
  'a backup in a claim completed after a drain',
  'a backup in a repository completed after a drain',
];

const listUnfinished = ({ api }: Cluster) => api.list(computeNodeBackups).filter((backup) => !isComplete(backup));

/** The node has the pod of a backup, or that of its VM. */
export const servesBackup = (cluster: Cluster, node: string) =>
  listUnfinished(cluster).some(
    ({ metadata, spec, status }) =>
      status?.transfer &&
      cluster
        .listPodsOn(node)
        .some(
          ({ metadata: pod }) =>
            pod.name === backupPodName(metadata.name) || pod.labels?.[NAME_LABEL] === spec.computeNode,
        ),
  );

/** While the cordon lasts, only a VM that it keeps without a pod may lack its backup. After `uncordon`, none may. */
export async function checkBackupsComplete(cluster: Cluster, tick: () => Promise<void>, uncordon: () => void) {
  const { world, api } = cluster;
  const hasPod = (vm: string) =>
    api.list(pods).some(({ metadata, spec }) => metadata.labels?.[NAME_LABEL] === vm && spec.nodeName);
  for (const isCordoned of [true, false]) {
    if (!isCordoned) {
      uncordon();
      // After an eviction, such a VM waits for its owner.
      for (const vm of api.list(computeNodes))
        if (vm.spec.recoveryPolicy === 'Manual') await cluster.controller.send(vm, { name: 'start' });
    }
    const listLate = () => listUnfinished(cluster).filter(({ spec }) => !isCordoned || hasPod(spec.computeNode!));
    const mayComplete = () => listLate().some(({ status }) => status?.phase !== 'Failed');
    for (let left = MAX_TICKS; left > 0 && mayComplete(); left--) await tick();
    for (const { metadata, status } of listLate())
      world.violate(`backup ${metadata.name} is ${status?.phase} (${status?.reason}): ${status?.message}`);
  }
  for (const { spec, status } of api.list(computeNodeBackups))
    if (status?.restarts?.reason === 'NodeDrained') world.seen.push(BACKUP_SITUATIONS[spec.repository ? 1 : 0]!);
}
