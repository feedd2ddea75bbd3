/** What about its VM keeps a backup from beginning. */
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Cause } from '../../cause.ts';
import type { Backup, BackupPlanOptions } from '../../restic/backup.ts';
import { isWaitingForTurn } from '../../restic/queue.ts';
import { findCondition } from '../../util/conditions.ts';
import { CLAIMS_UNKNOWN } from '../disks/resolve.ts';
import { isPodOfPlacement, listChangedFields } from '../machine-change.ts';
import { isAlive } from '../migration/peer.ts';
import { isPlaced } from '../observation.ts';
import { findCopyObstacle, isSettled } from './active-copy.ts';
import { findUnsavedDisks } from './disks.ts';
import { precedesDeletion } from './last-backup.ts';
import type { ObservedVm } from './observation.ts';
import { hasLostVm } from './source-vm.ts';

/** A ready pod proves a boot, so a VM can have booted without a report of its size. */
export const rootSizeOf = ({ spec, status }: ComputeNode): number | undefined =>
  status?.rootSizeGiB ?? spec.root.sizeGiB;

const subjectOf = ({ spec }: Backup): string => `spec.computeNode: ComputeNode ${spec.computeNode}`;

/** A stopped VM gets a change of its disks without a start. */
const awaitsDisks = (backup: Backup, { vm, instance }: ObservedVm): boolean =>
  instance?.agent?.state === 'stopped' &&
  isPlaced(vm) &&
  listChangedFields(vm, vm.status.placement).includes('spec.dataDisks') &&
  findCondition(vm.status.conditions, 'ChangeBlocked') === undefined &&
  findUnsavedDisks(backup, vm) !== undefined;

export function findVmObstacle(backup: Backup, source: ObservedVm | undefined): Cause | undefined {
  const subject = subjectOf(backup);
  if (source === undefined) return { reason: 'ComputeNodeNotFound', message: `${subject} does not exist` };
  const { vm, instance } = source;
  const obstacle = findCopyObstacle(vm, instance, 'Source', backup);
  if (obstacle !== undefined) return obstacle;
  if (instance?.claims === undefined) return { reason: 'ClaimsUnknown', message: `${subject}: ${CLAIMS_UNKNOWN}` };
  if (awaitsDisks(backup, source))
    return {
      reason: 'ComputeNodeNotReady',
      message: `${subject} is getting a new pod, because spec.dataDisks has changed`,
    };
  if (rootSizeOf(vm) === undefined)
    return { reason: 'DiskSizeUnknown', message: `${subject} has not reported the size of its disk. Start it once` };
  return undefined;
}

/** A backup to a repository also needs a VM that can export its disks. */
export function findExportObstacle(backup: Backup, source: ObservedVm | undefined): Cause | undefined {
  const obstacle = findVmObstacle(backup, source);
  if (obstacle !== undefined || source?.instance === undefined) return obstacle;
  const { vm, instance } = source;
  const subject = subjectOf(backup);
  // The record takes the disks from the placement, which can be that of an older status.
  if (isPlaced(vm) && instance.pod !== undefined && !isPodOfPlacement(vm, instance.pod))
    return { reason: 'ComputeNodeNotReady', message: `${subject} has a pod that differs from its status. Restart it` };
  if (instance.runtime !== undefined) return undefined;
  return { reason: 'NodeAgentNotReady', message: `${subject} is on a node whose node agent is not ready` };
}

/**
 * For a backup whose disks are not captured yet. One that has not begun waits until its VM has settled: a restart may
 * change the disks, and a cluster that is not observed yet may have the claim of a completed backup to adopt.
 */
export function findDiskFailure(backup: Backup, source: ObservedVm | undefined): Cause | undefined {
  if (source === undefined || hasLostVm(backup, source.vm)) return undefined;
  const { vm, instance } = source;
  const mayChange = instance === undefined || !isSettled(vm, instance, 'Source') || awaitsDisks(backup, source);
  return mayChange && backup.status.transfer === undefined ? undefined : findUnsavedDisks(backup, vm);
}

/** The failure of a backup whose VM is gone, or whose VM's deletion must not wait any longer. Such a VM gets no new pod. */
export function findDeletionFailure(
  backup: Backup,
  source: ObservedVm | undefined,
  obstacle: Cause | undefined,
  { nowMs, timeoutMs }: BackupPlanOptions,
): Cause | undefined {
  if (hasLostVm(backup, source?.vm))
    return {
      reason: 'ComputeNodeDeleted',
      message: `ComputeNode ${backup.spec.computeNode} was deleted before the backup was taken. A later VM of that name needs a new backup`,
    };
  if (obstacle === undefined || source?.instance === undefined) return undefined;
  const { vm, instance } = source;
  if (!precedesDeletion(backup, vm) || isWaitingForTurn(obstacle)) return undefined;
  const isLate = nowMs - Date.parse(vm.metadata.deletionTimestamp ?? '') > timeoutMs;
  if (!isLate && isAlive(instance.pod) && vm.status?.bootCount) return undefined;
  return {
    reason: 'ComputeNodeDeleted',
    message: `ComputeNode ${vm.metadata.name} was deleted, and the backup could not begin. ${obstacle.message}`,
  };
}
