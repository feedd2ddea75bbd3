/** The parts of a spec that name what a dead node took along. The status overrides them, so the manifest stays valid. */
import type { Machine } from '../../../crds/compute/allocation.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ReplacedVolumeClaim } from '../../../crds/compute/recovery.ts';
import { listDisksOf } from '../disks/disk.ts';

export function wantedNodeOf({ spec, status }: ComputeNode): string | undefined {
  const nodeName = spec.placement?.nodeName;
  return nodeName === status?.recovery?.ignoredNodeName ? undefined : nodeName;
}

const namesVolumeClaim = ({ spec }: ComputeNode, name: string): boolean =>
  spec.root.claimName === name || spec.dataDisks?.some(({ claimName }) => claimName === name) === true;

/** An entry ends once the spec names the replacement, or the disk has left both the spec and the pod. */
export const listReplacedVolumeClaims = (vm: ComputeNode): ReplacedVolumeClaim[] =>
  (vm.status?.recovery?.replacedClaims ?? []).filter(
    ({ name, replacement }) =>
      !namesVolumeClaim(vm, replacement) &&
      (namesVolumeClaim(vm, name) || listDisksOf(vm).some(({ claimName }) => claimName === replacement)),
  );

export const volumeClaimInUse = (vm: ComputeNode, nameInSpec: string): string =>
  listReplacedVolumeClaims(vm).find(({ name }) => name === nameInSpec)?.replacement ?? nameInSpec;

export const volumeClaimInSpec = (vm: ComputeNode, nameInUse: string): string =>
  listReplacedVolumeClaims(vm).find(({ replacement }) => replacement === nameInUse)?.name ?? nameInUse;

/** For comparisons with the spec. */
export const withVolumeClaimsOfSpec = (vm: ComputeNode, machine: Machine): Machine => ({
  ...machine,
  dataDisks: machine.dataDisks?.map((disk) => ({
    ...disk,
    claimName: disk.claimName && volumeClaimInSpec(vm, disk.claimName),
  })),
});
