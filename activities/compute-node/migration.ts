/** Carries out the steps of a migration. */

import { randomUUID } from 'node:crypto';
import type { Cause } from '../../core/cause.ts';
import { listBackupNodes } from '../../core/compute-node/backup/claim/shared-node.ts';
import { diskName, rootDiskOf } from '../../core/compute-node/disks/disk.ts';
import { chooseDiskOutcome, keepsDisk } from '../../core/compute-node/disks/release.ts';
import { fail, withCause } from '../../core/compute-node/migration/advance.ts';
import { deliverablePower } from '../../core/compute-node/migration/disk-only.ts';
import { hasNodeDiskToCopy } from '../../core/compute-node/migration/node-disks.ts';
import { asPeer, swapSides, toTargetPlacement } from '../../core/compute-node/migration/peer.ts';
import { asReservation, swapWithReservation } from '../../core/compute-node/migration/reattach.ts';
import {
  enterPhase,
  isUndecided,
  keepsVolumeClaim,
  RESERVATION_FIELD,
} from '../../core/compute-node/migration/record.ts';
import { listRelays } from '../../core/compute-node/migration/steps.ts';
import { type MigrationAttempt, placeTarget, TOO_MANY_MIGRATIONS } from '../../core/compute-node/migration/target.ts';
import type { Instance, PlacedVm } from '../../core/compute-node/observation.ts';
import type { PlacementInput } from '../../core/compute-node/placement/types.ts';
import type { Allocation } from '../../crds/compute/allocation.ts';
import type { Migration } from '../../crds/compute/migration.ts';
import { StepError } from '../step-runner.ts';
import { listBackupsOf } from './backup/indexes.ts';
import { readBudgetBlocker } from './budgets.ts';
import { secretReaderOf } from './inputs.ts';
import { readPlacementInput } from './inventory.ts';
import { COPY_BEFORE_MOVE, reportKeptDisk, UNDECIDED_COPY } from './kept-disk.ts';
import type { VmPorts } from './ports.ts';
import { DELETING_DISK, type VmProvider } from './provider.ts';
import { confirm } from './reserve.ts';
import { writeStatus } from './status.ts';

/** A guest that has left needs no shutdown, and its agent has nothing more to record. 0 would be a force delete. */
const PEER_GRACE_SECONDS = 1;

/** @throws StepError while a drain, a start, or a command that waits for its turn, has no target. */
export async function reserveTarget(ports: VmPorts, stored: PlacedVm, instance: Instance): Promise<void> {
  const { migration } = stored.status;
  if (migration === undefined) return;
  const readInput = ({ vm, constraints }: MigrationAttempt): PlacementInput => ({
    ...readPlacementInput(ports, vm, migration.requestedNode),
    migration: { ...constraints, backupNodes: listBackupNodes(stored, listBackupsOf(ports, stored.metadata)) },
  });
  const result = placeTarget(stored, instance, migration, readInput);
  if ('reason' in result) {
    if (migration.cause !== 'Command' || result === TOO_MANY_MIGRATIONS) return wait(ports, stored, result);
    await writeStatus(ports, stored, {
      ...stored.status,
      migration: fail(withCause(migration, result), {}, ports.nowMs()),
    });
    return;
  }
  const { attempt, allocation, candidates } = result;
  const askBudgets = (): Cause | undefined => readBudgetBlocker(ports, stored, instance, attempt.mode);
  const blocker = askBudgets();
  if (blocker !== undefined) return wait(ports, stored, blocker);
  const vm = await writeStatus(ports, stored, { ...stored.status, candidates, proposedPlacement: allocation });
  if (
    !(await confirm(
      ports,
      vm,
      allocation,
      () => readInput(attempt),
      () => askBudgets() === undefined,
    ))
  )
    return;
  const nowMs = ports.nowMs();
  await writeStatus(ports, vm, {
    ...vm.status,
    proposedPlacement: undefined,
    migration: {
      ...enterPhase(withCause(migration, undefined), 'Preparing', nowMs),
      mode: attempt.mode,
      targetNode: allocation.node,
      ...describeTarget(stored, allocation, new Date(nowMs).toISOString()),
    },
  });
}

/** The proposal of an interrupted attempt would count against the budgets of other VMs, which this one may wait for. */
async function wait(ports: VmPorts, vm: PlacedVm, cause: Cause): Promise<never> {
  await writeStatus(ports, vm, { ...vm.status, proposedPlacement: undefined });
  throw new StepError(cause);
}

