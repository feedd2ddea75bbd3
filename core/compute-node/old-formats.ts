/** Reads the placements and pods of VMs that earlier releases have created. A pod lasts until its VM needs a new one. */
import type { Placement } from '../../crds/compute/allocation.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { ALLOCATION_ANNOTATION, DEFINITION_ANNOTATION } from './names.ts';
import { type PlacedVm, readAnnotation } from './observation.ts';
import type { VmDefinition } from './protocol.ts';

/** 0.2 did not record the allocation on a pod. It could not change one, so such a pod has that of the placement. */
export const hasFirstAllocation = ({ metadata }: Pod): boolean =>
  metadata.annotations?.[ALLOCATION_ANNOTATION] === undefined;

/** Adds the `machine` that a placement of 0.2 lacks. The spec may have changed since, so it is the last resort. */
export function withMachine({ spec, status: { placement } }: PlacedVm, pod: Pod | undefined): Placement {
  if (placement.machine !== undefined) return placement;
  const { vcpus: defined, network } = readAnnotation<VmDefinition>(pod, DEFINITION_ANNOTATION) ?? {};
  // 0.2 had two modes, and only Bridge can have been changed since.
  const networkMode = (network?.mode ?? spec.network.mode) === 'User' ? 'User' : 'Bridge';
  const isValid = defined !== undefined && Number.isInteger(defined) && defined >= 1 && defined <= 255;
  const vcpus = placement.pinnedCPUs?.length ?? (isValid ? defined : spec.resources.vcpus);
  // The placement has the memory of the pod, which was 256 MiB and 1% more than the guest's.
  const memoryMiB = Math.floor(((placement.memoryMiB - 256) * 100) / 101);
  return { ...placement, machine: { vcpus, memoryMiB, networkMode } };
}
