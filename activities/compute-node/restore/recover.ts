/** Carries out the steps of a recovery from a dead node. */

import { randomUUID } from 'node:crypto';
import type { Cause } from '../../../core/cause.ts';
import { isNodeLocal } from '../../../core/compute-node/disks/disk.ts';
import { listVolumeClaimNames, replacementMarks } from '../../../core/compute-node/disks/protection.ts';
import { replacementAccessModes } from '../../../core/compute-node/disks/sharing.ts';
import { volumeClaimGiBFor } from '../../../core/compute-node/disks/volume-claim-size.ts';
import { instanceName, USED_BY_LABEL, USER_DATA_KEY } from '../../../core/compute-node/names.ts';
import type { PlacedVm } from '../../../core/compute-node/observation.ts';
import { withoutChange } from '../../../core/compute-node/placement/change.ts';
import { place } from '../../../core/compute-node/placement/place.ts';
import { toMiB } from '../../../core/compute-node/placement/requests.ts';
import type { PlacementInput } from '../../../core/compute-node/placement/types.ts';
import { findLostDisks } from '../../../core/compute-node/restore/lost-disks.ts';
import { toRecoveredStatus, withoutLostDisks } from '../../../core/compute-node/restore/new-placement.ts';
import {
  activeRestore,
  bytesOf,
  listPendingDisks,
  listPlacedDisks,
  offersUserData,
} from '../../../core/compute-node/restore/record.ts';
import { restoreStateOf, staysOnNode } from '../../../core/compute-node/restore/state.ts';
import { explainUnusedBackup } from '../../../core/compute-node/restore/summary.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { RESTORE_OF_ANNOTATION } from '../../../core/restic/listed.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Recovery } from '../../../crds/compute/recovery.ts';
import type { Restore, RestoredDisk } from '../../../crds/compute/restore.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { ensure } from '../../../kubernetes/idempotent-writes.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { persistentVolumeClaims, secrets } from '../../../kubernetes/resource-types.ts';
import { StepError } from '../../step-runner.ts';
import { managedDisksOf } from '../clusters/storage.ts';
import { readPassword, readRebuiltUserData } from '../inputs.ts';
import { readPlacementInput } from '../inventory.ts';
import { reportKeptDisk } from '../kept-disk.ts';
import type { VmPorts } from '../ports.ts';
import { DELETING_DISK } from '../provider.ts';
import { instanceMetadata, renderSecret, renderVolumeClaim } from '../qemu/objects.ts';
import { decodeUserData, keptKeyOf, pickKeptUserData } from '../qemu/user-data.ts';
import { deleteDiskClaim } from '../qemu/volumes.ts';
import { confirm } from '../reserve.ts';
import { recordVmEvent, writeStatus } from '../status.ts';
import { findVolumeClaim, type StepContext } from './steps.ts';

export const findBackup = (
  { backups }: VmPorts,
  vm: ComputeNode,
  name: string | undefined,
): ComputeNodeBackup | undefined =>
  name === undefined ? undefined : backups.get({ namespace: vm.metadata.namespace, name });

/** @throws StepError while no node has room, or the backup cannot be used. The VM then keeps its placement. */
export async function recover(context: StepContext): Promise<void> {
  const { vm } = context;
  const { recovery } = vm.status;
  if (recovery === undefined) return;
  // A pending change may be what lets the VM fit, such as less memory or the removal of a data disk.
  const { spec } = withoutChange(vm);
  let failure = await tryPlacement(context, recovery, spec);
  if (failure !== undefined && spec !== vm.spec) failure = await tryPlacement(context, recovery, vm.spec);
  if (failure !== undefined)
    throw new StepError({
      reason: failure.reason,
      message: `The recovery from node ${recovery.node} waits. ${failure.message}`,
    });
}

