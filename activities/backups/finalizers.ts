import { BACKUP_FINALIZER } from '../../core/restic/names.ts';
import type { ComputeNodeBackup } from '../../crds/compute/compute-node-backup.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { computeNodeBackups } from '../../kubernetes/resource-types.ts';

/** Keeps the finalizers of others. */
export async function setBackupFinalizers(
  client: KubernetesClient,
  { metadata }: ComputeNodeBackup,
  own: string[],
): Promise<void> {
  const finalizers = [...(metadata.finalizers ?? []).filter((name) => name !== BACKUP_FINALIZER), ...own];
  await client.patch(computeNodeBackups, metadata, mergePatch(metadata, { metadata: { finalizers } }));
}
