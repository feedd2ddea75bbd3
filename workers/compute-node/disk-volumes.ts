/** The leader retains the volumes of root disks, and keeps a claim on each, in the namespace that lists the disk. */
import { ownPolicyOf } from '../../activities/compute-node/clusters/storage.ts';
import { type ClusterDisks, canSeeHolders, type DiskPorts } from '../../activities/compute-node/kept-disks.ts';
import {
  claimVolume,
  forgetVolume,
  isRetained,
  retainVolume,
  toVolumeRecord,
} from '../../activities/compute-node/qemu/volumes.ts';
import { indexHolders } from '../../core/compute-node/disks/disk.ts';
import { isClaimMisplaced } from '../../core/compute-node/disks/moves.ts';
import { nextVolumeStep } from '../../core/compute-node/disks/retained-volume.ts';
import { SYSTEM_NAMESPACE, USED_BY_LABEL } from '../../core/compute-node/names.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import type { PersistentVolume } from '../../crds/kubernetes.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import { remove } from '../../kubernetes/idempotent-writes.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { persistentVolumeClaims } from '../../kubernetes/resource-types.ts';
import type { Work } from './planned-loop.ts';

/** An erasure deletes the claim first, and then forgets the volume. */
const SETTLE_MS = 2_000;

export const planVolumes = (ports: DiskPorts, cluster: ClusterDisks): Work[] =>
  [planRetention, planNewClaims, planMisplacedClaims].flatMap((plan) => plan(ports, cluster));

function uidOf({ namespaces }: DiskPorts, name = ''): string | undefined {
  const namespace = namespaces.get({ name });
  return namespace && !isTerminating(namespace) ? namespace.metadata.uid : undefined;
}

function planRetention(ports: DiskPorts, { cluster, connection: { cache, client } }: ClusterDisks): Work[] {
  return cache.storage.claims.byClusterIndex('managed', 'true').flatMap((claim) => {
    const namespaceUid = uidOf(ports, claim.metadata.namespace);
    const [volume, record] = [cache.storage.findVolumeOf(claim), toVolumeRecord(claim, namespaceUid)];
    const isBound = volume !== undefined && volume.spec?.claimRef?.uid === claim.metadata.uid;
    if (!isBound || record === undefined || isRetained(volume, record)) return [];
    return toWork(ports, cluster, volume, 'retain', () => retainVolume(client, claim.metadata, namespaceUid));
  });
}

function planNewClaims(ports: DiskPorts, { cluster, connection }: ClusterDisks): Work[] {
  const { cache, client, uid = '' } = connection;
  const unclaimed = cache.storage.listUnclaimedVolumes().filter(({ owner }) => canSeeHolders(ports, owner.namespace));
  const findHolder = indexHolders(unclaimed.length === 0 ? [] : ports.computeNodes.list());
  return unclaimed.flatMap((retained) => {
    const { volume, claimName, owner } = retained;
    const { namespace } = owner;
    const vm = findHolder(uid, { namespace, claimName });
    const namesake = cache.storage.claims.get({ namespace, name: claimName });
    const step = nextVolumeStep({
      retained,
      namespaceUid: uidOf(ports, namespace),
      ownPolicy: ownPolicyOf(volume),
      holder: vm === undefined ? 'None' : isTerminating(vm) ? 'Terminating' : 'Active',
      isNameTaken: namesake !== undefined && namesake.spec?.volumeName !== volume.metadata.name,
    });
    if (step === undefined) return [];
    const work = toWork(ports, cluster, volume, 'claim', async () => {
      if (step === 'forget') return await forgetVolume(client, retained);
      await claimVolume(client, retained, step.claimIn);
    });
    return { ...work, settleMs: SETTLE_MS };
  });
}

/** Deletes such a claim, so that its volume gets a new one. */
function planMisplacedClaims(
  ports: DiskPorts,
  { cluster, connection: { cache, client }, disks }: ClusterDisks,
): Work[] {
  return disks.filter(isClaimMisplaced).flatMap(({ disk, listedIn, mover, nodeState, problem }) => {
    if (!('namespace' in disk) || disk.isOffline || mover !== undefined || problem?.reason === 'UsedByPod') return [];
    // A member cluster's claim outlives the controller's namespace, and stays unless a drain needs a mover for it.
    if (listedIn === SYSTEM_NAMESPACE && nodeState === undefined) return [];
    const ref = { namespace: disk.namespace, name: disk.claimName };
    const [claim, retained] = [cache.storage.claims.get(ref), cache.storage.findRetainedVolume(ref)];
    const isSafe = retained?.volume.spec?.persistentVolumeReclaimPolicy === 'Retain';
    if (!isSafe || claim === undefined || cache.storage.claims.get({ ...ref, namespace: listedIn })) return [];
    const work = toWork(ports, cluster, retained.volume, 'unclaim', async () => {
      const unmark = mergePatch(claim.metadata, { metadata: { labels: { [USED_BY_LABEL]: null } } });
      const { resourceVersion } = (await client.patch(persistentVolumeClaims, ref, unmark)).metadata;
      await remove(client, persistentVolumeClaims, ref, { resourceVersion });
    });
    return { ...work, settleMs: SETTLE_MS };
  });
}

function toWork(
  { recorder }: DiskPorts,
  cluster: string,
  { metadata }: PersistentVolume,
  verb: 'retain' | 'claim' | 'unclaim',
  write: () => Promise<void>,
): Work {
  const warn = (error: unknown): never => {
    const message = `Holdfast cannot ${verb} PersistentVolume ${metadata.name} of cluster ${cluster}, which has a VM's disk: ${formatErrorLine(error)}`;
    const subject = { apiVersion: 'v1', kind: 'PersistentVolume', metadata };
    if (isApiError(error, 'forbidden', 'invalid'))
      recordWarning(recorder, subject, 'Reconcile', { reason: 'DiskAtRisk', message });
    throw error;
  };
  return { name: `${verb}/${cluster}/${metadata.name}`, run: () => write().catch(warn) };
}
