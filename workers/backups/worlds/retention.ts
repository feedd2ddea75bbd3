/** The leader asks a repository to forget the backups that core/backups/worlds/retention.ts lets expire. */

import { listOutdated, planExpiry } from '../../../core/backups/worlds/retention.ts';
import { listOwnClaims } from '../../../core/backups/worlds/stops.ts';
import { withoutHash } from '../../../core/deployment/replica-sets.ts';
import { isActive } from '../../../core/pods/predicates.ts';
import { isSettled } from '../../../core/restic/backup.ts';
import { FORGET_ANNOTATION } from '../../../core/restic/listed.ts';
import { earlyBackupOf } from '../../../core/restic/on-stop.ts';
import { templateOf, versionKeyOf } from '../../../core/revisions/revisions.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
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
      const readVersion = async ({ spec: { atStop } }: ComputeNodeBackup): Promise<string | undefined> => {
        const { workload = '', revision: name = '' } = atStop?.server ?? {};
        const ref = { namespace: key.namespace, name };
        if (workload.startsWith('Deployment/')) {
          const set = await findObject(client, replicaSets, ref, { signal });
          return set && versionKeyOf(withoutHash(set.spec.template));
        }
        const revision = await findObject(client, controllerRevisions, ref, { signal });
        return revision && (versionKeyOf(templateOf(revision)) ?? name);
      };
      for (const claim of listOwnClaims(pod)) {
        const { failures, expired, lastOfRevisions } = planExpiry(observation.listBackups(claim));
        for (const { metadata } of failures)
          await remove(client, computeNodeBackups, metadata, { uid: metadata.uid, signal });
        // A stop would have to wait for the repository.
        if (earlyBackupOf(pod) !== undefined || observation.locks.some((lock) => !isSettled(lock))) continue;
        expired.push(...(await listOutdated(lastOfRevisions, readVersion)));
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
