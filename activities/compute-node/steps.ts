/** Carries out the steps that core/compute-node/steps.ts chooses. */

import pLimit from 'p-limit';
import { findUnsavedBackup } from '../../core/compute-node/backup/last-backup.ts';
import { listNamedDisks } from '../../core/compute-node/disks/aliases.ts';
import { findOtherUser } from '../../core/compute-node/disks/conflicts.ts';
import { hasFormerDefault } from '../../core/compute-node/disks/deletion-default.ts';
import { indexHolders, pointsAtAnotherVmsDisk, tookDiskBack } from '../../core/compute-node/disks/disk.ts';
import { deletesData, keepsDisk } from '../../core/compute-node/disks/release.ts';
import { bindChoice, withKeptDisk } from '../../core/compute-node/disks/take-back.ts';
import { upcomingPlacement } from '../../core/compute-node/machine-change.ts';
import { mayBorrowQuota } from '../../core/compute-node/migration/quota-loan.ts';
import { FINALIZER, POLICY_CHECKED_ANNOTATION } from '../../core/compute-node/names.ts';
import { type Instance, isPlaced, type PlacedVm, type Vm } from '../../core/compute-node/observation.ts';
import { isImporting } from '../../core/compute-node/rebuild/source.ts';
import { pendingCarry } from '../../core/compute-node/restore/carry.ts';
import { restoreStateOf, staysOnNode } from '../../core/compute-node/restore/state.ts';
import { findAddressUser } from '../../core/compute-node/static-addresses.ts';
import { confirmedClusterUid, type Step } from '../../core/compute-node/steps.ts';
import { setFinalizer } from '../../core/deletion/finalizer.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import type { Allocation } from '../../crds/compute/allocation.ts';
import type { Restore } from '../../crds/compute/restore.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { computeNodes } from '../../kubernetes/resource-types.ts';
import { StepError } from '../step-runner.ts';
import { findDiskToTakeBack, recordKeptDisk, releaseRebuildDisks } from './earlier-disks.ts';
import { checkInputs, secretReaderOf } from './inputs.ts';
import { listOtherVms } from './inventory.ts';
import { findDiskOutcome, reportAbandonedDisks, reportErasedDisk, reportKeptDisk } from './kept-disk.ts';
import { adoptTarget, createTarget, dropReservation, relay, releasePeer, reserveTarget } from './migration.ts';
import type { VmPorts } from './ports.ts';
import type { VmProvider } from './provider.ts';
import { stopErasure } from './qemu/erasure.ts';
import { withQuotaLoans } from './quota-loans.ts';
import { reserve, reserveChange } from './reserve.ts';
import { carryDataFiles } from './restore/carry.ts';
import { exchangeDisks, releaseEarlierDisks, settleRebuild } from './restore/in-place.ts';
import { rebuild } from './restore/rebuild.ts';
import { recover, replaceObjects } from './restore/recover.ts';
import { completeRestore, deleteRestorePod, restoreDisks, restoreUserData, type StepContext } from './restore/steps.ts';
import { recordVmEvent, writeStatus } from './status.ts';
import { assertCurrent, type Snapshot } from './sync.ts';

export type StepHandler = (snapshot: Snapshot) => Promise<void>;

