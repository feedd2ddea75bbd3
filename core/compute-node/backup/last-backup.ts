/**
 * The deletion of a VM waits for the backups that were requested before it. Each of those ends, because one that cannot
 * begin fails. The VM's disk is then retained, so the deletion needs no person and loses nothing.
 */
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Cause } from '../../cause.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { compareAge, isComplete, isOpen } from '../../restic/backup.ts';
import { findCondition } from '../../util/conditions.ts';
import type { Instance } from '../observation.ts';
import { hasLostVm } from './source-vm.ts';

type Backups = Pick<Instance, 'backups'>;

/** A script that requests a backup and deletes the VM has not seen such a failure. This also covers clock skew. */
const RECENT_FAILURE_MS = 60_000;

const createdAtMs = ({ metadata }: ComputeNode | ComputeNodeBackup): number =>
  Date.parse(metadata.creationTimestamp ?? '');
const deletedAtMs = ({ metadata }: ComputeNode): number => Date.parse(metadata.deletionTimestamp ?? '');

/** False unless the VM is being deleted. Both times come from the API server, in whole seconds. */
export const precedesDeletion = (backup: ComputeNodeBackup, vm: ComputeNode): boolean =>
  !isComplete(backup) && !isTerminating(backup) && createdAtMs(backup) <= deletedAtMs(vm);

/** Oldest first. A backup can belong to an earlier VM of the name. */
function listRequested(vm: ComputeNode, { backups }: Backups): ComputeNodeBackup[] {
  return (backups?.atDeletion ?? [])
    .filter((backup) => precedesDeletion(backup, vm) && !hasLostVm(backup, vm))
    .sort(compareAge);
}

/** Undefined unless the VM's deletion waits. */
export function explainAwaitedBackup(vm: ComputeNode, instance: Backups): Cause | undefined {
  const backup = listRequested(vm, instance).find(isOpen);
  if (backup === undefined) return undefined;
  return {
    reason: 'WaitingForBackup',
    message: `Waiting for ComputeNodeBackup ${backup.metadata.name}, which was requested before the deletion. To go on without that backup, delete it`,
  };
}

/** A backup whose data exists only on the disk of the VM that is being deleted. */
export function findUnsavedBackup(vm: ComputeNode, instance: Backups): ComputeNodeBackup | undefined {
  if (!vm.status?.bootCount) return undefined;
  const sinceMs = Math.max(createdAtMs(vm), deletedAtMs(vm) - RECENT_FAILURE_MS);
  const hasJustFailed = ({ status }: ComputeNodeBackup): boolean =>
    Date.parse(findCondition(status?.conditions, 'Stalled')?.lastTransitionTime ?? '') >= sinceMs;
  const last = listRequested(vm, instance).findLast((backup) => isOpen(backup) || hasJustFailed(backup));
  if (last === undefined) return undefined;
  const replacesLast = ({ status }: ComputeNodeBackup): boolean =>
    status?.phase === 'Completed' && Date.parse(status.startedAt ?? '') >= createdAtMs(last);
  return instance.backups?.atDeletion?.some(replacesLast) ? undefined : last;
}
