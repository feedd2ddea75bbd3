/** Reads what a VM is restored from, and its restic pod. */
import type { RestoreSource, StoredVm } from '../../../core/compute-node/observation.ts';
import { activeRestore, restorePodName } from '../../../core/compute-node/restore/record.ts';
import type { ResticPod } from '../../../core/restic/outcome.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ObjectRef } from '../../../kubernetes/resource-types.ts';
import { findImageBackup } from '../backup/vm-backups.ts';
import type { ClusterConnection } from '../clusters/connection.ts';
import type { VmPorts } from '../ports.ts';

export function readRestoreSource(ports: VmPorts, vm: ComputeNode): RestoreSource {
  const restore = activeRestore(vm);
  if (restore === undefined) return { backup: findImageBackup(ports, vm) };
  const { namespace } = vm.metadata;
  const backup = ports.backups.get({ namespace, name: restore.backup });
  return {
    backup: backup?.status?.snapshot?.id === restore.snapshot ? backup : undefined,
    repository: ports.repositories.get({ namespace, name: restore.repository }),
  };
}

const podRef = (vm: StoredVm): ObjectRef => ({ namespace: vm.metadata.namespace, name: restorePodName(vm) });

export const readCachedRestorePod = (vm: StoredVm, { restic }: ClusterConnection): ResticPod | undefined =>
  vm.status.restore && restic.observeCached(podRef(vm));

export async function readRestorePod(vm: StoredVm, connection: ClusterConnection): Promise<ResticPod | undefined> {
  const mayExist = (activeRestore(vm) ?? readCachedRestorePod(vm, connection)) !== undefined;
  return mayExist ? await connection.restic.observe(podRef(vm)) : undefined;
}
