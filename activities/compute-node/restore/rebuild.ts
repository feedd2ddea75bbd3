/** Checks a rebuild while the guest still runs, and exchanges the root disk once its pod is gone. */
import { randomUUID } from 'node:crypto';
import { listDataFiles } from '../../../core/compute-node/disks/data-disk-kinds.ts';
import { diskName, isNodeLocal, rootDiskOf } from '../../../core/compute-node/disks/disk.ts';
import type { PlacedVm } from '../../../core/compute-node/observation.ts';
import { findKeptDisk, onlyGivesUp, toRebuiltStatus } from '../../../core/compute-node/rebuild/exchange.ts';
import {
  beginReturn,
  cancelRebuild,
  findRebuildObstacle,
  RETURN_BLOCKED,
} from '../../../core/compute-node/rebuild/request.ts';
import { canImport, describeImage, isFilling, isImporting } from '../../../core/compute-node/rebuild/source.ts';
import { isReturnDeferred, rebuildStateOf, wantedBuild } from '../../../core/compute-node/rebuild/state.ts';
import { explainSecondRestore } from '../../../core/compute-node/restore/in-place.ts';
import { describeLoss, listMissingDataDisks } from '../../../core/compute-node/restore/lost-disks.ts';
import type { EarlierDisks } from '../../../crds/compute/recovery.ts';
import { StepError } from '../../step-runner.ts';
import type { ClusterConnection } from '../clusters/connection.ts';
import { readPassword, readUserData } from '../inputs.ts';
import type { VmPorts } from '../ports.ts';
import { recordVmEvent, writeStatus } from '../status.ts';
import { findRefusedCopy, findRefusedExpansion, keepRoot, readInPlaceInput } from './in-place.ts';
import type { StepContext } from './steps.ts';

interface RebuildPlan {
  kept?: EarlierDisks;
  /** Why the kept disk is of no use, although it has the wanted image. */
  loss?: string;
  problem?: string;
}

export async function planRebuild(context: StepContext): Promise<RebuildPlan> {
  const { ports, vm, instance } = context;
  const obstacle = vm.status.recovery?.isChecked ? undefined : findRebuildObstacle(vm, instance);
  if (obstacle !== undefined || onlyGivesUp(vm)) return { problem: obstacle };
  const { placement } = vm.status;
  if (instance.runtime === undefined) return { problem: `The node agent on ${placement.node} is not ready` };
  const lost = isFilling(vm) ? [] : listMissingDataDisks(vm, instance);
  if (lost.length > 0) return { problem: describeLoss(lost, 'a rebuild would carry over') };
  const kept = findKeptDisk(vm);
  const loss = kept && (await findLoss(context, kept));
  const isReturn = kept !== undefined && loss === undefined;
  const writes = !isReturn || listDataFiles(vm).length > 0;
  if (writes && isNodeLocal(vm, placement) && instance.runtime.isShortOfSpace)
    return { problem: `Node ${placement.node} is short of space` };
  return isReturn ? { kept } : { loss, problem: await findImportProblem(ports, vm) };
}

async function findLoss(context: StepContext, kept: EarlierDisks): Promise<string | undefined> {
  const { ports, connection, vm, instance } = context;
  const name = diskName(rootDiskOf(vm, kept.placement));
  if (readInPlaceInput(ports, vm, instance).findUndoProblem(kept) || !isOwned(connection, vm, name))
    return `The kept root disk ${name} is gone, out of reach of node ${vm.status.placement.node}, or used by another VM`;
  if (await findRefusedExpansion(ports, vm, kept)) return `The kept root disk ${name} has no room for the data disks`;
  return (await keepRoot(context, kept)) && `The kept root disk ${name} is being erased`;
}

const isOwned = ({ cache }: ClusterConnection, vm: PlacedVm, name: string): boolean =>
  cache.storage.listDisksOwnedBy(vm.metadata).some((disk) => disk.name === name);

async function findImportProblem(ports: VmPorts, vm: PlacedVm): Promise<string | undefined> {
  const wanted = wantedBuild(vm);
  const { placement, power } = vm.status;
  if (!canImport(wanted)) return 'The previous root disk cannot be used, and has no image to rebuild it from';
  // No drain can move a VM between the exchange and its first boot.
  if (power.state === 'Stopped') return 'The VM is stopped, so it is rebuilt at its next start';
  const { claimName } = rootDiskOf(vm, placement);
  const asNew = { ...vm, spec: { ...vm.spec, userDataSecretRef: wanted.userDataSecretRef }, status: undefined };
  try {
    // The VM's own Secret has the user data that an abort returns to.
    if (rebuildStateOf(vm) !== 'returning')
      await Promise.all([readUserData, readPassword].map((read) => read(ports, asNew)));
  } catch (error) {
    if (error instanceof StepError) return error.message;
    throw error;
  }
  return claimName === undefined || isImporting(vm) ? undefined : findRefusedCopy(ports, vm, claimName);
}

/** @throws StepError while the return of an abort is still impossible. The VM is left as it is. */
async function resumeReturn(context: StepContext): Promise<void> {
  const change = beginReturn(context.vm, context.instance);
  const vm = { ...context.vm, status: { ...context.vm.status, ...(typeof change !== 'string' && change) } };
  const message = typeof change === 'string' ? change : (await planRebuild({ ...context, vm })).problem;
  if (message !== undefined) throw new StepError({ reason: RETURN_BLOCKED, message });
  await writeStatus(context.ports, context.vm, vm.status);
}

export async function rebuild(context: StepContext): Promise<void> {
  const { ports, vm, instance } = context;
  if (isReturnDeferred(vm)) return resumeReturn(context);
  const { status } = vm;
  const { kept, loss, problem } = await planRebuild(context);
  if (problem !== undefined) {
    await writeStatus(ports, vm, { ...status, ...cancelRebuild(vm, problem) });
    recordVmEvent(ports, vm, 'Warning', { reason: 'RebuildCancelled', message: `The VM keeps its disks. ${problem}` });
    return;
  }
  if (instance.pod !== undefined)
    return void (await writeStatus(ports, vm, { ...status, recovery: { ...status.recovery!, isChecked: true } }));
  const identity = { instanceId: randomUUID(), placedAt: new Date(ports.nowMs()).toISOString() };
  const next = toRebuiltStatus(vm, kept, identity);
  const leftBehind = explainSecondRestore(vm);
  if (leftBehind) recordVmEvent(ports, vm, 'Warning', { reason: 'DiskLeftBehind', message: leftBehind });
  const disk =
    next.placement.instanceId === identity.instanceId ? 'gets a new root disk from' : 'returns to its root disk of';
  const message = `${loss ? `${loss}. ` : ''}The VM ${disk} ${describeImage(next.root!.current)}`;
  await writeStatus(ports, vm, { ...next, recovery: { ...next.recovery!, message } });
  recordVmEvent(ports, vm, loss ? 'Warning' : 'Normal', { reason: 'RootDiskReplaced', message });
}
