/** Reads the volumes that core/pods/local-worlds.ts decides by. */
import { describeStaying } from '../../core/pods/local-worlds.ts';
import type { World } from '../../core/pods/worlds.ts';
import type { Node, PersistentVolume, PersistentVolumeClaim } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { persistentVolumes } from '../../kubernetes/resource-types.ts';

/** A cordon can last for days. A cached claim stays the same object until it changes, and so does its volume's node. */
const volumesByClaim = new WeakMap<PersistentVolumeClaim, PersistentVolume | undefined>();

interface Reader {
  client: Pick<KubernetesClient, 'get'>;
  findClaim(name: string): PersistentVolumeClaim | undefined | Promise<PersistentVolumeClaim | undefined>;
  signal: AbortSignal;
}

async function readVolume(
  { client, findClaim, signal }: Reader,
  claimName: string,
): Promise<PersistentVolume | undefined> {
  const claim = await findClaim(claimName);
  const name = claim?.spec?.volumeName;
  if (claim === undefined || !name) return undefined;
  if (!volumesByClaim.has(claim))
    volumesByClaim.set(claim, await findObject(client, persistentVolumes, { name }, { signal }));
  return volumesByClaim.get(claim);
}

/** A notice for each of the nodes on which some of these worlds stay. @throws ApiError */
export async function readStaying(reader: Reader, worlds: readonly World[], nodes: readonly Node[]): Promise<string[]> {
  const volumes = new Map<string, PersistentVolume | undefined>();
  for (const { kind, name } of worlds)
    if (kind === 'claim' && !volumes.has(name)) volumes.set(name, await readVolume(reader, name));
  return describeStaying(worlds, (name) => volumes.get(name), nodes);
}
