/** The leader erases and deletes discarded claims, and watches for claims that go without an erasure. */

import { ensureBoundAccount } from '../../activities/bound-account.ts';
import type { ClusterCache } from '../../activities/compute-node/clusters/cache.ts';
import type { VmPorts } from '../../activities/compute-node/ports.ts';
import { withLimitRanges } from '../../activities/limit-ranges.ts';
import { StepError } from '../../activities/step-runner.ts';
import { ERASED_LABEL, isDiscarded, nextDiscardStep } from '../../core/compute-node/disks/discarded-claim.ts';
import { claimErasePodRef, renderClaimErasePod } from '../../core/compute-node/pod/claim-erase-pod.ts';
import { isTerminal, isTerminating } from '../../core/pods/predicates.ts';
import { AGENT_ACCOUNT } from '../../core/restic/names.ts';
import { STAGE_VOLUME, stageOf } from '../../core/restic/stage.ts';
import type { PersistentVolumeClaim } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { ensure, remove } from '../../kubernetes/idempotent-writes.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { persistentVolumeClaims, pods } from '../../kubernetes/resource-types.ts';
import { type Key, startLoop } from '../reconcile-loop.ts';
import { type WatchedCluster, warnOfVolume, watchDeletedClaims } from './retained-volumes.ts';

const INTERVAL_MS = 2_000;

type Ports = Pick<VmPorts, 'log' | 'recorder'> & { clusters: Pick<VmPorts['clusters'], 'list'> };
type Cluster = WatchedCluster & { client: KubernetesClient };

interface Work {
  cluster: Cluster;
  key: Key;
  /** When this leader first saw the claim, so that an outage does not use up the time for the erasure. */
  sinceMs: number;
  /** Why the API server last refused the pod that erases the claim. */
  refusal?: string;
}

/** Returns the function that stops it. */
export function eraseDiscardedClaims(ports: Ports): () => void {
  let planned = new Map<string | undefined, Work>();
  const watches = new Map<ClusterCache, Unsubscribe>();
  const watchOnly = (clusters: Cluster[]): void => {
    for (const [cache, stop] of watches) {
      if (clusters.some((cluster) => cluster.cache === cache)) continue;
      stop();
      watches.delete(cache);
    }
    for (const cluster of clusters)
      if (!watches.has(cluster.cache)) watches.set(cluster.cache, watchDeletedClaims(ports, cluster));
  };
  const listWork = (cluster: Cluster): Work[] =>
    cluster.cache.storage.claims
      .byClusterIndex('discarded', 'true')
      .map(({ metadata: key }) =>
        Object.assign(planned.get(key.uid) ?? { sinceMs: performance.now() }, { cluster, key }),
      );
  const stopLoop = startLoop({
    log: ports.log,
    failureMessage: 'failed to erase a temporary claim',
    concurrency: 4,
    resyncMs: INTERVAL_MS,
    list() {
      const clusters = listClusters(ports);
      watchOnly(clusters);
      const work = clusters.filter(({ cache }) => cache.isFresh()).flatMap(listWork);
      planned = new Map(work.map((each) => [each.key.uid, each]));
      return work.map(({ key }) => key);
    },
    async reconcile({ uid }, signal) {
      const work = planned.get(uid);
      if (work !== undefined) await advance(ports, work, signal);
    },
  });
  return () => {
    stopLoop();
    watchOnly([]);
  };
}

const listClusters = ({ clusters }: Ports): Cluster[] =>
  clusters
    .list()
    .flatMap(({ name, connection }) =>
      connection ? { name, cache: connection.cache, client: connection.client } : [],
    );

async function advance(ports: Ports, work: Work, signal: AbortSignal): Promise<void> {
  const { cluster, key, sinceMs, refusal } = work;
  const { client, cache } = cluster;
  // A pod mounts a claim by name, and the stage of the next attempt has the same one.
  const claim = await findObject(client, persistentVolumeClaims, key, { signal });
  if (claim === undefined || !isDiscarded(claim)) return;
  const { metadata } = claim;
  const erasePod = await findObject(client, pods, claimErasePodRef(claim), { signal });
  const waitedMs = performance.now() - sinceMs;
  const step = nextDiscardStep({ claim, erasePod, isMounted: isMounted(cache, claim), waitedMs, refusal });
  signal.throwIfAborted();
  if (step.verb === 'wait') return;
  if (step.verb === 'erase')
    return createErasePod(cluster, claim).catch((error) => {
      if (error instanceof StepError || isApiError(error, 'forbidden', 'invalid', 'badRequest'))
        work.refusal = error.message;
      throw error;
    });
  if (step.verb === 'giveUp') warnOfVolume(ports, cluster, claim, step.cause);
  if (step.verb !== 'delete') {
    const labels = { [ERASED_LABEL]: String(step.verb === 'markErased') };
    await client.patch(persistentVolumeClaims, metadata, mergePatch(metadata, { metadata: { labels } }));
  }
  if (erasePod !== undefined && !isTerminating(erasePod)) await remove(client, pods, erasePod.metadata);
  if (!isTerminating(claim)) await remove(client, persistentVolumeClaims, metadata, { uid: metadata.uid });
}

function isMounted(cache: ClusterCache, { metadata: { namespace = '', name } }: PersistentVolumeClaim): boolean {
  const resticPod = cache.pods.get({ namespace, name: name.slice(0, -`-${STAGE_VOLUME}`.length) });
  if (resticPod !== undefined && stageOf(resticPod)?.name === name && !isTerminal(resticPod)) return true;
  return cache.storage.podsUsing(namespace, { namespace, claimName: name }).length > 0;
}

async function createErasePod({ client, cache }: Cluster, claim: PersistentVolumeClaim): Promise<void> {
  const vmNodes = cache.listVmNodes();
  const image = cache.runtimeOf(vmNodes[0] ?? '');
  if (image === undefined) return;
  const healthyNodes = vmNodes.filter((name) => {
    const { node, isCordoned, isBeingRemoved } = cache.describeNode(name);
    return node === 'Ready' && !isCordoned && !isBeingRemoved;
  });
  const { namespace = '' } = claim.metadata;
  await ensureBoundAccount(client, namespace, AGENT_ACCOUNT);
  await withLimitRanges(
    client,
    namespace,
    (limitRanges) => ensure(client, pods, renderClaimErasePod(claim, image, limitRanges, healthyNodes)),
    'The pod that erases the claim',
  );
}
