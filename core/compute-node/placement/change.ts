/** Places a changed spec on the node that the VM already has. */

import type { Allocation, Placement } from '../../../crds/compute/allocation.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Cause } from '../../cause.ts';
import { networkModeOf } from '../defaults.ts';
import { withDevicesOf } from '../emulated-devices.ts';
import { matchesSpec } from '../machine-change.ts';
import { place, stillFits } from './place.ts';
import type { PlacementInput } from './types.ts';

/** Of `spec.placement`, only the tolerations still count, because the new pod must pass the node's taints. */
export const onOwnNode = (vm: ComputeNode, { node }: Placement): ComputeNode => ({
  ...vm,
  spec: { ...vm.spec, placement: { nodeName: node, tolerations: vm.spec.placement?.tolerations } },
});

/** `input.vm` comes from `onOwnNode`. A reservation that still fits is kept, even if a better one has appeared. */
export function placeChange(input: PlacementInput): Allocation | Cause {
  const next = input.vm.status?.nextPlacement;
  if (next !== undefined && matchesSpec(input.vm, next) && stillFits(input, next)) return next;
  const result = place(input);
  if ('allocation' in result) return result.allocation;
  const message = result.candidates[0]?.message ?? result.message;
  const node = input.vm.spec.placement?.nodeName;
  return { reason: result.reason, message: result.reason === 'NoCapacity' ? `On node ${node}, ${message}` : message };
}

/**
 * The VM without its pending change, which then does not block a migration or a restore, and can still be taken back.
 */
export function withoutChange(vm: ComputeNode): ComputeNode {
  const placement = vm.status?.placement;
  if (placement?.machine === undefined || matchesSpec(vm, placement)) return vm;
  const {
    cpuModel,
    networkMode = networkModeOf(vm),
    dataDisks,
    cdrom,
    readinessProbe,
    vcpus,
    memoryMiB,
  } = placement.machine;
  const network = { ...vm.spec.network, mode: networkMode };
  const spec = { ...vm.spec, resources: { vcpus, memoryMiB }, cpuModel, network, dataDisks, cdrom, readinessProbe };
  return { ...vm, spec: withDevicesOf(spec, placement.machine) };
}
