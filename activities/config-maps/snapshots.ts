/** Reads and stores the snapshots of ConfigMaps. */
import { buildCopy, snapshotName } from '../../core/config-maps/copies.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ConfigMap } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { measureContent } from '../../kubernetes/config-maps.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { configMaps, type ObjectRef } from '../../kubernetes/resource-types.ts';

/** Returns the ConfigMap only if it has this content. */
export async function findContent(
  client: KubernetesClient,
  ref: ObjectRef,
  hash: string,
): Promise<ConfigMap | undefined> {
  const found = await findObject(client, configMaps, ref);
  return found && measureContent(found).hash === hash ? found : undefined;
}

/** Reads first, because a full quota refuses even a create of what exists. @throws ApiError. */
export async function storeSnapshot(
  client: KubernetesClient,
  source: ConfigMap,
  owner: GameWorkload,
  signal: AbortSignal,
): Promise<void> {
  const { hash } = measureContent(source);
  const snapshot = buildCopy('snapshot', snapshotName(hash), source, owner);
  if (await findContent(client, snapshot.metadata, hash)) return;
  try {
    await client.create(configMaps, snapshot, { signal });
  } catch (error) {
    if (!isApiError(error, 'alreadyExists') || !(await findContent(client, snapshot.metadata, hash))) throw error;
  }
}
