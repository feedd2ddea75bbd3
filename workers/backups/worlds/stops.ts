/** The leader carries out core/backups/worlds/stops.ts and release.ts. It needs no Temporal, so no world stays locked without it. */

import { listBackupsOfClaim, listLocks } from '../../../activities/backups/indexes.ts';
import type { BackupPorts } from '../../../activities/backups/ports.ts';
import { isNamespaceTerminating } from '../../../activities/namespaces.ts';
import { isDraining } from '../../../core/admission/drains.ts';
import { planLock } from '../../../core/backups/worlds/release.ts';
import {
  buildReleasePatch,
  planStop,
  type StopObservation,
  type StopWrite,
} from '../../../core/backups/worlds/stops.ts';
import { awaitsBackup, isNodeReady, isTerminating } from '../../../core/pods/predicates.ts';
import { lockOf } from '../../../core/restic/claim-lock.ts';
import { EARLY_BACKUP_ANNOTATION } from '../../../core/restic/on-stop.ts';
import { LOCK_LABEL } from '../../../crds/api.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { KubernetesObject, Pod } from '../../../crds/kubernetes.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { recordWarning } from '../../../kubernetes/event-recorder.ts';
import { ensure, remove, whenCached } from '../../../kubernetes/idempotent-writes.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { computeNodeBackups, pods } from '../../../kubernetes/resource-types.ts';
import type { StoreReader } from '../../../kubernetes/store-reader.ts';
import { wakeRefused } from '../../guards/worlds.ts';
import { type Key, startLoop } from '../../reconcile-loop.ts';
import { settleEach } from '../../settle.ts';

/** Finds the retries that are due, and the nodes that are lost. */
const RESYNC_MS = 5_000;
/** A plan reads all servers of a namespace, so a burst of events gets one. */
const DELAY_MS = 50;

/** `servers` has the pods with the label of `backupOnStop`. */
export type StopPorts = BackupPorts & { servers: StoreReader<Pod>; isStandby(): boolean };

const keyOf = (namespace: string | undefined): Key => ({ namespace, name: 'worlds' });

/** Returns the function that ends the leader's term. */
export function backUpAtStops(ports: StopPorts): () => void {
  const { servers, backups } = ports;
  const listAll = (): KubernetesObject[] => [...servers.list(), ...backups.list().filter(lockOf)];
  // `holdfast unlock` and `holdfast move` end locks too.
  const stopWaking = startLoop({
    log: ports.log,
    failureMessage: 'failed to wake the workloads of an unlocked claim; retrying',
    watch: ({ add }) => [
      backups.onChange((change) => {
        const before = change.kind === 'modified' ? change.previous : change.object;
        if (lockOf(before) && (change.kind === 'deleted' || lockOf(before) !== lockOf(change.object)))
          add(keyOf(before.metadata.namespace));
      }),
    ],
    reconcile: ({ namespace }, signal) => wakeRefused(ports, namespace, signal),
  });
  const stopBackingUp = startLoop({
    log: ports.log,
    failureMessage: 'failed to back up a stopped server, or to unlock its claim; retrying',
    isUrgent: true,
    resyncMs: RESYNC_MS,
    isEnabled: () => !ports.isStandby(),
    list: () => [...new Set(listAll().map(({ metadata }) => metadata.namespace))].map(keyOf),
    watch: (queue) => [
      servers.onChange(({ object }) => queue.addAfter(keyOf(object.metadata.namespace), DELAY_MS)),
      backups.onChange(({ object }) => queue.addAfter(keyOf(object.metadata.namespace), DELAY_MS)),
    ],
    reconcile: ({ namespace }, signal) => reconcileStops(ports, namespace, signal),
  });
  return () => {
    stopWaking();
    stopBackingUp();
  };
}

export async function reconcileStops(
  ports: StopPorts,
  namespace: string | undefined,
  signal: AbortSignal,
): Promise<void> {
  const observation = observeStops(ports, namespace);
  if (observation === undefined) return;
  const writes = [
    ...observation.locks.flatMap((lock) => planLock(lock, observation)),
    ...observation.pods.flatMap((pod) => planStop(pod, observation)),
    ...(await planDeletedNamespace(ports, observation.pods, signal)),
  ];
  await settleEach(writes, (each) => write(ports, each, signal));
}

/** The claims of such a namespace are deleted only after its pods, and it accepts no backup meanwhile. */
async function planDeletedNamespace(
  ports: StopPorts,
  servers: readonly Pod[],
  signal: AbortSignal,
): Promise<StopWrite[]> {
  const ending = servers.filter((pod) => awaitsBackup(pod) && isTerminating(pod));
  const name = ending[0]?.metadata.namespace;
  const isDeleted = name !== undefined && (await isNamespaceTerminating(ports, name, signal));
  return isDeleted ? ending.map((pod) => ({ kind: 'release', pod })) : [];
}

/** Undefined while a cache is not current, because a claim or a backup that it lacks would count as gone. */
export function observeStops(ports: StopPorts, namespace: string | undefined): StopObservation | undefined {
  const { servers, backups, stores } = ports;
  if (![servers, backups, stores.persistentVolumeClaims].every((store) => store.in(namespace).isFresh()))
    return undefined;
  return {
    pods: servers.in(namespace).list(),
    locks: listLocks(backups, namespace),
    listBackups: (name) => listBackupsOfClaim(ports, { namespace, name }),
    findClaim: (name) => stores.persistentVolumeClaims.get({ namespace, name }),
    isNodeReady: (name) => [stores.nodes.get({ name }) ?? []].flat().some(isNodeReady),
    isNodeDrained: (name) =>
      [stores.nodes.get({ name }) ?? []].flat().some((node) => isNodeReady(node) && isDraining(node)),
    nowMs: ports.nowMs(),
  };
}

async function write(ports: StopPorts, change: StopWrite, signal: AbortSignal): Promise<void> {
  const { client, backups } = ports;
  if ('pod' in change) {
    const { pod } = change;
    const body =
      change.kind === 'release'
        ? buildReleasePatch(pod)
        : { metadata: { annotations: { [EARLY_BACKUP_ANNOTATION]: change.result } } };
    return void (await client.patch(pods, pod.metadata, mergePatch(pod.metadata, body), { signal }));
  }
  const { backup } = change;
  const { metadata } = backup;
  if (change.kind === 'lock') {
    const labels = { [LOCK_LABEL]: change.mode ?? null };
    await client.patch(computeNodeBackups, metadata, mergePatch(metadata, { metadata: { labels } }), { signal });
  } else if (change.kind === 'create') {
    const created = await ensure(client, computeNodeBackups, backup, { signal }).catch((error) => {
      if (isApiError(error, 'forbidden', 'invalid', 'badRequest')) warnOfRefusal(ports, backup, error.message);
      throw error;
    });
    if (created) await whenCached(backups, created);
  } else if (!isTerminating(backup)) await remove(client, computeNodeBackups, metadata, { uid: metadata.uid, signal });
}

/** A quota or a policy can refuse the backup. No object would then say why its server waits. */
function warnOfRefusal({ recorder }: StopPorts, { metadata, spec }: ComputeNodeBackup, cause: string): void {
  const { pod: name = '', podUid: uid } = spec.atStop?.server ?? {};
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { namespace: metadata.namespace, name, uid } };
  const message = `This pod waits for a backup of the claim ${spec.claim}, which cannot be created: ${cause}`;
  recordWarning(recorder, pod, 'BackUp', { reason: 'BackupRefused', message });
}