async function tryPlacement(
  { ports, vm: stored, instance }: StepContext,
  recovery: Recovery,
  spec: ComputeNode['spec'],
): Promise<Cause | undefined> {
  const backup = findBackup(ports, stored, recovery.backup);
  const lost = findLostDisks({ ...stored, spec }, instance, { name: recovery.backup, backup });
  if ('reason' in lost) return lost;
  const plan = { spec, recovery, lost, backup };
  const readInput = (): PlacementInput => readPlacementInput(ports, withoutLostDisks(stored, plan));
  const result = place(readInput());
  if ('reason' in result) return result;
  const { allocation, candidates } = result;
  const vm = await writeStatus(ports, stored, { ...stored.status, candidates, proposedPlacement: allocation });
  if (!(await confirm(ports, vm, allocation, readInput))) return undefined;
  const identity = { instanceId: randomUUID(), placedAt: new Date(ports.nowMs()).toISOString() };
  await writeStatus(ports, vm, toRecoveredStatus(vm, plan, allocation, identity));
  const message = `Placed on node ${allocation.node} of cluster ${allocation.cluster}, after the loss of node ${recovery.node}`;
  recordVmEvent(ports, vm, 'Normal', { reason: 'Placed', message });
  if (recovery.backup !== undefined && lost.length === 0)
    recordVmEvent(ports, vm, 'Normal', explainUnusedBackup(recovery.backup));
  return undefined;
}

/** Creates the Secret and the claims of the new placement after those of the previous one, and then releases that. */
export async function replaceObjects(context: StepContext): Promise<void> {
  const { ports, connection, vm } = context;
  const { recovery } = vm.status;
  if (recovery?.previous === undefined) return;
  const previous = { ...vm, status: { ...vm.status, placement: recovery.previous } };
  if (!isTerminating(vm)) await createObjects(context, previous);
  const instance = connection.provider.observeCached(previous);
  const isLocal = isNodeLocal(vm, recovery.previous);
  const isDiscarded = recovery.isPreviousUnused && instance.node === 'Ready' && instance.runtime !== undefined;
  const root = listPlacedDisks(previous)[0]!.volume;
  const { cause } = restoreStateOf(vm);
  // A restore in place always creates a root disk, whereas a recovery may have kept the user's claim.
  const isOwnRoot = isLocal || (staysOnNode(cause) && !listVolumeClaimNames(vm).includes(root));
  try {
    await connection.provider.destroy(previous, instance, { keepDisk: !(isDiscarded && isOwnRoot) });
  } catch (error) {
    if (error instanceof StepError && error.reason === DELETING_DISK) return;
    throw error;
  }
  if (isDiscarded) await deleteUnusedClaims(context, previous);
  if (!isDiscarded && cause === 'nodeLost' && root !== listPlacedDisks(vm)[0]?.volume)
    reportKeptDisk(ports, previous, 'DiskLeftBehind');
  await writeStatus(ports, vm, {
    ...vm.status,
    recovery: { ...recovery, previous: undefined, previousSource: undefined, isPreviousUnused: undefined },
  });
}

async function createSecret({ ports, connection, vm }: StepContext, previous: PlacedVm): Promise<void> {
  const { client } = connection;
  if ((await findObject(client, secrets, instanceMetadata(vm))) !== undefined) return;
  const { data = {} } = (await findObject(client, secrets, instanceMetadata(previous))) ?? {};
  const source = vm.status.recovery?.previousSource;
  const own = data[USER_DATA_KEY];
  const inherited = source === undefined || own === undefined ? data : { ...data, [keptKeyOf(source)]: own };
  const userData = source === undefined ? decodeUserData(data) : await readRebuiltUserData(ports, vm, inherited);
  const needsBackup = userData === undefined && offersUserData(vm);
  if (userData !== undefined || (!needsBackup && Object.keys(pickKeptUserData(vm, inherited)).length > 0))
    await ensure(client, secrets, renderSecret(vm, userData, await readPassword(ports, vm), inherited));
}

async function createObjects(context: StepContext, previous: PlacedVm): Promise<void> {
  const { vm } = context;
  await createSecret(context, previous);
  const restore = activeRestore(vm);
  // A claim that is refused must not hold up the command that gives this attempt up.
  if (restore === undefined || restoreStateOf(vm).request === 'stopping') return;
  for (const disk of listPendingDisks(vm, restore))
    if (!disk.isBesideRoot && listVolumeClaimNames(vm).includes(disk.volume))
      await createVolumeClaim(context, previous, restore, disk);
}

