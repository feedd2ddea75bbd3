/** Reads the backups that concern a VM, for the VM's own activities. */

import { backupToRestore, findBackupProblem } from '../../../core/compute-node/backup/restored-vm.ts';
import type { VmBackups } from '../../../core/compute-node/backup/side.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { isOpen } from '../../../core/restic/backup.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { computeNodeBackups } from '../../../kubernetes/resource-types.ts';
import { StepError } from '../../step-runner.ts';
import type { ClusterConnection } from '../clusters/connection.ts';
import type { VmPorts } from '../ports.ts';
import { listBackupsFor, listBackupsOf } from './indexes.ts';
import { readBackupsAtDeletion } from './last-backup.ts';

export function findImageBackup({ backups }: Pick<VmPorts, 'backups'>, vm: ComputeNode): ComputeNodeBackup | undefined {
  const name = backupToRestore(vm);
  return name === undefined ? undefined : backups.get({ namespace: vm.metadata.namespace, name });
}

/** @throws StepError until the VM can be restored from the backup that it names. */
export function checkImageBackup(ports: VmPorts, vm: ComputeNode): void {
  const problem = backupToRestore(vm) && findBackupProblem(vm, findImageBackup(ports, vm));
  if (problem) throw new StepError(problem);
}

export function readCachedBackups(ports: VmPorts, vm: ComputeNode, connection: ClusterConnection): VmBackups {
  const name = vm.status?.activeCopy?.backup;
  return {
    offering: [...listBackupsFor(ports, vm.metadata)],
    hasUnfinished: listBackupsOf(ports, vm.metadata).some((each) => isOpen(each) && each.status?.startedAt),
    atDeletion: isTerminating(vm) ? listBackupsOf(ports, vm.metadata) : undefined,
    image: findImageBackup(ports, vm),
    peer: name === undefined ? undefined : connection.backups.readCachedPod({ namespace: vm.metadata.namespace, name }),
  };
}

/** Reads the backup of an active copy from the API server, because a lagging cache would end that copy. */
export async function readBackups(ports: VmPorts, vm: ComputeNode, connection: ClusterConnection): Promise<VmBackups> {
  const atDeletion = isTerminating(vm) ? await readBackupsAtDeletion(ports, vm) : undefined;
  const cached = { ...readCachedBackups(ports, vm, connection), atDeletion };
  const name = vm.status?.activeCopy?.backup;
  if (name === undefined) return cached;
  const active = await findObject(ports.client, computeNodeBackups, { namespace: vm.metadata.namespace, name });
  return { ...cached, offering: active === undefined ? [] : [active] };
}
