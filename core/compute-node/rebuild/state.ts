/** Which image a VM should be on, and how far it is. */
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Build } from '../../../crds/compute/rebuild.ts';
import { restoreStateOf } from '../restore/state.ts';
import { settleRoot } from './record.ts';
import { allowsRebuild, buildOf, currentBuild, describeImage, idOf, isFilling, namedBuild } from './source.ts';

/** For the image and user data that the spec names now. */
export type RebuildState =
  | 'none'
  /** The next requested start or restart replaces the root disk. */
  | 'pending'
  /** Until the guest can boot from the new disk. Also while the import fails. */
  | 'rebuilding'
  /** An abort would take the VM back. This lasts until the spec changes again. */
  | 'rebuilt'
  | 'returning'
  /** The VM is on its earlier image, and declines that of the spec. */
  | 'aborted';

const isAborted = (vm: ComputeNode): boolean =>
  allowsRebuild(vm) && vm.status?.root?.abortedId === idOf(buildOf(vm.spec));

function findFallback(vm: ComputeNode): Build | undefined {
  const build = settleRoot(vm)?.previous?.build;
  return build === undefined || build.isAborted || idOf(build) === idOf(currentBuild(vm)) ? undefined : build;
}

export function wantedBuild(vm: ComputeNode): Build {
  const [named, current] = [namedBuild(vm), currentBuild(vm)];
  if (!isAborted(vm)) return named;
  return idOf(current) === idOf(named) || current.isImporting ? (findFallback(vm) ?? current) : current;
}

export const needsOtherDisk = (vm: ComputeNode): boolean => idOf(wantedBuild(vm)) !== idOf(currentBuild(vm));

export function isStoppingForRebuild(vm: ComputeNode): boolean {
  const { cause, request } = restoreStateOf(vm);
  return cause === 'rebuild' && request === 'stopping';
}

/** True if a check has called off the return of an abort. An upkeep step then repeats that check, with backoff. */
export function isReturnDeferred({ status }: ComputeNode): boolean {
  const { cause, phase, target, message } = status?.recovery ?? {};
  return cause === 'Rebuild' && phase === 'Cancelled' && message !== undefined && target === status?.root?.returnsTo;
}

export function rebuildStateOf(vm: ComputeNode): RebuildState {
  if (!allowsRebuild(vm)) return 'none';
  if (isAborted(vm)) return needsOtherDisk(vm) || isFilling(vm) || isStoppingForRebuild(vm) ? 'returning' : 'aborted';
  if (isStoppingForRebuild(vm) && vm.status?.recovery?.target === idOf(wantedBuild(vm))) return 'rebuilding';
  if (needsOtherDisk(vm)) return 'pending';
  if (isFilling(vm)) return 'rebuilding';
  return findFallback(vm) === undefined ? 'none' : 'rebuilt';
}

/** Undefined unless the next start or restart replaces the root disk. */
export function describePendingRebuild(vm: ComputeNode): string | undefined {
  if (!needsOtherDisk(vm)) return undefined;
  const [wanted, kept] = [wantedBuild(vm), findFallback(vm)];
  const source = kept && idOf(kept) === idOf(wanted) ? 'the kept one of' : 'a new one from';
  return `replaces the root disk with ${source} ${describeImage(wanted)}. The data disks stay`;
}
