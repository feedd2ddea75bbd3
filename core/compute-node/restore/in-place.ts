/**
 * The commands `restore` and `undoRestore`. Each is a recovery that stays on its node: the guest shuts down, and one status
 * write gives the VM other disks. Nothing is ever written to the disks that it had, so a restore can be undone while they exist.
 */

import type { Placement } from '../../../crds/compute/allocation.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { ComputeNodeStatus } from '../../../crds/compute/compute-node-status.ts';
import type { EarlierDisks, Recovery } from '../../../crds/compute/recovery.ts';
import type { RestoredDisk } from '../../../crds/compute/restore.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { ROOT_FILE } from '../../restic/record.ts';
import { isPlacedDiskExcluded } from '../backup/disks.ts';
import { backupToRestore } from '../backup/restored-vm.ts';
import type { RestoreCommand } from '../commands.ts';
import { listBesideRoot } from '../disks/data-disk-kinds.ts';
import { pointsAtAnotherVmsDisk } from '../disks/disk.ts';
import { hasMigrationBegun } from '../migration/record.ts';
import { type Instance, isPlaced, type PlacedVm, type RestoreSource, type StoredVm } from '../observation.ts';
import { findSourceId, isFilling, isImporting } from '../rebuild/source.ts';
import { findRestoreObstacle } from './advance.ts';
import { pendingCarry, withCarry } from './carry.ts';
import { adviseUndo, describeEarlierDisks, undoableDisks } from './earlier-disks.ts';
import { lineageOf } from './lineage.ts';
import { checkBackup, describeLoss, listMissingDataDisks } from './lost-disks.ts';
import { type Identity, nextPower, replaceClaims, toRecoveredStatus } from './new-placement.ts';
import { beginRestore, bytesOf, includesDisk, listPlacedDisks } from './record.ts';
import { adviseRecovery, describeShutdown, formatRecoverCommand, RECOVERING } from './recover.ts';
import { restoreStateOf } from './state.ts';

/** What a command needs besides the VM. */
export interface InPlaceInput {
  instance: Instance;
  /** For `restore`. */
  source: RestoreSource;
  /** For `undoRestore`: why the VM cannot have its earlier disks again. */
  findUndoProblem(earlier: EarlierDisks): string | undefined;
}

type Change = ComputeNodeStatus & { recovery: Recovery };
type Status = PlacedVm['status'];

/** Returns the change of the status, or why the command is refused. Applying a command again changes nothing. */
export function applyRestoreCommand(
  stored: ComputeNode,
  command: RestoreCommand,
  input: InPlaceInput | undefined,
): Change | string {
  const last = stored.status?.recovery;
  if (last !== undefined && command.atMs <= Date.parse(last.lastCommandAt)) return { recovery: last };
  if (isTerminating(stored)) return 'The ComputeNode is being deleted';
  if (!isPlaced(stored) || stored.status.placement.state !== 'Bound' || pointsAtAnotherVmsDisk(stored))
    return 'The VM has no disk of its own on any node';
  // The write that places a VM also has its identity and its power request.
  const vm = stored as PlacedVm;
  if (input === undefined) return `Cluster ${vm.status.placement.cluster} does not respond`;
  if (isImporting(vm)) return `The VM is being rebuilt. ${adviseUndo(vm)}`;
  const { backup } = command;
  const lastCommandAt = new Date(command.atMs).toISOString();
  const cause = command.name === 'restore' ? 'Restore' : 'Undo';
  const sequence = (last?.sequence ?? 0) + 1;
  if (last !== undefined && isUnderWay(vm, cause, backup)) return { recovery: { ...last, lastCommandAt } };
  const state = restoreStateOf(vm);
  if (last !== undefined && cause === 'Undo' && state.request === 'stopping' && state.stage !== 'copyingInPlace')
    return cancel(vm, { ...last, sequence, cause, lastCommandAt });
  const { node } = vm.status.placement;
  const request = { sequence, cause, node, backup, phase: 'Pending', lastCommandAt, message: undefined } as const;
  const recovery = { ...last, ...request, isAutomatic: undefined };
  const refusal = findRefusal(vm, input.instance, cause === 'Undo') ?? findProblem(vm, recovery, input);
  // The sender must not take the failure of an earlier attempt for the outcome.
  return refusal ?? { recovery, ...RECOVERING, message: describeShutdown(recovery), stepError: undefined };
}

