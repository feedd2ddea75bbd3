/** Gives a VM that is being recovered its new placement, with new volumes for the disks that it has lost. */

import type { Allocation, Placement } from '../../../crds/compute/allocation.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Recovery, ReplacedVolumeClaim } from '../../../crds/compute/recovery.ts';
import type { RestoredDisk } from '../../../crds/compute/restore.ts';
import { listInClaims } from '../disks/data-disk-kinds.ts';
import { rootDiskOf } from '../disks/disk.ts';
import { nodeNotReady } from '../migration/abort.ts';
import { fail, withCause } from '../migration/advance.ts';
import { toTargetPlacement } from '../migration/peer.ts';
import { activeMigration, keepsVolumeClaim } from '../migration/record.ts';
import { instanceName } from '../names.ts';
import type { PlacedVm } from '../observation.ts';
import { restoreRoot } from '../rebuild/record.ts';
import { findSourceId } from '../rebuild/source.ts';
import { isHalted } from './halted.ts';
import { lineageOf } from './lineage.ts';
import { listReplacedVolumeClaims, volumeClaimInSpec, wantedNodeOf } from './overrides.ts';
import { activeRestore, beginRestore, listPlacedDisks } from './record.ts';

export interface RecoveryPlan {
  /** With or without its pending change. */
  spec: ComputeNode['spec'];
  recovery: Recovery;
  lost: RestoredDisk[];
  backup?: ComputeNodeBackup;
}

/** `undefined` is the root disk. */
const findLost = ({ lost }: RecoveryPlan, name: string | undefined): RestoredDisk | undefined =>
  lost.find(({ dataDisk }) => dataDisk === name);

const ignoredNodeName = ({ spec, recovery }: RecoveryPlan): string | undefined =>
  spec.placement?.nodeName === recovery.node ? recovery.node : recovery.ignoredNodeName;

/** The VM as placement should see it: only the disks that have survived limit it to some nodes. */
export function withoutLostDisks(vm: PlacedVm, plan: RecoveryPlan): ComputeNode {
  const { placement, failedNodes = [] } = vm.status;
  const nodeName = wantedNodeOf(vm) === plan.recovery.node ? undefined : wantedNodeOf(vm);
  const dataDisks = plan.spec.dataDisks?.filter(
    ({ name, claimName }) => claimName === undefined || !findLost(plan, name),
  );
  const spec = { ...plan.spec, dataDisks, placement: { ...plan.spec.placement, nodeName } };
  // The node of an earlier attempt may be why that failed.
  const status = { ...vm.status, failedNodes: [...failedNodes, `${placement.cluster}/${placement.node}`] };
  if (!findLost(plan, undefined)) return { ...vm, spec, status };
  return {
    ...vm,
    spec: { ...spec, root: { storage: 'NodeLocal' } },
    status: {
      ...status,
      rootStorage: 'NodeLocal',
      placement: { ...placement, diskId: undefined, claimName: undefined },
    },
  };
}

export type Identity = Pick<Placement, 'instanceId' | 'placedAt'>;

function toPlacement(vm: PlacedVm, plan: RecoveryPlan, allocation: Allocation, identity: Identity): Placement {
  const before = vm.status.placement;
  const dataDisks = (plan.spec.dataDisks ?? []).flatMap(({ name }) => {
    const lost = listInClaims(before.machine).find(({ claimName }) => claimName === findLost(plan, name)?.volume);
    if (lost === undefined) return allocation.machine?.dataDisks?.find((disk) => disk.name === name) ?? [];
    return { ...lost, name, claimName: `${instanceName(vm.metadata.name, identity.instanceId)}-${name}` };
  });
  return {
    ...toTargetPlacement(vm, allocation, identity),
    ...(!findLost(plan, undefined) && {
      claimName: rootDiskOf(vm, before).claimName,
      adoptedBy: before.adoptedBy ?? before.instanceId,
    }),
    machine: allocation.machine && { ...allocation.machine, dataDisks: dataDisks.length === 0 ? undefined : dataDisks },
    // A Reserved placement can be given up, which would delete a root claim that has survived.
    state: 'Bound',
  };
}

