/** Which kept disks are erased because rebuilds have given them up. */
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import { isTerminating } from '../../pods/predicates.ts';
import type { Disk } from '../disks/disk.ts';
import type { KeptDisk } from '../disks/kept-disk.ts';
import { ROOT_DISK_ANNOTATION } from '../names.ts';
import { nameOf } from './record.ts';

/** A disk that a drain has moved has its name as an alias. */
export const isAmong = ({ name, owner }: Disk, names: readonly (string | undefined)[]): boolean =>
  [name, ...(owner?.aliases ?? [])].some((each) => names.includes(each));

export const listNamed = ({ metadata, spec: { root, dataDisks = [] } }: ComputeNode): (string | undefined)[] => [
  ...[root.disk, root.claimName, metadata.annotations?.[ROOT_DISK_ANNOTATION]],
  ...dataDisks.map(({ claimName }) => claimName),
];

/** A disk that another VM has used since has that VM as its owner. Nothing is erased in favor of a disk that is gone. */
export function isSpent(
  { disk }: KeptDisk,
  all: readonly KeptDisk[],
  listVms: (namespace: string) => readonly ComputeNode[],
): boolean {
  const vms = disk.owner === undefined ? [] : listVms(disk.owner.namespace);
  const vm = vms.find(({ metadata }) => metadata.name === disk.owner?.name);
  const { previous, spentDisks = [] } = vm?.status?.root ?? {};
  if (vm === undefined || !isAmong(disk, spentDisks) || isAmong(disk, vms.flatMap(listNamed))) return false;
  const isPrevious = (other: KeptDisk): boolean => isAmong(other.disk, [previous && nameOf(vm, previous)]);
  return previous === undefined || all.some((each) => isPrevious(each) && each.listed && !isTerminating(each.listed));
}