export function createStepHandlers(ports: VmPorts): Record<Step, StepHandler> {
  // Placements of one process would all propose the same node, so they take turns.
  const oneAtATime = pLimit(1);
  const withContext =
    (run: (context: StepContext) => Promise<void> | undefined): StepHandler =>
    async (snapshot) => {
      const { vm, connection, observation } = snapshot;
      await assertCurrent(ports, snapshot);
      if (connection !== undefined && isPlaced(vm) && observation.kind === 'instance')
        await run({ ports, connection, vm, instance: observation });
    };
  const withProvider = (run: (provider: VmProvider, vm: PlacedVm, instance: Instance) => Promise<void>): StepHandler =>
    withContext(({ connection, vm, instance }) => run(connection.provider, vm, instance));
  const withRestore = (run: (context: StepContext, restore: Restore) => Promise<void>): StepHandler =>
    withContext((context) => context.vm.status.restore && run(context, context.vm.status.restore));
  return {
    addVmFinalizer: ({ vm }) => adopt(ports, vm),
    async placeVm({ vm, observation }) {
      if (!isPlaced(vm)) {
        await checkInputs(ports, withKeptDisk(vm, findDiskToTakeBack(ports, vm)));
        await stopErasureOfNamedDisks(ports, vm);
      }
      const restoreTo = confirmedClusterUid(vm, observation);
      await oneAtATime(() => reserve(ports, vm, restoreTo, findDiskToTakeBack(ports, vm)));
    },
    reserveVmChange: withProvider(async (_provider, vm, { change }) => {
      if (change !== undefined && !('reason' in change)) await oneAtATime(() => reserveChange(ports, vm, change));
    }),
    createVmPod: withContext((context) =>
      createPod(ports, providerFor(context, upcomingPlacement(context.vm)), context.vm, context.instance),
    ),
    updateVmPod: withProvider((provider, vm, instance) => provider.update(vm, instance)),
    upgradeVmPod: withProvider((provider, _vm, instance) => provider.upgrade(instance)),
    protectVm: withProvider((provider, vm, instance) => provider.protect(vm, instance)),
    expandVmClaim: withProvider((provider, vm, instance) => provider.expandClaim(vm, instance)),
    deleteVmPod: withProvider((provider, vm, instance) => provider.deletePod(vm, instance)),
    releaseVm: withProvider((provider, vm, instance) => release(ports, provider, vm, instance)),
    placeVmTarget: withProvider((_provider, vm, instance) => oneAtATime(() => reserveTarget(ports, vm, instance))),
    createVmTarget: withContext((context) =>
      createTarget(ports, providerFor(context, context.vm.status.migration?.peer), context.vm, context.instance),
    ),
    relayVmMigration: withProvider(relay),
    adoptVmTarget: withProvider((_provider, vm) => adoptTarget(ports, vm)),
    releaseVmPeer: withProvider((provider, vm, instance) =>
      (instance.reservation ? dropReservation : releasePeer)(ports, provider, vm, instance),
    ),
    restoreVmUserData: withRestore(restoreUserData),
    restoreVmDisks: withRestore(restoreDisks),
    deleteVmRestorePod: withRestore(deleteRestorePod),
    completeVmRestore: withRestore(completeRestore),
    recoverVm: withContext((context) => {
      const { cause } = restoreStateOf(context.vm);
      if (cause === 'rebuild') return rebuild(context);
      return staysOnNode(cause) ? exchangeDisks(context) : oneAtATime(() => recover(context));
    }),
    replaceVmObjects: withContext((context) => {
      if (context.vm.status.recovery?.previous) return replaceObjects(context);
      return pendingCarry(context.vm) ? carryDataFiles(context) : releaseEarlierDisks(context);
    }),
    async removeVmFinalizer({ vm }) {
      if (isPlaced(vm) && !pointsAtAnotherVmsDisk(vm)) await recordKeptDisk(ports, vm);
      if (isPlaced(vm)) reportAbandonedDisks(ports, vm);
      await ports.client.patch(computeNodes, vm.metadata, mergePatch(vm.metadata, setFinalizer(vm, false, FINALIZER)));
    },
  };
}

/** Adds the finalizer, and replaces the deletion policy that an earlier release has given the VM by default. */
async function adopt(ports: VmPorts, vm: Vm): Promise<void> {
  const live = await ports.client.get(computeNodes, vm.metadata);
  const isReplaced = hasFormerDefault(live);
  const body = {
    metadata: {
      ...(!isTerminating(live) && setFinalizer(live, true, FINALIZER).metadata),
      annotations: { [POLICY_CHECKED_ANNOTATION]: 'true', ...bindChoice(live) },
    },
    ...(isReplaced && { spec: { deletionPolicy: 'Retain' } }),
  };
  await ports.client.patch(computeNodes, live.metadata, mergePatch(live.metadata, body));
  if (isReplaced)
    recordVmEvent(ports, vm, 'Normal', {
      reason: 'DeletionPolicyChanged',
      message: 'spec.deletionPolicy is now Retain, the default. Nothing showed that anybody had chosen Delete',
    });
}

