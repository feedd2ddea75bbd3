/** Writes a listing to the ComputeNodeBackups. Their own workflows derive the phases, conditions and events. */
import { type BackupWrite, listNames, renderBackup } from '../../../core/backups/repository/backup-writes.ts';
import { shortId } from '../../../core/backups/repository/names.ts';
import { type Repository, snapshotIdOf } from '../../../core/backups/repository/observation.ts';
import type { ListedSnapshot } from '../../../core/restic/protocol.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { ensure, remove } from '../../../kubernetes/idempotent-writes.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { computeNodeBackups } from '../../../kubernetes/resource-types.ts';
import { StepError } from '../../step-runner.ts';

export async function writeBackup(client: KubernetesClient, repository: Repository, write: BackupWrite): Promise<void> {
  const { metadata, spec } = write.kind === 'create' ? await create(client, repository, write.snapshot) : write.backup;
  const { uid } = metadata;
  if (write.kind === 'delete') return remove(client, computeNodeBackups, metadata, { uid });
  const status =
    write.kind === 'setProblem'
      ? { snapshot: { problem: write.problem ?? null } }
      : { ...write.status, reason: null, message: null };
  // An object that adopts a snapshot must not have begun its own backup meanwhile.
  const isAdoption = write.kind === 'complete' && spec.snapshot === undefined;
  const patch = mergePatch(isAdoption ? metadata : { uid }, { status });
  try {
    await client.patch(computeNodeBackups, metadata, patch, { subresource: 'status' });
  } catch (error) {
    if (!isApiError(error, 'notFound')) throw error;
  }
}

/** Concurrent attempts try the same names in the same order, so they end at one object. */
async function create(
  client: KubernetesClient,
  repository: Repository,
  snapshot: ListedSnapshot,
): Promise<ComputeNodeBackup> {
  const names = listNames(snapshot.record.backup, snapshot.id);
  for (const name of names) {
    const wanted = renderBackup(repository, snapshot, name);
    const backup =
      (await ensure(client, computeNodeBackups, wanted)) ??
      (await findObject(client, computeNodeBackups, wanted.metadata));
    if (backup?.spec.repository === repository.metadata.name && snapshotIdOf(backup) === snapshot.id) return backup;
  }
  const message = `Snapshot ${shortId(snapshot.id)} needs one of these ComputeNodeBackup names: ${names.join(', ')}`;
  throw new StepError({ reason: 'NameTaken', message });
}
