/** Carries out the steps of a restore in place, and of its undoing. */

import { randomUUID } from 'node:crypto';
import { indexHolders, listDisksOf, rootDiskOf } from '../../../core/compute-node/disks/disk.ts';
import { replacementAccessModes } from '../../../core/compute-node/disks/sharing.ts';
import { DISK_OWNER_ANNOTATION, instanceName } from '../../../core/compute-node/names.ts';
import { type Instance, isPlaced, type PlacedVm, type StoredVm } from '../../../core/compute-node/observation.ts';
import { settleRoot } from '../../../core/compute-node/rebuild/record.ts';
import { findUndoShortageGiB } from '../../../core/compute-node/restore/carry.ts';
import {
  describeEarlierDisks,
  formatUndoCommand,
  onEarlierDisks,
  reservedEarlierDisks,
  undoableDisks,
} from '../../../core/compute-node/restore/earlier-disks.ts';
import {
  cancel,
  explainSecondRestore,
  findProblem,
  type InPlaceInput,
  listDisksIn,
  toRestoredStatus,
  toUndoneStatus,
} from '../../../core/compute-node/restore/in-place.ts';
import { restoreStateOf } from '../../../core/compute-node/restore/state.ts';
import { findUndoProblem } from '../../../core/compute-node/restore/undo-check.ts';
import { canonicalJson } from '../../../core/util/canonical-json.ts';
import { parseObject } from '../../../core/util/plain-json.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { EarlierDisks } from '../../../crds/compute/recovery.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { persistentVolumeClaims } from '../../../kubernetes/resource-types.ts';
import { StepError } from '../../step-runner.ts';
import { listOtherVms, readPlacementInput } from '../inventory.ts';
import type { VmPorts } from '../ports.ts';
import { stopErasure } from '../qemu/erasure.ts';
import { volumeClaimResources } from '../qemu/objects.ts';
import { recordVmEvent, writeStatus } from '../status.ts';
import { findBackup } from './recover.ts';
import { findVolumeClaim, type StepContext } from './steps.ts';

export function readInPlaceInput(ports: VmPorts, vm: ComputeNode, instance: Instance, name?: string): InPlaceInput {
  const backup = findBackup(ports, vm, name);
  const { namespace } = vm.metadata;
  const repository = backup?.spec.repository;
  return {
    instance,
    source: { backup, repository: repository ? ports.repositories.get({ namespace, name: repository }) : undefined },
    findUndoProblem(earlier) {
      if (!isPlaced(vm)) return undefined;
      const { node, clusterUid } = vm.status.placement;
      const cluster = readPlacementInput(ports, vm, node).clusters.find(({ uid }) => uid === clusterUid);
      if (cluster === undefined) return `Cluster ${vm.status.placement.cluster} does not respond`;
      return findUndoProblem({ vm, earlier, cluster, findHolder: indexHolders(listOtherVms(ports, vm)) });
    },
  };
}