/** `given` are the disks that the VM gives up, and `disks` all that it has afterwards. */
export function replaceClaims(
  vm: PlacedVm,
  given: readonly RestoredDisk[],
  disks: readonly RestoredDisk[],
): ReplacedVolumeClaim[] {
  const added = disks.flatMap(({ dataDisk, volume, isBesideRoot }) => {
    const old = given.find((disk) => disk.dataDisk === dataDisk && !disk.isBesideRoot && !isBesideRoot);
    const name = old && (dataDisk === undefined ? vm.spec.root.claimName : volumeClaimInSpec(vm, old.volume));
    return name === undefined ? [] : { name, replacement: volume };
  });
  return [...listReplacedVolumeClaims(vm).filter(({ name }) => !added.some((each) => each.name === name)), ...added];
}

/** A new request gets a pod under recoveryPolicy Manual too, and shows when the new agent has answered. */
export const nextPower = (vm: PlacedVm): PlacedVm['status']['power'] => ({
  ...vm.status.power,
  sequence: vm.status.power.sequence + 1,
  ...(isHalted(vm) && { state: 'Stopped', source: 'Command' }),
});

/** `allocation` is that of `withoutLostDisks`. */
export function toRecoveredStatus(
  vm: PlacedVm,
  plan: RecoveryPlan,
  allocation: Allocation,
  identity: Identity,
): PlacedVm['status'] {
  const { status } = vm;
  const { recovery, lost, backup } = plan;
  const placement = toPlacement(vm, plan, allocation, identity);
  const disks = listPlacedDisks({ ...vm, status: { placement } });
  const kept = disks.filter(({ dataDisk }) => !findLost(plan, dataDisk)).map((disk) => ({ ...disk, isKept: true }));
  const restore = backup && lost.length > 0 ? beginRestore(identity.instanceId, backup, lineageOf(vm)) : undefined;
  const isRootLost = findLost(plan, undefined) !== undefined;
  // A root disk that was yielded gets its name back only from the request of a Refused migration.
  const needsTakeBack = !isRootLost && !keepsVolumeClaim(vm) && status.migration?.phase === 'Refused';
  const migration = needsTakeBack ? undefined : activeMigration(vm);
  return {
    ...status,
    placement,
    proposedPlacement: undefined,
    nextPlacement: undefined,
    refusedChange: undefined,
    activeCopy: undefined,
    root: isRootLost ? restoreRoot(vm, backup) : status.root,
    rootSizeGiB: isRootLost ? backup?.status?.sizeGiB : status.rootSizeGiB,
    migration: migration
      ? fail(withCause(migration, nodeNotReady(recovery.node)), {}, Date.parse(identity.placedAt))
      : status.migration,
    power: nextPower(vm),
    restore: restore ? { ...restore, disks: kept } : activeRestore(vm) ? undefined : status.restore,
    recovery: {
      ...recovery,
      phase: 'Placed',
      backup: restore?.backup,
      previous: status.placement,
      previousSource: findSourceId(vm),
      isPreviousUnused: activeRestore(vm) && true,
      // The agent's state is stored with the root disk.
      earlierBoots: isRootLost ? status.bootCount : recovery.earlierBoots,
      // What was to be carried over is lost with a node-local disk, or replaced by the backup.
      earlier: isRootLost
        ? recovery.earlier && { ...recovery.earlier, filesToCarry: undefined, isOfRebuild: undefined }
        : recovery.earlier,
      rootCopy: isRootLost ? undefined : recovery.rootCopy,
      ignoredNodeName: ignoredNodeName(plan),
      replacedClaims: replaceClaims(vm, lost, disks),
    },
  };
}