/** A failing restore is not under way, so that the same command starts it over. */
function isUnderWay(vm: PlacedVm, cause: Recovery['cause'], backup: string | undefined): boolean {
  const { recovery, restore } = vm.status;
  if (recovery === undefined || recovery.cause !== cause || recovery.backup !== backup) return false;
  const { request, stage } = restoreStateOf(vm);
  return request !== 'none' || (stage === 'copyingInPlace' && recovery.phase === 'Placed' && !restore?.failure);
}

export function findRefusal(vm: PlacedVm, instance: Instance, isUndo: boolean): string | undefined {
  const { node, isCordoned, isBeingRemoved } = instance;
  const { placement, recovery } = vm.status;
  const { request, stage } = restoreStateOf(vm);
  const isUnfinished = stage === 'copyingInPlace';
  // A recovery can then reattach the earlier claims, and chooses among their backups.
  if (node !== 'Ready' && isUndo && isUnfinished) return undefined;
  if (node !== 'Ready') return `Node ${placement.node} is not ready. ${adviseRecovery(vm, instance)}`;
  if (hasMigrationBegun(vm)) return 'The VM is being moved. Wait until that has ended';
  // `kubectl drain` waits only for the pod that it has seen, and would pass when that is replaced. An autoscaler does not
  // give a node back, and the VM can leave it only with its data.
  // Nor can it leave during a rebuild, for which the node's hold pod makes the drain wait.
  if (isCordoned && !isFilling(vm) && !(isBeingRemoved && (isUndo || isUnfinished))) {
    const advice =
      isUndo || isUnfinished
        ? 'Have it uncordoned first, because a move leaves the earlier disks behind'
        : 'Move the VM first';
    return `Node ${placement.node} is cordoned or marked for removal, and a drain would pass over the VM's disks. ${advice}`;
  }
  if (isUnfinished) return undefined;
  // The newest data of those disks is on the volume that another restore would stop holding.
  if (pendingCarry(vm) && !isUndo) return 'The VM is still copying its data disks. Wait until that has ended';
  const hasDisks = stage !== 'copying' && backupToRestore(vm) === undefined;
  if (hasDisks && request !== 'leavingNode') return undefined;
  return recovery === undefined
    ? 'The VM is still getting its first disks. To use another backup, delete it, and restore that'
    : `The VM is being recovered. To use another backup, see ${formatRecoverCommand(vm, recovery.node)}`;
}

/** Checked before the guest is shut down, and again before the disks are exchanged. */
export function findProblem(vm: PlacedVm, { cause, backup }: Recovery, input: InPlaceInput): string | undefined {
  if (cause === 'Undo') {
    const earlier = undoableDisks(vm);
    if (earlier === undefined) return 'The VM has no restore in place to undo';
    if (restoreStateOf(vm).stage === 'copyingInPlace') return undefined;
    return input.findUndoProblem(earlier) ?? findLossInUndo(vm, earlier, input.instance);
  }
  const { instance, source } = input;
  if (source.backup !== undefined && source.backup.spec.repository === undefined)
    return findCopyProblem(vm, source.backup) ?? findLossInRestore(vm, source.backup, instance);
  const snapshot = checkBackup(vm, { name: backup, backup: source.backup });
  if ('reason' in snapshot) return snapshot.message;
  if (source.backup?.status?.phase !== 'Completed')
    return `backup: ComputeNodeBackup ${backup} is not Ready: ${source.backup?.status?.message}`;
  const restore = beginRestore('', source.backup);
  const obstacle = restore && findRestoreObstacle(vm, restore, { ...instance, source });
  return obstacle?.isLasting ? obstacle.message : findLossInRestore(vm, source.backup, instance);
}

