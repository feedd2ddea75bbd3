/** Carries out the steps of a restore from a repository. */

import { createDecipheriv, randomBytes, randomUUID } from 'node:crypto';
import { listInClaims } from '../../../core/compute-node/disks/data-disk-kinds.ts';
import { isNodeLocal, rootDiskOf } from '../../../core/compute-node/disks/disk.ts';
import { listVolumeClaimNames } from '../../../core/compute-node/disks/protection.ts';
import { volumeClaimGiBFor } from '../../../core/compute-node/disks/volume-claim-size.ts';
import type { Instance, PlacedVm } from '../../../core/compute-node/observation.ts';
import { NO_EXECUTE_TOLERATIONS } from '../../../core/compute-node/pod/evicting-taints.ts';
import { affinityTo } from '../../../core/compute-node/pod/node-affinity.ts';
import { userTolerations } from '../../../core/compute-node/pod/vm-pod.ts';
import { failTask } from '../../../core/compute-node/restore/advance.ts';
import {
  bytesOf,
  fieldOf,
  includesDisk,
  listPendingDisks,
  listPlacedDisks,
  removesData,
  restorePodName,
} from '../../../core/compute-node/restore/record.ts';
import { describeResult, describeSource } from '../../../core/compute-node/restore/summary.ts';
import { toResticData } from '../../../core/compute-node/restore/volumes.ts';
import { awaitedSnapshotOf, RESTORE_OF_ANNOTATION, RESTORED_ANNOTATION } from '../../../core/restic/listed.ts';
import { locationOf, type ResticPodInput, taskSecretName } from '../../../core/restic/pod.ts';
import {
  DAMAGED,
  RESTORES_LABEL,
  type RestoreTask,
  TASK_FILE,
  type UserDataTask,
} from '../../../core/restic/protocol.ts';
import { CORDON_TAINT } from '../../../core/well-known-keys.ts';
import type { Restore, RestoredDisk } from '../../../crds/compute/restore.ts';
import type { PersistentVolumeClaim } from '../../../crds/kubernetes.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { ensure, whenCached } from '../../../kubernetes/idempotent-writes.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import {
  computeBackupRepositories,
  computeNodeBackups,
  persistentVolumeClaims,
  secrets,
} from '../../../kubernetes/resource-types.ts';
import { readCredentials } from '../../restic/pods.ts';
import { StepError } from '../../step-runner.ts';
import type { ClusterConnection } from '../clusters/connection.ts';
import { findUserData, readPassword } from '../inputs.ts';
import type { VmPorts } from '../ports.ts';
import { prepareNamespace } from '../qemu/namespace.ts';
import { instanceMetadata, renderSecret } from '../qemu/objects.ts';
import { recordVmEvent, writeStatus } from '../status.ts';

export interface StepContext {
  ports: VmPorts;
  connection: ClusterConnection;
  vm: PlacedVm;
  instance: Instance;
}

type Work = Pick<ResticPodInput, 'data' | 'stage'> & {
  task: Omit<RestoreTask, 'id' | 'url'> | Omit<UserDataTask, 'id' | 'url'>;
  disks?: RestoredDisk[];
};

const KEY_BYTES = 32;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

async function store({ ports, vm }: StepContext, restore: Restore): Promise<void> {
  await writeStatus(ports, vm, { ...vm.status, restore });
}

export const findVolumeClaim = (
  { connection, vm }: StepContext,
  name: string,
): Promise<PersistentVolumeClaim | undefined> =>
  findObject(connection.client, persistentVolumeClaims, { namespace: vm.metadata.namespace, name });

