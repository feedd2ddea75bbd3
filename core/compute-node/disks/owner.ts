/** What is stored with a root disk for the next VM on it. */

import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { DiskOrigin } from '../../../crds/compute/disks.ts';
import type { VmImage } from '../../../crds/compute/image.ts';
import { shortHash } from '../../util/hash.ts';
import { networkModeOf } from '../defaults.ts';
import { currentBuild, imageIdOf } from '../rebuild/source.ts';
import { lineageOf } from '../restore/lineage.ts';
import { activeRestore } from '../restore/record.ts';
import { usesExistingDisk } from './disk.ts';
import { isMover } from './mover.ts';

/** A hash, because a node's report has the owners of all its disks. A mirror of a file is the same image. */
export function identifyImage({ containerDisk, url, sha256, empty, backup }: VmImage = {}): string | undefined {
  // The backup comes last, because `kubectl apply` keeps it beside the image of the manifest.
  const source = containerDisk ?? (url && sha256) ?? (empty ? 'empty' : backup && `backup ${backup}`);
  return source && shortHash(source);
}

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
