import { backupToRestore } from '../../../core/compute-node/backup/restored-vm.ts';
import { activeRestore } from '../../../core/compute-node/restore/record.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { ObjectRef } from '../../../kubernetes/resource-types.ts';
import type { VmPorts } from '../ports.ts';

const keysOf = (name: string | undefined): string[] => (name === undefined ? [] : [name]);

export const VM_INDEXES = {
  backup: (vm: ComputeNode): string[] =>
    keysOf(backupToRestore(vm) ?? activeRestore(vm)?.backup ?? vm.status?.activeCopy?.backup),
  restoredFrom: (vm: ComputeNode): string[] => keysOf(activeRestore(vm)?.repository),
};

/** Those that still wait for the backup's disk, and the one that has admitted its copy. */
export const listVmsOf = ({ computeNodes }: VmPorts, backup: ObjectRef): readonly ComputeNode[] =>
  computeNodes.in(backup.namespace).byIndex('backup', backup.name);

export const listVmsRestoredFrom = ({ computeNodes }: VmPorts, repository: ObjectRef): readonly ComputeNode[] =>
  computeNodes.in(repository.namespace).byIndex('restoredFrom', repository.name);

/** The VMs whose status or pod can depend on the backup or its pod. */
export function listAffectedVms(ports: VmPorts, backup: ObjectRef): ComputeNode[] {
  const name = ports.backups.get(backup)?.spec.computeNode ?? '';
  return [ports.computeNodes.get({ namespace: backup.namespace, name }) ?? [], listVmsOf(ports, backup)].flat();
}

/** Includes those of earlier VMs of the same name. */
export const listBackupsOf = ({ backups }: Pick<VmPorts, 'backups'>, vm: ObjectRef): readonly ComputeNodeBackup[] =>
  backups.in(vm.namespace).byIndex('source', vm.name);

/** The incomplete backups of the VM, and the one that is being sent to it. */
export const listBackupsFor = ({ backups }: VmPorts, vm: ObjectRef): readonly ComputeNodeBackup[] =>
  backups.in(vm.namespace).byIndex('computeNode', vm.name);