/** A lost disk that the restore does not replace would come back empty. */
function findLossInRestore(vm: PlacedVm, backup: ComputeNodeBackup, instance: Instance): string | undefined {
  const base = withoutAttempt(vm, vm.status.placement.placedAt);
  const lost = listMissingDataDisks(base, instance).filter((disk) => !includesDisk(listDisksIn(base, backup), disk));
  return lost.length === 0 ? undefined : describeLoss(lost, 'it excludes from backups, or the backup lacks');
}

/** A lost file that the undo would carry over would come back empty, or with older data. */
function findLossInUndo(vm: PlacedVm, { placement }: EarlierDisks, instance: Instance): string | undefined {
  const lost = listMissingDataDisks(vm, instance).filter(
    ({ dataDisk = '', isBesideRoot }) => isBesideRoot && !listBesideRoot(placement.machine).includes(dataDisk),
  );
  return lost.length === 0 ? undefined : describeLoss(lost, 'the restore did not replace');
}

function findCopyProblem(vm: PlacedVm, backup: ComputeNodeBackup): string | undefined {
  const { metadata, spec, status = {} } = backup;
  const subject = `backup: ComputeNodeBackup ${metadata.name}`;
  if (status.phase !== 'Completed' || isTerminating(backup)) return `${subject} is not Ready: it is ${status.phase}`;
  if (spec.computeNode !== vm.metadata.name || status.source?.uuid !== vm.status.uuid)
    return `${subject} is of another VM, ${spec.computeNode} with UUID ${status.source?.uuid}`;
  if (status.clusterUid !== vm.status.placement.clusterUid)
    return `${subject} is in another cluster, ${status.cluster}`;
  return vm.status.power.state === 'Running'
    ? undefined
    : `${subject} is in a claim, which only a VM that is to run can receive. Start the VM first`;
}

/** For a VM that is about to be restored in place again. */
export function explainSecondRestore(vm: ComputeNode): string | undefined {
  const earlier = undoableDisks(vm);
  if (earlier === undefined || restoreStateOf(vm).stage === 'copyingInPlace') return undefined;
  return `An undo no longer leads to the disks from before the restore of ${earlier.replacedAt}: ${describeEarlierDisks(vm, earlier)}. If they are still there, another VM can use them. See holdfast get disks`;
}

/** The pod may be gone by now, so the VM needs a new power request. */
export const cancel = (vm: PlacedVm, recovery: Recovery, message?: string): Change => ({
  recovery: { ...recovery, phase: 'Cancelled', message, powerSequence: nextPower(vm).sequence },
  power: nextPower(vm),
});

/** The VM's disks that the backup has, and that the VM does not exclude now. One in a claim has only the root disk. */
export function listDisksIn(vm: StoredVm, { status }: ComputeNodeBackup): RestoredDisk[] {
  const files = status?.snapshot?.files ?? [{ name: ROOT_FILE, virtualBytes: 0 }];
  return listPlacedDisks(vm).filter(
    (disk) => bytesOf({ files }, disk) !== undefined && !isPlacedDiskExcluded(vm, disk),
  );
}

/** A second attempt replaces the same disks as the first, whose volumes are discarded. */
const withoutAttempt = (vm: PlacedVm, at: string): PlacedVm =>
  restoreStateOf(vm).stage === 'copyingInPlace' ? { ...vm, status: toUndoneStatus(vm, at) } : vm;

