/** The user data in a VM's own Secret. It also has that of the disks that a rebuild has kept, and goes wherever the VM goes. */

import { USER_DATA_KEY } from '../../../core/compute-node/names.ts';
import { currentBuild, idOf, isImporting } from '../../../core/compute-node/rebuild/source.ts';
import { isStoppingForRebuild } from '../../../core/compute-node/rebuild/state.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Secret } from '../../../crds/kubernetes.ts';
import { findUserData, readUserData } from '../inputs.ts';
import { type VmPorts } from '../ports.ts';

type Data = Secret['data'];

export const keptKeyOf = (buildId: string): string => `${USER_DATA_KEY}.${buildId}`;

export const decodeUserData = (data: Data, key: string = USER_DATA_KEY): Buffer | undefined =>
  data?.[key] === undefined ? undefined : Buffer.from(data[key], 'base64');

export function pickKeptUserData({ status }: ComputeNode, data: Data = {}): Record<string, string> {
  const builds = [status?.root?.previous?.build, status?.recovery?.earlier?.build];
  const keys = builds.flatMap((build) => (build ? keptKeyOf(idOf(build)) : []));
  return Object.fromEntries(Object.entries(data).filter(([key]) => keys.includes(key)));
}

/** A disk that the VM returns to gets what it had. A missing Secret must not hold up the abort that gives an attempt up. */
export async function readRebuiltUserData(ports: VmPorts, vm: ComputeNode, data: Data): Promise<Buffer | undefined> {
  const isNew = isImporting(vm) && vm.status?.root?.abortedId === undefined;
  const kept = isNew ? undefined : decodeUserData(data, keptKeyOf(idOf(currentBuild(vm))));
  return kept ?? (await (isStoppingForRebuild(vm) || !isNew ? findUserData : readUserData)(ports, vm));
}
