/** Plans and starts the restore of a claim. */
import { WORLD_ANNOTATION, worldIdOf } from '../../../core/backups/worlds/observation.ts';
import { isServer, listWriters } from '../../../core/backups/worlds/servers.ts';
import { UserFacingError } from '../../../core/errors.ts';
import { isActive, isTerminating, revisionNameOf } from '../../../core/pods/predicates.ts';
import { isRestoreOpen } from '../../../core/restic/backup.ts';
import { isBeingForgotten, isGoodBackup } from '../../../core/restic/listed.ts';
import { printable } from '../../../core/util/printable.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { RecordedWorld } from '../../../crds/compute/world-backup.ts';
import type { PersistentVolumeClaim } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { ensure } from '../../../kubernetes/idempotent-writes.ts';
import { computeNodeBackups, persistentVolumeClaims, pods } from '../../../kubernetes/resource-types.ts';
import { listBackups, readExisting } from '../compute-node/read.ts';
import { describePhase } from '../compute-node/status-text.ts';
import { buildBackup, chooseRepository, requestStop } from './stop.ts';

export interface RestoreRequest {
  namespace: string;
  backup: string;
  claim?: string;
  repository?: string;
  storageClass?: string;
  skipBackup?: boolean;
  reason?: string;
}

export interface RestorePlan {
  takenAt: string;
  /** It has a UID if an earlier command has created it. */
  restore: ComputeNodeBackup;
  /** Set if the claim does not exist. */
  newClaim?: PersistentVolumeClaim;
  servers: string[];
  warnings: string[];
}

const refuse = (message: string): Error => new UserFacingError(printable(message));

/** The API server has accepted the plan's objects in a dry run. @throws UserFacingError */
export async function planRestore(client: KubernetesClient, request: RestoreRequest): Promise<RestorePlan> {
  const { namespace, backup } = request;
  const source = await readExisting(client, computeNodeBackups, { namespace, name: backup });
  const subject = `computenodebackup/${backup}`;
  if (source.spec.claim === undefined)
    throw refuse(`${subject} is that of a VM: use holdfast vm restore ${backup} -n ${namespace}`);
  const { world, takenAt = '' } = source.status?.snapshot ?? {};
  if (world === undefined || !isGoodBackup(source))
    throw refuse(
      `${subject} cannot be restored: it is ${isBeingForgotten(source) ? 'being removed' : describePhase(source.status)}`,
    );
  const name = request.claim ?? world.name;
  const [claim, backups, { items }] = await Promise.all([
    findObject(client, persistentVolumeClaims, { namespace, name }),
    listBackups(client, { namespace }),
    client.list(pods, { namespace }),
  ]);
  if (request.claim === undefined && world.namespace !== namespace)
    throw refuse(`${subject} is of the namespace ${world.namespace}: name the claim to restore it to with --claim`);
  if (request.claim === undefined && claim && worldIdOf(claim) !== world.uuid)
    throw refuse(`${subject} is of an earlier claim ${name}. To replace the world of this one, add --claim ${name}`);
  if (claim && isTerminating(claim)) throw refuse(`The claim ${name} is being deleted: try again once it is gone`);
  if (claim && request.storageClass) throw refuse(`--storage-class is for a new claim, and ${name} exists`);
  const open = backups.find((each) => each.spec.claim === name && isRestoreOpen(each));
  if (open && open.spec.restore?.backup !== backup)
    throw refuse(`computenodebackup/${open.metadata.name} is restoring the claim ${name}: wait until it has ended`);
  const writers = listWriters(items, name).filter(isActive);
  const other = writers.find((pod) => !isServer(pod));
  if (other && claim)
    throw refuse(
      `Pod ${other.metadata.name} writes to the claim ${name}, and has no game workload or PlayerGuard: stop it first`,
    );
  // A new claim is empty, and a new cluster may have only a read-only repository.
  const skipBackup = claim ? request.skipBackup : true;
  const repository = skipBackup
    ? source.spec.repository
    : await chooseRepository(client, namespace, request.repository, source.spec.repository);
  const stop = await requestStop(client, request.reason);
  const spec = { claim: name, repository, stop, restore: { backup, skipBackup } };
  const restore = open ?? buildBackup(namespace, 'restore', spec, backups);
  const newClaim = claim ? undefined : buildClaim(world, { ...request, claim: name });
  if (open === undefined) await client.create(computeNodeBackups, restore, { dryRun: true });
  if (newClaim) await client.create(persistentVolumeClaims, newClaim, { dryRun: true });
  const { revision } = world.server ?? {};
  const warnings = [...new Set(writers.map(revisionNameOf))]
    .filter((each) => revision !== undefined && each !== revision)
    .map((each) => printable(`revision ${revision} wrote this backup, and ${each} will start on it`));
  return { takenAt, restore, newClaim, servers: writers.map(({ metadata }) => metadata.name), warnings };
}

/** With the labels, a copy would be taken for the original, as by a schedule. */
function buildClaim(world: RecordedWorld, request: RestoreRequest & { claim: string }): PersistentVolumeClaim {
  const { namespace, claim: name, storageClass: storageClassName = world.storageClassName } = request;
  const identity = name === world.name && { labels: world.labels, annotations: { [WORLD_ANNOTATION]: world.uuid } };
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { namespace, name, ...identity },
    spec: { storageClassName, accessModes: world.accessModes, resources: { requests: { storage: world.size } } },
  };
}

/** The lock comes before a new claim, so that no game starts on it while it is empty. */
export async function startRestore(
  client: KubernetesClient,
  { restore, newClaim }: RestorePlan,
): Promise<ComputeNodeBackup> {
  // The question may have been on screen for hours.
  const stop = await requestStop(client, restore.spec.stop?.reason);
  if (newClaim && (await findObject(client, persistentVolumeClaims, newClaim.metadata)))
    throw refuse(`The claim ${restore.spec.claim} has been created since the question, so nothing was changed`);
  const created = restore.metadata.uid
    ? restore
    : await client.create(computeNodeBackups, { ...restore, spec: { ...restore.spec, stop } });
  if (newClaim) await ensure(client, persistentVolumeClaims, newClaim);
  return created;
}
