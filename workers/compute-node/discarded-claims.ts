/** The leader keeps a workflow running for each discarded claim, and watches for claims that go without an erasure. */

import type { ClusterCache } from '../../activities/compute-node/clusters/cache.ts';
import { type WatchedCluster, watchDeletedClaims } from '../../activities/compute-node/erasure/retained-volumes.ts';
import { DATA_OF_LABEL } from '../../core/compute-node/disks/discarded-claim.ts';
import type { PersistentVolumeClaim } from '../../crds/kubernetes.ts';
import { recordEvent } from '../../kubernetes/event-recorder.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import type { Requeue } from '../reconcile-loop.ts';
import type { ErasurePorts } from './disk-erasure.ts';
import { startPlannedLoop, type Work } from './planned-loop.ts';

type Ports = Pick<ErasurePorts, 'log' | 'recorder' | 'clusters' | 'erasures'>;

/** Returns the function that stops it. */
export function watchDiscardedClaims(ports: Ports): () => void {
  const watches = new Map<ClusterCache, Unsubscribe>();
  const watchOnly = (clusters: WatchedCluster[]): void => {
    for (const [cache, stop] of watches) {
      if (clusters.some((cluster) => cluster.cache === cache)) continue;
      stop();
      watches.delete(cache);
    }
    for (const cluster of clusters)
      if (!watches.has(cluster.cache)) watches.set(cluster.cache, watchDeletedClaims(ports, cluster));
  };
  const listWork = ({ name, cache }: WatchedCluster): Work[] =>
    cache.storage.claims
      .byClusterIndex('discarded', 'true')
      .map((claim) => ({ name: claim.metadata.uid ?? '', run: () => start(ports, name, claim) }));
  const stopLoop = startPlannedLoop({
    log: ports.log,
    failureMessage: 'failed to start the erasure of a temporary claim',
    intervalMs: 2_000,
    plan() {
      const clusters = listClusters(ports);
      watchOnly(clusters);
      return clusters.filter(({ cache }) => cache.isFresh()).flatMap(listWork);
    },
  });
  return () => {
    stopLoop();
    watchOnly([]);
  };
}

const listClusters = ({ clusters }: Ports): WatchedCluster[] =>
  clusters.list().flatMap(({ name, connection }) => (connection ? { name, cache: connection.cache } : []));

function start({ erasures, recorder }: Ports, cluster: string, { metadata }: PersistentVolumeClaim): Promise<Requeue> {
  const { uid = '', namespace = '', name, labels } = metadata;
  const kind = 'PersistentVolumeClaim';
  if (erasures.waitsForTemporal())
    recordEvent(recorder, { apiVersion: 'v1', kind, metadata }, 'Erase', {
      type: 'Normal',
      reason: 'TemporalUnavailable',
      message: `The erasure of this claim in cluster ${cluster} waits for Temporal`,
    });
  return erasures.start({ kind, uid, namespace, name, vm: labels?.[DATA_OF_LABEL] || undefined, cluster });
}
