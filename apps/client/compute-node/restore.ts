/** Creates a VM again from a backup in a repository. It needs only permissions in the namespace, and no Temporal. */
import { NEW_DISK_ONCE, ROOT_DISK_ANNOTATION, USED_BY_LABEL } from '../../../core/compute-node/names.ts';
import { formatErrorLine, UserFacingError } from '../../../core/errors.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { awaitedSnapshotOf, isBeingForgotten } from '../../../core/restic/listed.ts';
import { printable } from '../../../core/util/printable.ts';
import type { VmSnapshotStatus } from '../../../crds/compute/backup-snapshot.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { KubernetesObject, PersistentVolumeClaim } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import {
  computeNodeBackups,
  computeNodes,
  persistentVolumeClaims,
  type ResourceType,
} from '../../../kubernetes/resource-types.ts';
import { OperationError } from '../errors.ts';
import type { OutcomeWait } from './commands.ts';
import { LASTING_FAILURE_MS } from './power-outcome.ts';
import { listVms, readExisting } from './read.ts';
import { buildRestoreObjects, type RestoreObjects, type RestoreRequest } from './restore-objects.ts';
import { describePhase } from './status-text.ts';

export interface RestorePlan extends RestoreObjects {
  snapshot: VmSnapshotStatus;
  /** `claims`, without those that an interrupted restore has left. */
  newClaims: PersistentVolumeClaim[];
}

/** Writes nothing. @throws UserFacingError if the backup is unusable, an object is in the way, or a dry run fails. */
export async function planRestore(client: KubernetesClient, request: RestoreRequest): Promise<RestorePlan> {
  const { namespace, backup: name } = request;
  const snapshot = requireReady(await readExisting(client, computeNodeBackups, { namespace, name }));
  const objects = buildRestoreObjects(snapshot, request);
  const vms = await listVms(client, { namespace });
  checkIdentity(objects.vm, vms);
  await validate(client, computeNodes, objects.vm);
  const newClaims: PersistentVolumeClaim[] = [];
  for (const claim of objects.claims) {
    const existing = await findObject(client, persistentVolumeClaims, claim.metadata);
    const problem = findClaimProblem(claim, existing, vms);
    if (problem !== undefined) throw conflict(`persistentvolumeclaim/${claim.metadata.name} ${problem}`);
    if (existing !== undefined) continue;
    await validate(client, persistentVolumeClaims, claim);
    newClaims.push(claim);
  }
  return { ...objects, snapshot, newClaims };
}

const OF_CLAIM = 'is that of a claim: use holdfast restore';

/** Returns the VM that the backup is of. Its controller checks the rest. */
export async function planRestoreInPlace(
  client: KubernetesClient,
  { namespace, backup: name }: RestoreRequest,
): Promise<{ vm: ComputeNode; backup: ComputeNodeBackup }> {
  const backup = await readExisting(client, computeNodeBackups, { namespace, name });
  const { computeNode } = backup.spec;
  if (computeNode === undefined) throw new UserFacingError(`computenodebackup/${name} ${OF_CLAIM}`);
  const vm = await findObject(client, computeNodes, { namespace, name: computeNode });
  if (vm !== undefined) return { vm, backup };
  throw new UserFacingError(
    `computenode/${computeNode} does not exist in namespace ${namespace}. To create it, leave out --in-place`,
  );
}

/** The VM comes last, so that a restore which is interrupted can be run again. */
export async function applyRestore(
  client: KubernetesClient,
  { vm, newClaims }: RestorePlan,
  onClaimCreated: (claim: PersistentVolumeClaim) => void,
): Promise<ComputeNode> {
  for (const claim of newClaims) onClaimCreated(await client.create(persistentVolumeClaims, claim));
  // A printed manifest lacks this, because it may be applied again when the VM has newer data.
  const annotations = { [ROOT_DISK_ANNOTATION]: NEW_DISK_ONCE };
  return await client.create(computeNodes, { ...vm, metadata: { ...vm.metadata, annotations } });
}