async function createVolumeClaim(
  context: StepContext,
  previous: PlacedVm,
  restore: Restore,
  disk: RestoredDisk,
): Promise<void> {
  const { connection, vm, instance } = context;
  // A quota that the claim has filled would refuse it before the API server finds the duplicate.
  if ((await findVolumeClaim(context, disk.volume)) !== undefined) return;
  const isSameDisk = ({ dataDisk }: Partial<RestoredDisk>): boolean => dataDisk === disk.dataDisk;
  const lostName = listPlacedDisks(previous).find(isSameDisk)?.volume;
  const lost = lostName === undefined ? undefined : await findVolumeClaim(context, lostName);
  const recorded = instance.source?.backup?.status?.snapshot?.vm?.claims.find(isSameDisk);
  const volumeMode = vm.status.placement.machine?.dataDisks?.find(({ name }) => name === disk.dataDisk)?.volumeMode;
  const requestMiB = Math.max(
    toMiB(lost?.spec?.resources?.requests?.storage),
    Math.ceil((recorded?.sizeBytes ?? 0) / 2 ** 20),
  );
  // The lost volume may have been larger than its claim asked for.
  const inClaim = listPlacedDisks(vm).filter(({ volume }) => volume === disk.volume);
  const diskMiB = inClaim.reduce((sum, each) => sum + (bytesOf(restore, each) ?? 0), 0) / 2 ** 20;
  const storage = requestMiB >= diskMiB ? `${requestMiB}Mi` : `${volumeClaimGiBFor(diskMiB / 1024)}Gi`;
  const { labels, annotations } =
    disk.dataDisk === undefined ? renderVolumeClaim(vm).metadata : replacementMarks(vm, disk.volume);
  const claim = {
    metadata: {
      namespace: vm.metadata.namespace,
      name: disk.volume,
      labels,
      annotations: { ...annotations, [RESTORE_OF_ANNOTATION]: restore.snapshot },
    },
    spec: {
      accessModes: replacementAccessModes((lost?.spec ?? recorded)?.accessModes),
      storageClassName: (lost?.spec ?? recorded ?? (disk.dataDisk === undefined ? vm.spec.root : undefined))
        ?.storageClassName,
      volumeMode,
      resources: { requests: { storage } },
    },
  };
  try {
    await ensure(connection.client, persistentVolumeClaims, claim);
  } catch (error) {
    if (!isApiError(error, 'forbidden') || lost === undefined || listVolumeClaimNames(vm).includes(lost.metadata.name))
      throw error;
    // The lost claim may fill a quota, and nobody can delete it while it has the label.
    if (lost.metadata.labels?.[USED_BY_LABEL] === previous.status.placement.instanceId) {
      const patch = mergePatch(lost.metadata, { metadata: { labels: { [USED_BY_LABEL]: null } } });
      await connection.client.patch(persistentVolumeClaims, lost.metadata, patch);
    }
    // The volume of a root disk would get a new claim.
    const kind = managedDisksOf(lost).length > 0 ? 'computedisk' : 'pvc';
    throw new StepError({
      reason: 'RequestRejected',
      message: `The replacement of the lost PersistentVolumeClaim ${lostName} was refused. If a quota is full, raise it, or give up the lost data with "kubectl delete -n ${vm.metadata.namespace} ${kind} ${lostName}": ${error.message}`,
    });
  }
}

/** Only the claims that an earlier attempt has created. Their annotation shows that no guest has written to them. */
async function deleteUnusedClaims(context: StepContext, previous: PlacedVm): Promise<void> {
  const { client, cache } = context.connection;
  const prefix = instanceName(previous.metadata.name, previous.status.placement.instanceId);
  for (const name of listVolumeClaimNames(previous)) {
    if (!name.startsWith(prefix) || listVolumeClaimNames(context.vm).includes(name)) continue;
    const { metadata } = (await findVolumeClaim(context, name)) ?? {};
    if (metadata?.annotations?.[RESTORE_OF_ANNOTATION] !== undefined)
      await deleteDiskClaim(client, cache.storage, metadata, { uid: metadata.uid });
  }
}
