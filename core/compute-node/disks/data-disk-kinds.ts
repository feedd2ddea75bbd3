/** A data disk is either in a claim of the user, or a file beside the root disk, whose fate it shares. */
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import { dataDiskFile } from '../../restic/record.ts';

export interface NamedDisk {
  name: string;
  claimName?: string;
}

export const hasClaim = <T extends NamedDisk>(disk: T): disk is T & { claimName: string } =>
  disk.claimName !== undefined;

/** Takes a spec or a machine. */
export const listInClaims = <T extends NamedDisk>(owner?: {
  dataDisks?: readonly T[];
}): (T & { claimName: string })[] => owner?.dataDisks?.filter(hasClaim) ?? [];

/** Takes a spec or a machine, and returns the names. */
export const listBesideRoot = (owner?: { dataDisks?: readonly NamedDisk[] }): string[] =>
  owner?.dataDisks?.flatMap((disk) => (disk.claimName === undefined ? disk.name : [])) ?? [];

/** Identifies the data, because a name can mean one disk in the spec and another in the guest. No claim has a slash. */
export const storageOf = ({ name, claimName }: NamedDisk): string => claimName ?? `./${dataDiskFile(name)}`;

/** The names of the files that the root disk's storage has, or gets at the next boot of this pod. */
export const listDataFiles = ({ status }: ComputeNode): string[] => [
  ...new Set([...listBesideRoot(status?.placement?.machine), ...(status?.dataDiskFiles ?? []).map(({ name }) => name)]),
];

/** Includes those that only the spec has so far. */
export const listExpectedFiles = (vm: ComputeNode): string[] => [
  ...new Set([...listBesideRoot(vm.spec), ...listDataFiles(vm)]),
];

/** The size that such a file has or is to get. It never shrinks. */
export const dataFileGiB = ({ spec, status }: ComputeNode, name: string): number =>
  Math.max(
    1,
    ...[...(spec.dataDisks ?? []), ...(status?.dataDiskFiles ?? [])].map((disk) =>
      disk.name === name ? (disk.sizeGiB ?? 0) : 0,
    ),
  );