/** Gives the VM new volumes for the disks of `listDisksIn`. */
export function toRestoredStatus(vm: PlacedVm, backup: ComputeNodeBackup, identity: Identity): Status {
  const base = withoutAttempt(vm, identity.placedAt);
  const { placement, migration, recovery } = base.status;
  const isInClaim = backup.spec.repository === undefined;
  const lost = listDisksIn(base, backup);
  const spec = { ...vm.spec, dataDisks: placement.machine?.dataDisks };
  const plan = { spec, recovery: recovery!, lost, backup };
  const status = toRecoveredStatus(base, plan, { ...placement, ...NO_DISK_IDS }, identity);
  const earlier = recordDisks(base, lost, identity.placedAt);
  return {
    ...status,
    migration,
    power: onOtherDisks(vm),
    restore: isInClaim ? undefined : status.restore,
    recovery: {
      ...status.recovery!,
      ...toPrevious(vm),
      powerSequence: onOtherDisks(vm).sequence,
      backup: backup.metadata.name,
      rootCopy: isInClaim
        ? { id: identity.instanceId, backup: backup.metadata.name, at: identity.placedAt, lineage: lineageOf(base) }
        : undefined,
      ignoredNodeName: recovery?.ignoredNodeName,
      earlier: withCarry(
        base,
        { ...earlier, replacedBy: identity.instanceId },
        listBesideRoot(earlier.placement.machine),
      ),
    },
  };
}

/** That a guest has halted was a fact about the disks that the VM leaves, so it boots. */
const onOtherDisks = ({ status: { power } }: PlacedVm): Status['power'] => ({ ...power, sequence: power.sequence + 1 });

const NO_DISK_IDS = { adoptedBy: undefined, diskId: undefined, claimName: undefined };

/** Gives the VM the disks that the latest restore has replaced. Those of the restore are kept if a guest may have used them. */
export function toUndoneStatus(vm: PlacedVm, at: string): Status {
  const { status } = vm;
  const { placement, boots, restore, rootCopy, rootSizeGiB, dataDiskFiles, build } = undoableDisks(vm)!;
  const { instanceId, adoptedBy, diskId, claimName, machine } = placement;
  const current = status.placement.machine;
  const dataDisks = current?.dataDisks?.map(
    (disk) => machine?.dataDisks?.find(({ name }) => name === disk.name) ?? disk,
  );
  const ids = { instanceId, adoptedBy, diskId, claimName, placedAt: at };
  const undone: Placement = { ...status.placement, ...ids, machine: current && { ...current, dataDisks } };
  const disks = listPlacedDisks({ ...vm, status: { placement: undone } });
  const given = listPlacedDisks(vm).filter(({ volume }) => !disks.some((disk) => disk.volume === volume));
  return {
    ...status,
    placement: undone,
    nextPlacement: undefined,
    refusedChange: undefined,
    activeCopy: undefined,
    power: onOtherDisks(vm),
    restore,
    root: status.root && { ...status.root, current: build ?? status.root.current },
    rootSizeGiB,
    dataDiskFiles,
    recovery: {
      ...status.recovery!,
      ...toPrevious(vm),
      phase: 'Placed',
      powerSequence: onOtherDisks(vm).sequence,
      rootCopy,
      earlierBoots: status.bootCount - boots,
      replacedClaims: replaceClaims(vm, given, disks),
      earlier:
        restoreStateOf(vm).stage === 'copyingInPlace'
          ? undefined
          : withCarry(vm, recordDisks(vm, given, at), listBesideRoot(machine)),
    },
  };
}

const toPrevious = (vm: PlacedVm): Pick<Recovery, 'previous' | 'previousSource' | 'isPreviousUnused'> => ({
  previous: vm.status.placement,
  previousSource: findSourceId(vm),
  isPreviousUnused: restoreStateOf(vm).stage === 'copyingInPlace' || undefined,
});

export function recordDisks({ status }: PlacedVm, disks: readonly RestoredDisk[], replacedAt: string): EarlierDisks {
  const { placement, restore, rootSizeGiB, dataDiskFiles, bootCount, recovery } = status;
  const { machine } = placement;
  const dataDisks = machine?.dataDisks?.filter(({ name }) => disks.some(({ dataDisk }) => dataDisk === name));
  return {
    placement: { ...placement, machine: machine && { ...machine, dataDisks } },
    replacedAt,
    build: status.root?.current,
    restore,
    rootCopy: recovery?.rootCopy,
    rootSizeGiB,
    dataDiskFiles,
    boots: bootCount - (recovery?.earlierBoots ?? 0),
  };
}
