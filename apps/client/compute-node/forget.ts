/** Asks the controller to remove a backup from its repository. The controller deletes the object once the snapshot is gone. */

import { UserFacingError } from '../../../core/errors.ts';
import type { RolloutOutcome } from '../../../core/outcome/outcome.ts';
import { FORGET_ANNOTATION } from '../../../core/restic/listed.ts';
import type { BackupSnapshotStatus } from '../../../crds/compute/backup-snapshot.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { computeBackupRepositories, computeNodeBackups, type ObjectRef } from '../../../kubernetes/resource-types.ts';
import { follow, unreadableOutcome } from '../follow.ts';
import { readExisting } from './read.ts';
import { describePhase } from './status-text.ts';

export interface ForgetRequest {
  backup: ComputeNodeBackup;
  snapshot: BackupSnapshotStatus;
  repository: ObjectRef;
}

/** @throws UserFacingError if the backup has no snapshot, or its repository is missing or read-only. */
export async function requestForget(client: KubernetesClient, ref: ObjectRef): Promise<ForgetRequest> {
  const backup = await readExisting(client, computeNodeBackups, ref);
  const { metadata, spec, status } = backup;
  const subject = `computenodebackup/${ref.name}`;
  const advice = `To remove it, run: kubectl delete ${subject} -n ${ref.namespace}`;
  if (spec.repository === undefined) throw new UserFacingError(`${subject} is in a claim. ${advice}`);
  const snapshot = status?.snapshot;
  if (snapshot === undefined)
    throw new UserFacingError(`${subject} has no snapshot: it is ${describePhase(status)}. ${advice}`);
  const repository = { namespace: ref.namespace, name: spec.repository };
  if ((await readExisting(client, computeBackupRepositories, repository)).spec.readOnly)
    throw new UserFacingError(`${subject} is in computebackuprepository/${repository.name}, which has spec.readOnly`);
  const annotations = { [FORGET_ANNOTATION]: snapshot.id };
  await client.patch(computeNodeBackups, ref, mergePatch({ uid: metadata.uid }, { metadata: { annotations } }));
  return { backup, snapshot, repository };
}

interface Reading {
  outcome: Pick<RolloutOutcome, 'state' | 'message'>;
}

/** @throws UserFacingError if the time is up. */
export async function waitUntilForgotten(
  client: KubernetesClient,
  { backup: { metadata }, repository }: ForgetRequest,
  timeoutSeconds: number,
): Promise<void> {
  const read = async (): Promise<Reading> => {
    const current = await findObject(client, computeNodeBackups, metadata);
    if (current?.metadata.uid !== metadata.uid) return { outcome: { state: 'completed', message: '' } };
    const { status } = await readExisting(client, computeBackupRepositories, repository);
    const message = `It waits for the backups and restores of its repository, which is ${describePhase(status)}`;
    return { outcome: { state: 'progressing', message } };
  };
  const whenUnreadable = (_: Reading, problem: string): Reading => ({ outcome: unreadableOutcome(problem) });
  const { outcome } = await follow({ read, whenUnreadable }, timeoutSeconds * 1000);
  if (outcome.state === 'completed') return;
  throw new UserFacingError(
    `computenodebackup/${metadata.name} was not removed within ${timeoutSeconds} s, but the request stays in effect. ${outcome.message}`,
  );
}
