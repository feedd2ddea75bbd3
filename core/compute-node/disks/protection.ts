/** Marks the claims that a VM uses, so that the API server refuses to delete them. */
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { canonicalJson } from '../../util/canonical-json.ts';
import { DISK_OWNER_ANNOTATION, USED_BY_LABEL } from '../names.ts';
import type { Instance, PlacedVm } from '../observation.ts';
import type { DiskOwner } from '../protocol.ts';
import { volumeClaimInSpec } from '../restore/overrides.ts';
import { listAliases } from './aliases.ts';
import { hasNoDiskYet, listDisksOf, rootDiskOf, type VolumeClaim } from './disk.ts';
import { ownerNameOf, ownerNamespaceOf } from './mover.ts';
import { originOf } from './owner.ts';

export interface VolumeClaimPatch {
  name: string;
  metadata: { labels: Record<string, string | null>; annotations?: Record<string, string> };
}

export const listVolumeClaimNames = (vm: ComputeNode): string[] => [
  ...new Set(listDisksOf(vm).flatMap(({ claimName }) => claimName ?? [])),
];

function toOwner(vm: PlacedVm): DiskOwner {
  const namespace = ownerNamespaceOf(vm);
  const { uuid, mac, placement } = vm.status;
  // Without a record of its image, a claim that may be empty is taken back only by choice.
  const origin = isTerminating(vm) && hasNoDiskYet(vm) ? {} : originOf(vm);
  return { namespace, name: ownerNameOf(vm), uuid, mac, aliases: listAliases(vm, placement), ...origin };
}

/** The next VM on this disk takes its identity from the annotation. */
export const rootVolumeClaimMarks = (vm: PlacedVm): Record<'labels' | 'annotations', Record<string, string>> => ({
  labels: { [USED_BY_LABEL]: vm.status.placement.instanceId },
  annotations: { [DISK_OWNER_ANNOTATION]: canonicalJson(toOwner(vm)) },
});

/** For the claim that replaces a lost data disk's, so that its name in the spec outlives the status. */
export function replacementMarks(
  vm: PlacedVm,
  claimName: string,
): { labels?: undefined; annotations: Record<string, string> } {
  const { namespace = '', name } = vm.metadata;
  const owner: DiskOwner = { namespace, name, aliases: [volumeClaimInSpec(vm, claimName)] };
  return { annotations: { [DISK_OWNER_ANNOTATION]: canonicalJson(owner) } };
}

export function listVolumeClaimPatches(vm: PlacedVm, { claims = [], pod }: Instance): VolumeClaimPatch[] {
  const { placement } = vm.status;
  const needed = listVolumeClaimNames(vm);
  const rootName = rootDiskOf(vm, placement).claimName;
  return claims.flatMap(({ name, usedBy, owner }): VolumeClaimPatch[] => {
    const isMarked = usedBy === placement.instanceId;
    if (!needed.includes(name)) return isMarked ? [{ name, metadata: { labels: { [USED_BY_LABEL]: null } } }] : [];
    // If a restore has left two VMs with one claim, only one of them gets a pod.
    if (!isMarked && usedBy !== undefined && pod === undefined) return [];
    const marks = rootVolumeClaimMarks(vm);
    if (name !== rootName) return isMarked ? [] : [{ name, metadata: { labels: marks.labels } }];
    return isMarked && canonicalJson(owner) === canonicalJson(toOwner(vm)) ? [] : [{ name, metadata: marks }];
  });
}

/** Only the VM's pod keeps such a claim from being removed. */
export const findTerminatingVolumeClaim = (
  vm: PlacedVm,
  { claims, pod }: Pick<Instance, 'claims' | 'pod'>,
): VolumeClaim | undefined =>
  pod && claims?.find((claim) => claim.isTerminating && listVolumeClaimNames(vm).includes(claim.name));
