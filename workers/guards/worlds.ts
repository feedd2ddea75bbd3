/** The writes of core/guards/shared-volume.ts, other than the label of an active pod. */

import type { Ports } from '../../activities/ports.ts';
import { type GuardedPod, WAKE_INTERVAL_MS } from '../../core/guards/pods.ts';
import { buildWakePatch, isEarlyReplacement, needsWorldLock, planReplicaSet } from '../../core/guards/shared-volume.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import { controllerOf } from '../../core/util/ownership.ts';
import { SHARED_VOLUME_LABEL } from '../../crds/api.ts';
import type { ReplicaSet } from '../../crds/deployment.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { pods, replicaSets, statefulSets } from '../../kubernetes/resource-types.ts';
import { settleEach } from '../settle.ts';

const UNLOCK = { metadata: { labels: { [SHARED_VOLUME_LABEL]: null } } };

/** `servers` include the terminating pods that have the lock. */
export async function syncWorlds(
  { client, nowMs }: Pick<Ports, 'client' | 'nowMs'>,
  servers: readonly GuardedPod[],
  sets: readonly ReplicaSet[],
  signal: AbortSignal,
): Promise<void> {
  const locking = servers.filter(needsWorldLock);
  await settleEach(servers, async (server) => {
    const { metadata } = server.pod;
    if (isTerminating(server.pod)) {
      if (!locking.includes(server)) await client.patch(pods, metadata, mergePatch(metadata, UNLOCK), { signal });
    } else if (isEarlyReplacement(server, locking))
      await client.delete(pods, metadata, { resourceVersion: metadata.resourceVersion, signal });
  });
  await settleEach(sets, async (set) => {
    const body = planReplicaSet(set, locking, Math.floor(nowMs() / WAKE_INTERVAL_MS));
    if (body !== undefined)
      await client.patch(replicaSets, set.metadata, mergePatch(set.metadata, { ...body }), { signal });
  });
}

/** A StatefulSet that was created again has waited for this pod's name. It is not told that the pod of another owner is gone. */
export async function wakeSuccessor(client: Ports['client'], pod: Pod): Promise<void> {
  const { kind, name = '', uid } = controllerOf(pod) ?? {};
  const ref = { namespace: pod.metadata.namespace, name };
  const set = kind === 'StatefulSet' ? await findObject(client, statefulSets, ref) : undefined;
  if (set === undefined || set.metadata.uid === uid) return;
  await client.patch(statefulSets, ref, mergePatch({ uid: set.metadata.uid }, buildWakePatch(pod.metadata.uid)));
}
