/** The writes of core/compute-node/disks/retained-volume.ts. */
import type { RetainedVolume, VolumeRecord } from '../../../core/compute-node/disks/retained-volume.ts';
import {
  DISK_OWNER_ANNOTATION,
  INSTANCE_LABEL,
  NAME_LABEL,
  RECLAIM_POLICY_ANNOTATION,
  VOLUME_RECORD_ANNOTATION,
} from '../../../core/compute-node/names.ts';
import { canonicalJson } from '../../../core/util/canonical-json.ts';
import type { PersistentVolume, PersistentVolumeClaim } from '../../../crds/kubernetes.ts';
import type { DeleteOptions, KubernetesClient } from '../../../kubernetes/client.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { ensure, remove } from '../../../kubernetes/idempotent-writes.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { type ObjectRef, persistentVolumeClaims, persistentVolumes } from '../../../kubernetes/resource-types.ts';
import { managedDisksOf, ownPolicyOf, type StorageCache } from '../clusters/storage.ts';
import { inNamespace } from './namespace.ts';

/** Undefined unless Holdfast has created the claim for a root disk. */
export function toVolumeRecord(claim: PersistentVolumeClaim, namespaceUid?: string): string | undefined {
  const { name: claimName, labels } = claim.metadata;
  const owner = managedDisksOf(claim)[0]?.owner;
  if (owner === undefined || !claimName.startsWith('vm-')) return undefined;
  const instanceId = labels?.[INSTANCE_LABEL] ?? '';
  return canonicalJson({ claimName, instanceId, owner, namespaceUid } satisfies VolumeRecord);
}

export const isRetained = ({ metadata, spec }: PersistentVolume, record: string): boolean =>
  spec?.persistentVolumeReclaimPolicy === 'Retain' && metadata.annotations?.[VOLUME_RECORD_ANNOTATION] === record;

/** Reads the volume before the claim, so that it cannot undo the `forgetVolume` that follows a claim's deletion. */
export async function retainVolume(client: KubernetesClient, ref: ObjectRef, namespaceUid?: string): Promise<void> {
  const name = (await findObject(client, persistentVolumeClaims, ref))?.spec?.volumeName;
  const volume = name ? await findObject(client, persistentVolumes, { name }) : undefined;
  const claim = volume && (await findObject(client, persistentVolumeClaims, ref));
  const record = claim && toVolumeRecord(claim, namespaceUid);
  if (!volume || !record || volume.spec?.claimRef?.uid !== claim.metadata.uid || isRetained(volume, record)) return;
  const annotations = { [VOLUME_RECORD_ANNOTATION]: record, [RECLAIM_POLICY_ANNOTATION]: ownPolicyOf(volume) };
  const body = { metadata: { annotations }, spec: { persistentVolumeReclaimPolicy: 'Retain' } };
  await client.patch(persistentVolumes, volume.metadata, mergePatch(volume.metadata, body));
}

/** Gives the volume its own reclaim policy back, which erases it once its claim is gone. */
export async function forgetVolume(client: KubernetesClient, { volume }: RetainedVolume): Promise<void> {
  const annotations = { [VOLUME_RECORD_ANNOTATION]: null, [RECLAIM_POLICY_ANNOTATION]: null };
  const body = { metadata: { annotations }, spec: { persistentVolumeReclaimPolicy: ownPolicyOf(volume) } };
  await client.patch(persistentVolumes, volume.metadata, mergePatch({ uid: volume.metadata.uid }, body));
}

/** In this order, so that the leader does not retain the volume again. */
export async function deleteDiskClaim(
  client: KubernetesClient,
  storage: StorageCache,
  ref: ObjectRef,
  options?: DeleteOptions,
): Promise<void> {
  await remove(client, persistentVolumeClaims, ref, options);
  const retained = storage.findRetainedVolume(ref);
  if (retained !== undefined) await forgetVolume(client, retained);
}

export async function claimVolume(
  client: KubernetesClient,
  retained: RetainedVolume,
  namespace: string,
): Promise<void> {
  const { claimName: name, instanceId, owner, volume } = retained;
  const claimRef = { namespace, name, uid: null, resourceVersion: null };
  const patch = mergePatch(volume.metadata, { spec: { claimRef } });
  const { spec = {} } = await client.patch(persistentVolumes, volume.metadata, patch);
  const claim = {
    metadata: {
      ...{ namespace, name, labels: { [NAME_LABEL]: owner.name, [INSTANCE_LABEL]: instanceId } },
      annotations: { [DISK_OWNER_ANNOTATION]: canonicalJson(owner) },
    },
    spec: {
      volumeName: volume.metadata.name,
      accessModes: ['ReadWriteOnce'],
      storageClassName: spec.storageClassName ?? '',
      volumeAttributesClassName: spec.volumeAttributesClassName,
      resources: { requests: spec.capacity },
    },
  };
  await inNamespace(client, namespace, () => ensure(client, persistentVolumeClaims, claim));
}
