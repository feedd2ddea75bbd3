/**
 * A VM that gets a new root disk on its node takes along the files beside the old one. They are copied, so the earlier
 * disks stay whole. Until that is done, the VM holds those disks, and its pod gets no power request.
 */

import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { EarlierDisks } from '../../../crds/compute/recovery.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { listDataFiles } from '../disks/data-disk-kinds.ts';
import { type Instance, isPlaced, type Vm } from '../observation.ts';
import { hasPreparedVolumes } from './advance.ts';

/** `vm` is still on the `earlier` disks. All its files are carried over, apart from the data disks named in `replaced`. */
export function withCarry(vm: ComputeNode, earlier: EarlierDisks, replaced: readonly string[] = []): EarlierDisks {
  const filesToCarry = listDataFiles(vm).filter((name) => !replaced.includes(name));
  return filesToCarry.length === 0 ? earlier : { ...earlier, filesToCarry };
}

/** The names of the data disks that are yet to be copied. */
export const pendingCarry = ({ status }: ComputeNode): string[] | undefined => status?.recovery?.earlier?.filesToCarry;

/** Takes the VM's pod. */
export const carryPodName = ({ metadata }: Pod): string => `carry-${metadata.name}`;

export function summarizeCarry(
  vm: Vm,
  instance: Instance,
): { phase: 'Provisioning' | 'Failed'; reason: string; message: string } | undefined {
  const [names, { node, pod }] = [pendingCarry(vm), instance];
  if (names === undefined || node !== 'Ready' || !pod || !isPlaced(vm) || !hasPreparedVolumes(vm, instance))
    return undefined;
  if (vm.status.stepError !== undefined) return { phase: 'Failed', ...vm.status.stepError };
  const message = `Pod ${carryPodName(pod)} copies the data disks that keep their data: ${names.join(', ')}`;
  return { phase: 'Provisioning', reason: 'CopyingDataDisks', message };
}
