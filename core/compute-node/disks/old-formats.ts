/**
 * Reads the root disks that 0.2 has created. Their files are as today's, but it recorded neither their size nor their owner.
 * A directory gets its owner when a VM next uses it, and is listed without one until then.
 */
import type { RootStorage } from '../../../crds/compute/disks.ts';
import type { KubernetesObject, Pod } from '../../../crds/kubernetes.ts';
import { DEFINITION_ANNOTATION, instanceName, NAME_LABEL } from '../names.ts';
import { type Instance, type PlacedVm, readAnnotation, type Vm } from '../observation.ts';
import type { VmDefinition } from '../protocol.ts';
import { hasEarlierDisk } from './disk.ts';

/** An agent reports the size only once qemu has run. Until then, it is the one that the pod was told to create. */
export function importedSizeGiB(vm: Vm, pod: Pod | undefined): number | undefined {
  const sizeGiB = readAnnotation<VmDefinition>(pod, DEFINITION_ANNOTATION)?.sizeGiB ?? 0;
  const isValid = Number.isInteger(sizeGiB) && sizeGiB >= 1 && sizeGiB <= (vm.spec.root.sizeGiB ?? 0);
  return isValid && vm.status.bootCount > 0 && !hasEarlierDisk(vm) ? sizeGiB : undefined;
}

/**
 * True if only the cluster can tell where the root disk is. During an upgrade, a controller of 0.9 gives a claim to a VM without
 * `root.storage`. But a node-local VM of 0.9 may have dropped that field.
 */
export const hasUnknownStorage = ({ spec, status: { rootStorage, placement } }: PlacedVm): boolean =>
  (rootStorage ?? spec.root.storage ?? placement.diskId ?? placement.claimName) === undefined;

export function recordRootStorage(vm: PlacedVm, { claims }: Pick<Instance, 'claims'>): RootStorage | undefined {
  const own = instanceName(vm.metadata.name, vm.status.placement.instanceId);
  const isInClaim = hasUnknownStorage(vm) && claims?.some(({ name }) => name === own);
  return isInClaim ? 'PersistentVolumeClaim' : vm.status.rootStorage;
}

/** For a claim without `DISK_OWNER_ANNOTATION`: the VM that has created it. */
export const creatorOf = ({ metadata }: KubernetesObject): { name: string } => ({
  name: metadata.labels?.[NAME_LABEL] ?? '',
});