/** A new VM can fail for a moment, for example until the controller has observed its claims. */
export function createRestoreJudge(created: ComputeNode): OutcomeWait['judge'] {
  let lastHealthyMs = 0;
  return ({ metadata, status }, waitedMs) => {
    if (metadata.uid !== created.metadata.uid || metadata.deletionTimestamp) return { failure: 'it was deleted' };
    const { phase } = status ?? {};
    if (phase === 'Running') return 'done';
    if (phase !== 'Failed' && phase !== 'Lost' && phase !== 'Stopped') lastHealthyMs = waitedMs;
    return waitedMs - lastHealthyMs > LASTING_FAILURE_MS ? { failure: `it is ${describePhase(status)}` } : 'pending';
  };
}

function requireReady(backup: ComputeNodeBackup): VmSnapshotStatus {
  const { metadata, spec, status } = backup;
  const refuse = (text: string): Error => new UserFacingError(`computenodebackup/${metadata.name} ${text}`);
  if (spec.repository === undefined)
    throw refuse(
      `is in a claim, which has only the root disk and no manifest. To restore it, add --in-place, or create a ComputeNode with spec.image.backup: ${metadata.name}`,
    );
  if (isTerminating(backup) || isBeingForgotten(backup)) throw refuse('is being deleted');
  if (status?.phase !== 'Completed' || status.snapshot === undefined)
    throw refuse(`is not Ready: it is ${describePhase(status)}`);
  if (status.snapshot.problem !== undefined) throw refuse(`is not Ready: ${status.snapshot.problem}`);
  const { vm } = status.snapshot;
  if (vm === undefined) throw refuse(OF_CLAIM);
  return { ...status.snapshot, vm };
}

const conflict = (message: string): Error => new OperationError('RestoreConflict', printable(message));

function checkIdentity({ metadata: { name, namespace }, spec: { uuid } }: ComputeNode, vms: ComputeNode[]): void {
  const existing = vms.find(({ metadata }) => metadata.name === name);
  const exists = `computenode/${name} already exists in namespace ${namespace}`;
  if (existing !== undefined && uuid !== undefined && existing.status?.uuid === uuid && !isTerminating(existing))
    throw new OperationError('VmExists', printable(exists));
  if (existing !== undefined) throw conflict(`${exists}, and a restore overwrites no disk`);
  const twin = uuid && vms.find(({ spec, status }) => (status?.uuid ?? spec.uuid) === uuid);
  if (twin) throw conflict(`computenode/${twin.metadata.name} already has the UUID ${uuid} of this backup`);
}

function findClaimProblem(
  wanted: PersistentVolumeClaim,
  existing: PersistentVolumeClaim | undefined,
  vms: ComputeNode[],
): string | undefined {
  const user = vms.find(({ spec: { root, dataDisks = [] } }) =>
    [root.disk, root.claimName, ...dataDisks.map(({ claimName }) => claimName)].includes(wanted.metadata.name),
  );
  if (user !== undefined) return `is a disk of computenode/${user.metadata.name}`;
  if (existing === undefined) return undefined;
  if (isTerminating(existing)) return 'is still being deleted';
  const { labels } = existing.metadata;
  const isOwn = awaitedSnapshotOf(existing) === awaitedSnapshotOf(wanted);
  if (!isOwn || labels?.[USED_BY_LABEL] !== undefined) return 'already exists, and may have newer data than the backup';
  const { storageClassName } = existing.spec ?? {};
  if ((wanted.spec?.storageClassName ?? storageClassName) === storageClassName) return undefined;
  return 'is left from an earlier restore, with another StorageClass';
}

async function validate<T extends KubernetesObject>(
  client: KubernetesClient,
  type: ResourceType<T>,
  object: T,
): Promise<void> {
  await client.create(type, object, { dryRun: true }).catch((cause: unknown) => {
    const problem = `${type.kind.toLowerCase()}/${object.metadata.name} failed its dry run: ${formatErrorLine(cause)}`;
    throw new UserFacingError(`Nothing was created, because ${printable(problem)}`, { cause });
  });
}