async function stopErasureOfNamedDisks({ clusters }: VmPorts, vm: Vm): Promise<void> {
  for (const { connection } of clusters.list()) {
    if (!connection?.isFresh()) continue;
    for (const disk of listNamedDisks(vm, connection.cache.storage))
      if ('node' in disk) await stopErasure(connection.client, disk.diskId);
  }
}

/** The provider that creates the objects of an allocation. */
function providerFor({ ports, connection, vm, instance }: StepContext, created: Allocation | undefined): VmProvider {
  if (created === undefined || !mayBorrowQuota(vm, instance, created)) return connection.provider;
  return connection.providerWith(
    withQuotaLoans(connection.client, (event) => recordVmEvent(ports, vm, 'Normal', event), instance.pod),
  );
}

async function createPod(ports: VmPorts, provider: VmProvider, vm: PlacedVm, instance: Instance): Promise<void> {
  const upcoming = { ...vm, status: { ...vm.status, placement: upcomingPlacement(vm) } };
  const otherUser = findOtherUser({
    vm: upcoming,
    storage: provider.storage,
    findHolder: indexHolders(listOtherVms(ports, vm)),
  });
  if (otherUser !== undefined)
    throw new StepError({ reason: 'DiskLocked', message: `${otherUser} has a disk of spec.root or spec.dataDisks` });
  const conflict = findAddressUser(upcoming, listOtherVms(ports, vm));
  if (conflict !== undefined) throw new StepError(conflict);
  await provider.create(vm, instance, secretReaderOf(ports, vm));
}

/** Deletes what belongs to the placement, and only then frees the reserved resources. */
async function release(ports: VmPorts, provider: VmProvider, vm: PlacedVm, instance: Instance): Promise<void> {
  // A disk that the VM still holds cannot be erased.
  if (vm.status.recovery?.earlier?.isOfRebuild) return settleRebuild(ports, vm);
  const { placement, root: _root, nextPlacement: _next, refusedChange: _refused, ...status } = vm.status;
  const outcome = findDiskOutcome(ports, provider, vm, instance);
  const unsaved = findUnsavedBackup(vm, instance);
  const keepDisk = keepsDisk(outcome);
  await provider.destroy(vm, instance, { keepDisk, tidies: outcome === 'Retain' });
  if (keepDisk && outcome !== 'Taken') await recordKeptDisk(ports, vm);
  if (deletesData(vm) && !(keepDisk && isImporting(vm))) await releaseRebuildDisks(ports, vm, !keepDisk);
  // The events come first: once the status is written, a restarted controller no longer knows of the disk.
  let isKept = false;
  if (keepDisk && placement.state === 'Bound') isKept = reportKeptDisk(ports, vm, 'DiskRetained');
  else if (deletesData(vm)) reportErasedDisk(ports, vm);
  if (unsaved !== undefined)
    recordVmEvent(ports, vm, 'Warning', {
      reason: 'LastBackupFailed',
      message: isKept
        ? `The root disk is kept, because ComputeNodeBackup ${unsaved.metadata.name} has failed. See holdfast get disks`
        : `ComputeNodeBackup ${unsaved.metadata.name} has failed, and the root disk could not be kept`,
    });
  // The next placement chooses again, and may take another disk or none.
  const unchosen = { uuid: undefined, mac: undefined, diskAliases: undefined, diskOrigin: undefined };
  await writeStatus(ports, vm, tookDiskBack(vm) && !isTerminating(vm) ? { ...status, ...unchosen } : status);
}