/** The task is stored last. The planner deletes a pod without one, which may lack its Secret or overlap a prune. */
async function startTask(context: StepContext, restore: Restore, { task, disks, ...volumes }: Work): Promise<void> {
  const { ports, connection, vm, instance } = context;
  const { runtime, isBeingRemoved } = instance;
  const ref = { namespace: vm.metadata.namespace, name: restore.repository };
  const repository = await ports.client.get(computeBackupRepositories, ref);
  if (runtime === undefined || removesData(repository)) return;
  const id = randomUUID();
  const { node } = vm.status.placement;
  const input: ResticPodInput = {
    ...volumes,
    repository,
    runtime,
    name: restorePodName(vm),
    labels: { [RESTORES_LABEL]: vm.metadata.name },
    task: { ...task, id, ...locationOf(repository) },
    affinity: affinityTo(node),
    // The VM can leave a node only once it has its disks. Only the scheduler binds the claim of a stage.
    tolerations: [
      { key: CORDON_TAINT, operator: 'Exists', effect: 'NoSchedule' },
      ...userTolerations(vm),
      ...NO_EXECUTE_TOLERATIONS,
    ],
    nodeName: isBeingRemoved && volumes.stage === undefined ? node : undefined,
  };
  await connection.restic.create(input, await readCredentials(ports.client, repository));
  if (!removesData(await ports.client.get(computeBackupRepositories, ref)))
    await store(context, { ...restore, task: { id, disks } });
}

export async function restoreDisks(context: StepContext, restore: Restore): Promise<void> {
  const { vm } = context;
  const { placement } = vm.status;
  const attached = placement.machine?.dataDisks ?? [];
  const isBlock = ({ dataDisk }: RestoredDisk): boolean =>
    attached.some(({ name, volumeMode }) => name === dataDisk && volumeMode === 'Block');
  const disks: RestoredDisk[] = [];
  for (const disk of listPendingDisks(vm, restore)) {
    // The pod would take what this restore has written for another disk as its own.
    const hasOtherDisk =
      !disk.isBesideRoot && restore.disks?.some(({ volume, isBesideRoot }) => !isBesideRoot && volume === disk.volume);
    const isKept = hasOtherDisk || (isBlock(disk) && (await keepsBlockVolume(context, restore, disk)));
    disks.push(isKept ? { ...disk, isKept } : disk);
  }
  const written = disks.filter(({ isKept }) => !isKept);
  const root = written.some(({ dataDisk }) => dataDisk === undefined);
  const dataFiles = written.flatMap(({ dataDisk, isBesideRoot }) => (isBesideRoot && dataDisk) || []);
  const needsRootVolume = root || dataFiles.length > 0;
  const dataDisks = listInClaims(placement.machine).filter(({ name }) =>
    written.some(({ dataDisk }) => dataDisk === name),
  );
  const stagedBytes = written.filter(isBlock).reduce((sum, disk) => sum + (bytesOf(restore, disk) ?? 0), 0);
  const storageClassName = context.instance.source?.backup?.spec.storageClassName ?? vm.spec.root.storageClassName;
  await startTask(context, restore, {
    disks,
    data: toResticData(needsRootVolume ? rootDiskOf(vm, placement) : undefined, dataDisks),
    stage: stagedBytes === 0 ? undefined : { sizeGiB: volumeClaimGiBFor(stagedBytes / 2 ** 30), storageClassName },
    task: {
      kind: 'Restore',
      restoreId: restore.id,
      snapshot: restore.snapshot,
      uuid: restore.source.uuid,
      root,
      isRootShared: needsRootVolume && isNodeLocal(vm, placement),
      dataDisks: dataDisks.map(({ name, volumeMode }) => ({ name, volumeMode })),
      dataFiles: dataFiles.length > 0 ? dataFiles : undefined,
    },
  });
}

/** @throws StepError until the user has chosen, because nothing shows whether a block volume is empty. */
async function keepsBlockVolume(context: StepContext, { snapshot }: Restore, disk: RestoredDisk): Promise<boolean> {
  const { metadata, status } = context.vm;
  const claim = await findVolumeClaim(context, disk.volume);
  if (awaitedSnapshotOf(claim) === snapshot) return false;
  if (status.recovery !== undefined || claim?.metadata.annotations?.[RESTORED_ANNOTATION] !== undefined) return true;
  const annotate = `kubectl annotate --overwrite -n ${metadata.namespace} pvc ${disk.volume}`;
  throw new StepError({
    reason: 'BlockVolumeUndecided',
    message: `${fieldOf(disk)} is a block volume, which may have data. To overwrite it, run "${annotate} ${RESTORE_OF_ANNOTATION}=${snapshot}". To keep it, run "${annotate} ${RESTORED_ANNOTATION}=true"`,
  });
}

