/** Hands a temporary claim to the workflow that erases and deletes it. */
import { RECORD_ANNOTATION } from '../../../core/compute-node/backup/names.ts';
import { DATA_OF_LABEL, DISCARDED_LABEL, outlivesClaim } from '../../../core/compute-node/disks/discarded-claim.ts';
import { BACKUP_LABEL } from '../../../core/restic/names.ts';
import type { PersistentVolumeClaim } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { persistentVolumeClaims, persistentVolumes } from '../../../kubernetes/resource-types.ts';

/** Returns false, and changes nothing, if the claim's data goes with it or is a complete backup. */
export async function discardClaim(
  client: KubernetesClient,
  { metadata, spec }: PersistentVolumeClaim,
  vm: string | undefined,
): Promise<boolean> {
  if (!spec?.volumeName || metadata.annotations?.[RECORD_ANNOTATION] !== undefined) return false;
  if (!outlivesClaim(await findObject(client, persistentVolumes, { name: spec.volumeName }))) return false;
  const labels = { [BACKUP_LABEL]: null, [DISCARDED_LABEL]: metadata.uid, [DATA_OF_LABEL]: vm ?? null };
  const patch = mergePatch(metadata, { metadata: { labels, ownerReferences: null } });
  await client.patch(persistentVolumeClaims, metadata, patch);
  return true;
}