function describeTarget(vm: PlacedVm, allocation: Allocation, placedAt: string): Partial<Migration> {
  const { placement } = vm.status;
  const power = deliverablePower(vm);
  // Even without a copy the pod needs a new name, because kubectl drain retries an eviction until that name is gone.
  const instanceId = randomUUID();
  const { adoptedBy = placement.instanceId, owner, state } = placement;
  if (keepsVolumeClaim(vm))
    return { [RESERVATION_FIELD]: { ...allocation, instanceId, adoptedBy, owner, state, placedAt } };
  const peer = toTargetPlacement(vm, allocation, { instanceId, placedAt });
  return { peer, targetInstanceId: peer.instanceId, power: { state: power.state, sequence: power.sequence } };
}

export async function createTarget(
  ports: VmPorts,
  provider: VmProvider,
  vm: PlacedVm,
  { peer }: Instance,
): Promise<void> {
  const target = asPeer(vm);
  if (target !== undefined && peer !== undefined)
    await provider.createTarget(vm, target, peer, secretReaderOf(ports, vm));
}

export async function relay(provider: VmProvider, vm: PlacedVm, instance: Instance): Promise<void> {
  for (const side of listRelays(vm, instance)) await provider.update(...side);
}

/** One write makes the target the VM's placement. After a copy, nothing that fails later undoes it. */
export async function adoptTarget(ports: VmPorts, vm: PlacedVm): Promise<void> {
  if (keepsVolumeClaim(vm)) {
    await writeStatus(ports, vm, swapWithReservation(vm, ports.nowMs()));
    return;
  }
  const status = swapSides(vm)?.status;
  if (status?.migration === undefined) return;
  const accepted = enterPhase(withCause(status.migration, undefined), 'Accepted', ports.nowMs());
  await writeStatus(ports, vm, { ...status, migration: { ...accepted, failures: undefined } });
}

/** Deletes the Secret and the budget of the node that a migration without a copy no longer needs. */
export async function dropReservation(
  ports: VmPorts,
  provider: VmProvider,
  vm: PlacedVm,
  instance: Instance,
): Promise<void> {
  const { migration } = vm.status;
  const side = asReservation(vm);
  if (migration === undefined || side === undefined) return;
  await provider.destroy(side, instance, { keepDisk: true });
  await writeStatus(ports, vm, { ...vm.status, migration: { ...migration, [RESERVATION_FIELD]: undefined } });
}

/** Deletes the peer's pod. Once that is gone, it deletes the rest, and only then frees the reserved resources. */
export async function releasePeer(
  ports: VmPorts,
  provider: VmProvider,
  vm: PlacedVm,
  instance: Instance,
): Promise<void> {
  const { peer } = instance;
  const { migration } = vm.status;
  const side = asPeer(vm);
  if (migration === undefined || side === undefined || peer === undefined) return;
  if (peer.pod !== undefined) return provider.deletePod(side, peer, PEER_GRACE_SECONDS);
  const { placement } = side.status;
  // After a forced abort the target may have newer data. So may either side of a migration that was never decided.
  const mayBeNewer =
    (migration.phase === 'Refused' && migration.isForced) ||
    (isUndecided(migration) && keepsDisk(chooseDiskOutcome(vm, instance)));
  const isOutOfReach = peer.node !== 'Ready' && rootDiskOf(side, placement).diskId !== undefined;
  const mayBeOnlyCopy =
    migration.phase === 'Accepted' &&
    instance.node !== 'Ready' &&
    peer.node !== 'Missing' &&
    hasNodeDiskToCopy(vm, instance) &&
    (await provider.isRootDiskIntact(side));
  const keepDisk = placement.state === 'Bound' && (mayBeNewer || isOutOfReach || mayBeOnlyCopy);
  try {
    await provider.destroy(side, peer, { keepDisk });
  } catch (error) {
    // The workflow repeats the step, and a wait that is part of every migration deserves no warning.
    if (error instanceof StepError && error.reason === DELETING_DISK) return;
    throw error;
  }
  const note = mayBeOnlyCopy ? COPY_BEFORE_MOVE : 'This copy is not needed, and can be deleted';
  // An autoscaler deletes the node as soon as the pod is gone, and then nothing is left behind.
  if (keepDisk && (mayBeNewer || peer.node !== 'Missing'))
    reportKeptDisk(ports, side, 'DiskLeftBehind', mayBeNewer ? UNDECIDED_COPY : note);
  const removedDisk = keepDisk ? migration.removedDisk : diskName(rootDiskOf(side, placement));
  await writeStatus(ports, vm, { ...vm.status, migration: { ...migration, peer: undefined, removedDisk } });
}
