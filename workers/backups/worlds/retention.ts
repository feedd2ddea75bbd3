/** The leader asks a repository to forget the backups that core/backups/worlds/retention.ts lets expire. */

import { planExpiry } from '../../../core/backups/worlds/retention.ts';
import { listOwnClaims } from '../../../core/backups/worlds/stops.ts';
import { isActive } from '../../../core/pods/predicates.ts';
import { isSettled } from '../../../core/restic/backup.ts';
import { FORGET_ANNOTATION } from '../../../core/restic/listed.ts';
import { earlyBackupOf } from '../../../core/restic/on-stop.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { remove } from '../../../kubernetes/idempotent-writes.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { computeNodeBackups, controllerRevisions, replicaSets } from '../../../kubernetes/resource-types.ts';
import { startLoop } from '../../reconcile-loop.ts';
import { observeStops, type StopPorts } from './stops.ts';

/** Each removal locks the repository, so several share one. */
const INTERVAL_MS = 600_000;

/** Returns the function that ends the leader's term. */
export function expireStopBackups(ports: StopPorts): () => void {
  const { client, servers } = ports;
  return startLoop({
    log: ports.log,
    failureMessage: 'failed to remove the old backups of a world; retrying',
    concurrency: 1,
    resyncMs: INTERVAL_MS,
    isEnabled: () => !ports.isStandby(),
    // The backups of a world that has no server stay, because its workload and its history may be gone.
    list: () => servers.list().map(({ metadata }) => metadata),
    async reconcile(key, signal) {
      const [pod, observation] = [servers.get(key), observeStops(ports, key.namespace)];
      if (pod === undefined || observation === undefined || !isActive(pod)) return;
      const hasRevision = async ({ spec: { atStop } }: ComputeNodeBackup): Promise<boolean> => {
        const { workload = '', revision: name = '' } = atStop?.server ?? {};
        const type = workload.startsWith('Deployment/') ? replicaSets : controllerRevisions;
        return (
          (await findObject<KubernetesObject>(client, type, { namespace: key.namespace, name }, { signal })) !==
          undefined
        );
      };
      for (const claim of listOwnClaims(pod)) {
        const { failures, expired, lastOfRevisions } = planExpiry(observation.listBackups(claim));
        for (const { metadata } of failures)
          await remove(client, computeNodeBackups, metadata, { uid: metadata.uid, signal });
        // A stop would have to wait for the repository.
        if (earlyBackupOf(pod) !== undefined || observation.locks.some((lock) => !isSettled(lock))) continue;
        for (const backup of lastOfRevisions) if (!(await hasRevision(backup))) expired.push(backup);
        for (const { metadata, status } of expired) {
          const annotations = { [FORGET_ANNOTATION]: status?.snapshot?.id };
          await client.patch(computeNodeBackups, metadata, mergePatch(metadata, { metadata: { annotations } }), {
            signal,
          });
        }
      }
    },
  });
}