/** Finds a full quota while the guest still runs. A dry run counts against none, so each claim is tried alone. */
export async function findRefusedClaim(
  ports: VmPorts,
  vm: ComputeNode,
  name: string | undefined,
): Promise<string | undefined> {
  const backup = findBackup(ports, vm, name);
  if (backup === undefined || !isPlaced(vm) || restoreStateOf(vm).stage === 'copyingInPlace') return undefined;
  for (const { volume, isBesideRoot } of listDisksIn(vm, backup)) {
    const refusal = isBesideRoot ? undefined : await findRefusedCopy(ports, vm, volume);
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}

export async function findRefusedCopy(ports: VmPorts, vm: StoredVm, name: string): Promise<string | undefined> {
  const access = ports.clusters.find(vm.status.placement);
  if (access.kind !== 'connected') return undefined;
  const { client } = access.connection;
  const { namespace } = vm.metadata;
  const claim = await findObject(client, persistentVolumeClaims, { namespace, name });
  if (claim === undefined) return undefined;
  const { accessModes, storageClassName, volumeMode, resources } = claim.spec ?? {};
  const spec = { accessModes: replacementAccessModes(accessModes), storageClassName, volumeMode, resources };
  try {
    const metadata = { namespace, name: instanceName(vm.metadata.name, randomUUID()) };
    await client.create(persistentVolumeClaims, { metadata, spec }, { dryRun: true });
    return undefined;
  } catch (error) {
    if (!isApiError(error, 'forbidden')) throw error;
    return `The VM needs a second claim beside ${name}, which is refused: ${error.message}`;
  }
}

/** Finds, while the guest still runs, that the claim to which an undo returns cannot hold the data disks. */
export async function findRefusedExpansion(
  ports: VmPorts,
  vm: ComputeNode,
  earlier: EarlierDisks | undefined = undoableDisks(vm),
): Promise<string | undefined> {
  if (earlier === undefined || !isPlaced(vm) || restoreStateOf(vm).stage === 'copyingInPlace') return undefined;
  const access = ports.clusters.find(vm.status.placement);
  const { claimName: name } = rootDiskOf(vm, earlier.placement);
  if (access.kind !== 'connected' || name === undefined) return undefined;
  const { client, cache } = access.connection;
  const { namespace = '' } = vm.metadata;
  const claim = cache.storage.findVolumeClaim(namespace, name);
  const sizeGiB = claim && findUndoShortageGiB(vm as PlacedVm, earlier, claim);
  if (claim === undefined || sizeGiB === undefined) return undefined;
  const refusal = `The restore cannot be undone: PersistentVolumeClaim ${name} needs ${sizeGiB}Gi for the data disks that keep their data. Expand it, or remove the entries of those that are new or have grown`;
  if (!claim.isManaged) return refusal;
  try {
    const resources = volumeClaimResources(Math.max(sizeGiB, Math.ceil(claim.requestMiB / 1024)));
    await client.patch(persistentVolumeClaims, { namespace, name }, mergePatch({}, { spec: { resources } }), {
      dryRun: true,
    });
    return undefined;
  } catch (error) {
    if (!isApiError(error, 'forbidden', 'invalid')) throw error;
    return `${refusal}. The API server says: ${error.message}`;
  }
}

/** The VM has no pod. If the request can no longer be met, it gets one again, on the disks that it has. */
export async function exchangeDisks(context: StepContext): Promise<void> {
  const { ports, vm, instance } = context;
  const { recovery } = vm.status;
  if (recovery === undefined) return;
  const input = readInPlaceInput(ports, vm, instance, recovery.backup);
  const isUndo = restoreStateOf(vm).cause === 'undo';
  const problem =
    findProblem(vm, recovery, input) ?? (isUndo ? await keepRoot(context, undoableDisks(vm)!) : undefined);
  if (problem !== undefined) {
    await writeStatus(ports, vm, { ...vm.status, ...cancel(vm, recovery, problem) });
    recordVmEvent(ports, vm, 'Warning', { reason: 'RestoreCancelled', message: `The VM keeps its disks. ${problem}` });
    return;
  }
  const identity = { instanceId: randomUUID(), placedAt: new Date(ports.nowMs()).toISOString() };
  const { backup } = input.source;
  const leftBehind = backup && explainSecondRestore(vm);
  if (leftBehind) recordVmEvent(ports, vm, 'Warning', { reason: 'DiskLeftBehind', message: leftBehind });
  await writeStatus(ports, vm, backup ? toRestoredStatus(vm, backup, identity) : toUndoneStatus(vm, identity.placedAt));
  if (isUndo)
    recordVmEvent(ports, vm, 'Normal', { reason: 'RestoreUndone', message: 'The VM has its earlier disks again' });
}

/** Returns why that is too late. */
export async function keepRoot({ connection, vm }: StepContext, earlier: EarlierDisks): Promise<string | undefined> {
  const { diskId } = rootDiskOf(vm, earlier.placement);
  if (diskId === undefined) return undefined;
  try {
    await stopErasure(connection.client, diskId);
    return undefined;
  } catch (error) {
    if (error instanceof StepError) return `The restore cannot be undone: root disk ${diskId} is being erased`;
    throw error;
  }
}

export async function settleRebuild(ports: VmPorts, vm: PlacedVm): Promise<void> {
  const recovery = { ...vm.status.recovery!, earlier: undefined };
  await writeStatus(ports, vm, { ...vm.status, root: settleRoot(vm), recovery });
}

/** The disks that a restore has replaced are kept, like those of a deleted VM. */
export async function releaseEarlierDisks(context: StepContext): Promise<void> {
  const { ports, vm } = context;
  const { recovery } = vm.status;
  const earlier = reservedEarlierDisks(vm);
  if (recovery === undefined || earlier === undefined) return;
  if (earlier.isOfRebuild) return settleRebuild(ports, vm);
  const before: PlacedVm = onEarlierDisks(vm, earlier);
  const isUndone = undoableDisks(vm) === undefined;
  const claimNames = listDisksOf(before).flatMap(({ claimName }) => claimName ?? []);
  if (isUndone) for (const name of claimNames) await dropAliases(context, name);
  const advice = isUndone ? '' : `. To return to them, run ${formatUndoCommand(vm)}`;
  recordVmEvent(ports, vm, 'Normal', {
    reason: 'EarlierDisksKept',
    message: `Kept the disks that the VM had before: ${describeEarlierDisks(vm, earlier)}${advice}`,
  });
  const released = isUndone ? undefined : { ...earlier, isReleased: true };
  await writeStatus(ports, vm, { ...vm.status, recovery: { ...recovery, earlier: released } });
}

/** Such a claim no longer stands in for the one that the spec names, which a later VM must be free to use. */
async function dropAliases(context: StepContext, name: string): Promise<void> {
  const claim = await findVolumeClaim(context, name);
  const { aliases, ...owner } = parseObject(claim?.metadata.annotations?.[DISK_OWNER_ANNOTATION]) ?? {};
  if (claim === undefined || aliases === undefined) return;
  const patch = mergePatch({}, { metadata: { annotations: { [DISK_OWNER_ANNOTATION]: canonicalJson(owner) } } });
  await context.connection.client.patch(persistentVolumeClaims, claim.metadata, patch);
}
