/** The writes of core/guards/shared-volume.ts, other than the label of an active pod. */

import type { Ports } from '../../activities/ports.ts';
import { isStatefulSet, type NativeOwner } from '../../core/guards/owner.ts';
import { type GuardedPod, WAKE_INTERVAL_MS } from '../../core/guards/pods.ts';
import { buildWakePatch, isEarlyReplacement, needsWorldLock, planSet } from '../../core/guards/shared-volume.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import { planWorldLock } from '../../core/pods/world-lock.ts';
import { controllerOf } from '../../core/util/ownership.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { pods, type ResourceType, replicaSets, statefulSets } from '../../kubernetes/resource-types.ts';
import { settleEach } from '../settle.ts';

/** The name of the key that stands for a namespace in which a lock has ended. No object can have a name with a capital letter. */
export const UNLOCKED = 'Unlocked';

/** `servers` include the terminating pods that have the lock. */
export async function syncWorlds(
  { client, nowMs }: Pick<Ports, 'client' | 'nowMs'>,
  servers: readonly GuardedPod[],
  sets: readonly NativeOwner[],
  signal: AbortSignal,
): Promise<void> {
  const locking = servers.filter(needsWorldLock);
  await settleEach(servers, async (server) => {
    const { metadata } = server.pod;
    if (isTerminating(server.pod)) {
      const unlock = mergePatch(metadata, { metadata: planWorldLock(server.pod, undefined) });
      if (!locking.includes(server)) await client.patch(pods, metadata, unlock, { signal });
    } else if (isEarlyReplacement(server, locking))
      await client.delete(pods, metadata, { resourceVersion: metadata.resourceVersion, signal });
  });
  const period = Math.floor(nowMs() / WAKE_INTERVAL_MS);
  await settleEach(sets, (set) => patchSet(client, set, planSet(set, locking, period), signal));
}

async function patchSet(client: Ports['client'], set: NativeOwner, body: object | undefined, signal: AbortSignal) {
  const type: ResourceType<NativeOwner> = isStatefulSet(set) ? statefulSets : replicaSets;
  if (body !== undefined) await client.patch(type, set.metadata, mergePatch(set.metadata, { ...body }), { signal });
}

/** Ends the backoff of the workloads that a lock may have kept out. They need not have a guard. */
export async function wakeRefused(
  { client, nowMs }: Pick<Ports, 'client' | 'nowMs'>,
  namespace: string | undefined,
  signal: AbortSignal,
): Promise<void> {
  try {
    for (const type of [replicaSets, statefulSets] as ResourceType<NativeOwner>[]) {
      const { items } = await client.list(type, { namespace, signal });
      await settleEach(items, (set) => patchSet(client, set, planSet(set, [], nowMs()), signal));
    }
  } catch (error) {
    // An installation without these permissions lacks the policy too.
    if (!isApiError(error, 'forbidden')) throw error;
  }
}

/** A StatefulSet that was created again has waited for this pod's name. It is not told that the pod of another owner is gone. */
export async function wakeSuccessor(client: Ports['client'], pod: Pod): Promise<void> {
  const { kind, name = '', uid } = controllerOf(pod) ?? {};
  const ref = { namespace: pod.metadata.namespace, name };
  const set = kind === 'StatefulSet' ? await findObject(client, statefulSets, ref) : undefined;
  if (set === undefined || set.metadata.uid === uid) return;
  await client.patch(statefulSets, ref, mergePatch({ uid: set.metadata.uid }, buildWakePatch(pod.metadata.uid)));
}
