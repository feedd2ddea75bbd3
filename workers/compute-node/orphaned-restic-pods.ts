/**
 * The leader deletes the restic pod of a backup or a VM that was abandoned, or whose finalizer was removed. Such a pod
 * owns a Secret with the repository's credentials, and a claim with the staged disks.
 */

import type { ClusterConnection } from '../../activities/compute-node/clusters/connection.ts';
import type { VmPorts } from '../../activities/compute-node/ports.ts';
import { ownTaskPod } from '../../core/compute-node/pod/own-pod.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import { BACKUP_LABEL } from '../../core/restic/names.ts';
import { RESTORES_LABEL } from '../../core/restic/protocol.ts';
import type { KubernetesObject, Pod } from '../../crds/kubernetes.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import {
  computeNodeBackups,
  computeNodes,
  type ObjectRef,
  type ResourceType,
} from '../../kubernetes/resource-types.ts';
import { startLoop } from '../reconcile-loop.ts';

const INTERVAL_MS = 10_000;

type Ports = Pick<VmPorts, 'client' | 'log' | 'clusters' | 'computeNodes' | 'backups'>;

interface Orphan {
  connection: ClusterConnection;
  pod: Pod;
  owner: { type: ResourceType; ref: ObjectRef };
}

/** Returns the function that stops it. */
export function deleteOrphanedResticPods(ports: Ports): () => void {
  let orphans = new Map<string | undefined, Orphan>();
  return startLoop({
    log: ports.log,
    failureMessage: 'failed to delete an orphaned restic pod',
    concurrency: 1,
    resyncMs: INTERVAL_MS,
    list() {
      orphans = new Map(listOrphans(ports).map((orphan) => [orphan.pod.metadata.uid, orphan]));
      return [...orphans.values()].map(({ pod }) => pod.metadata);
    },
    async reconcile({ uid, namespace, name }, signal) {
      const orphan = orphans.get(uid);
      if (orphan === undefined) return;
      const { connection, pod, owner } = orphan;
      // The owner existed before its pod, but the cache may lag.
      if (await findObject<KubernetesObject>(ports.client, owner.type, owner.ref, { signal })) return;
      signal.throwIfAborted();
      await connection.restic.delete(pod);
      ports.log.info(
        { namespace, name, owner: `${owner.type.kind}/${owner.ref.name}` },
        'deleted an orphaned restic pod',
      );
    },
  });
}

/** A pod that runs ends by itself, and may yet complete its snapshot. */
function listOrphans(ports: Ports): Orphan[] {
  return ports.clusters.list().flatMap(({ connection }) => {
    if (!connection?.isFresh()) return [];
    return connection.cache
      .listResticPods()
      .filter((pod) => ownTaskPod(pod).status?.phase !== 'Running' && !isTerminating(pod))
      .flatMap((pod) => {
        const owner = findMissingOwner(ports, pod);
        return owner === undefined ? [] : { connection, pod, owner };
      });
  });
}

function findMissingOwner(ports: Ports, { metadata: { namespace, labels } }: Pod): Orphan['owner'] | undefined {
  const [type, store, name] =
    labels?.[BACKUP_LABEL] === undefined
      ? [computeNodes, ports.computeNodes, labels?.[RESTORES_LABEL]]
      : [computeNodeBackups, ports.backups, labels[BACKUP_LABEL]];
  if (name === undefined || !store.in(namespace).isSynced || store.get({ namespace, name }) !== undefined)
    return undefined;
  return { type, ref: { namespace, name } };
}
