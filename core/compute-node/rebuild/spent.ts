/** Which kept disks are erased because rebuilds have given them up. */
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { KeptDisk } from '../disks/kept-disk.ts';
import { ROOT_DISK_ANNOTATION } from '../names.ts';

/** A disk that another VM has used since has that VM as its owner. One that a drain has moved has its name as an alias. */
export function isSpent(
  { disk: { name, owner } }: KeptDisk,
  listVms: (namespace: string) => readonly ComputeNode[],
): boolean {
  if (owner === undefined) return false;
  const [names, vms] = [[name, ...(owner.aliases ?? [])], listVms(owner.namespace)];
  const spent = vms.find(({ metadata }) => metadata.name === owner.name)?.status?.root?.spentDisks ?? [];
  const listNamed = ({ metadata, spec: { root, dataDisks = [] } }: ComputeNode): (string | undefined)[] => [
    ...[root.disk, root.claimName, metadata.annotations?.[ROOT_DISK_ANNOTATION]],
    ...dataDisks.map(({ claimName }) => claimName),
  ];
  const isAmong = (list: (string | undefined)[]): boolean => names.some((each) => list.includes(each));
  return isAmong(spent) && !isAmong(vms.flatMap(listNamed));
}
