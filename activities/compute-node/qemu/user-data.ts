/** The user data in a VM's own Secret. It also has that of the disks that a rebuild has kept, and goes wherever the VM goes. */

import { USER_DATA_KEY } from '../../../core/compute-node/names.ts';
import { idOf } from '../../../core/compute-node/rebuild/source.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Secret } from '../../../crds/kubernetes.ts';

type Data = Secret['data'];

export const keptKeyOf = (buildId: string): string => `${USER_DATA_KEY}.${buildId}`;

export const decodeUserData = (data: Data, key: string = USER_DATA_KEY): Buffer | undefined =>
  data?.[key] === undefined ? undefined : Buffer.from(data[key], 'base64');

export function pickKeptUserData({ status }: ComputeNode, data: Data = {}): Record<string, string> {
  const builds = [status?.root?.previous?.build, status?.recovery?.earlier?.build];
  const keys = builds.flatMap((build) => (build ? keptKeyOf(idOf(build)) : []));
  return Object.fromEntries(Object.entries(data).filter(([key]) => keys.includes(key)));
}
