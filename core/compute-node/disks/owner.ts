/** What is stored with a root disk for the next VM on it. */

import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { DiskOrigin } from '../../../crds/compute/disks.ts';
import { networkModeOf } from '../defaults.ts';
import { currentBuild, identifyImage, imageIdOf } from '../rebuild/source.ts';
import { lineageOf } from '../restore/lineage.ts';
import { activeRestore } from '../restore/record.ts';
import { usesExistingDisk } from './disk.ts';
import { isMover } from './mover.ts';

export function originOf(vm: ComputeNode): DiskOrigin {
  const found = vm.status?.diskOrigin ?? {};
  if (isMover(vm)) return found;
  return {
    image: usesExistingDisk(vm) ? found.image : (imageIdOf(currentBuild(vm)) ?? identifyImage(vm.spec.image)),
    period: activeRestore(vm) === undefined ? lineageOf(vm)[0]?.id : undefined,
    networkMode: networkModeOf(vm) === 'Nat' ? 'Nat' : undefined,
    addresses: currentBuild(vm).addresses,
  };
}