/** Creates the VM's own Secret. That of `spec.userDataSecretRef` belongs to the user, and comes first if it exists. */
export async function restoreUserData(context: StepContext, restore: Restore): Promise<void> {
  const { ports, connection, vm } = context;
  const { task, snapshot } = restore;
  if ((await findObject(connection.client, secrets, instanceMetadata(vm))) === undefined) {
    const own = await findUserData(ports, vm);
    const userData = own ?? (task && (await unsealUserData(context, task.id)));
    if (userData === undefined && task === undefined)
      return startTask(context, restore, {
        task: { kind: 'UserData', snapshot, key: randomBytes(KEY_BYTES).toString('base64') },
      });
    if (userData === undefined) {
      const cause = { reason: 'InvalidReport', message: 'The user data from the restic pod cannot be decrypted' };
      return store(context, failTask(restore, cause, ports.nowMs()));
    }
    await prepareNamespace(connection.client, vm.metadata.namespace ?? '');
    await ensure(connection.client, secrets, renderSecret(vm, userData, await readPassword(ports, vm)));
    const message = `spec.userDataSecretRef finds no user data, so the VM gets that of ${describeSource(restore)}`;
    if (own === undefined) recordVmEvent(ports, vm, 'Normal', { reason: 'UserDataRestored', message });
  }
  await store(context, {
    ...restore,
    task: undefined,
    failure: undefined,
    userDataFor: vm.status.placement.instanceId,
  });
}

/** Undefined if the key is gone or does not fit. */
async function unsealUserData({ connection, vm, instance }: StepContext, taskId: string): Promise<Buffer | undefined> {
  const secret = await findObject(connection.client, secrets, {
    namespace: vm.metadata.namespace,
    name: taskSecretName(taskId),
  });
  const sealed = Buffer.from(instance.restorePod?.report?.sealedUserData ?? '', 'base64');
  try {
    const { key }: UserDataTask = JSON.parse(Buffer.from(secret?.data?.[TASK_FILE] ?? '', 'base64').toString());
    const decipher = createDecipheriv('aes-256-gcm', Buffer.from(key, 'base64'), sealed.subarray(0, NONCE_BYTES), {
      authTagLength: TAG_BYTES,
    });
    decipher.setAuthTag(sealed.subarray(NONCE_BYTES, NONCE_BYTES + TAG_BYTES));
    return Buffer.concat([decipher.update(sealed.subarray(NONCE_BYTES + TAG_BYTES)), decipher.final()]);
  } catch {
    return undefined;
  }
}

export async function deleteRestorePod(
  { ports, connection, instance }: StepContext,
  { failure }: Restore,
): Promise<void> {
  const { restorePod, source } = instance;
  if (restorePod === undefined) return;
  if (source?.backup !== undefined && failure?.reason === DAMAGED && restorePod.report?.reason === DAMAGED) {
    const { metadata } = source.backup;
    const patch = mergePatch(metadata, { status: { snapshot: { problem: DAMAGED } } });
    await whenCached(
      ports.backups,
      await ports.client.patch(computeNodeBackups, metadata, patch, { subresource: 'status' }),
    );
  }
  await connection.restic.delete(restorePod.pod);
}

/** The annotations go first: once the guest has written to a block volume, no restore may overwrite it. */
export async function completeRestore(context: StepContext, restore: Restore): Promise<void> {
  const { ports, connection, vm } = context;
  for (const name of listVolumeClaimNames(vm)) {
    const claim = await findVolumeClaim(context, name);
    if (claim?.metadata.annotations?.[RESTORE_OF_ANNOTATION] === undefined) continue;
    const patch = mergePatch(
      {},
      { metadata: { annotations: { [RESTORE_OF_ANNOTATION]: null, [RESTORED_ANNOTATION]: 'true' } } },
    );
    await connection.client.patch(persistentVolumeClaims, claim.metadata, patch);
  }
  const disks = listPlacedDisks(vm).map(
    (disk) => restore.disks?.find((each) => includesDisk([each], disk)) ?? { ...disk, isKept: true },
  );
  const completed = { ...restore, disks, failure: undefined, completedAt: new Date(ports.nowMs()).toISOString() };
  await store(context, completed);
  recordVmEvent(ports, vm, 'Normal', { reason: 'Restored', message: describeResult(completed) });
}
