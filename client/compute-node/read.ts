/** Reads ComputeNodes, ComputeDisks and ComputeNodeBackups. */

import { UserFacingError } from '../../core/errors.ts';
import type { ComputeDisk } from '../../crds/compute/compute-disk.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../crds/compute/compute-node-backup.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import {
  computeDisks,
  computeNodeBackups,
  computeNodes,
  type ObjectRef,
  type ResourceType,
} from '../../kubernetes/resource-types.ts';
import { listObjects, type ObjectQuery } from '../objects.ts';

/** @throws UserFacingError if the ComputeNode does not exist. */
export async function readVm(client: KubernetesClient, ref: ObjectRef): Promise<ComputeNode> {
  const vm = await findObject(client, computeNodes, ref);
  if (vm === undefined) throw new UserFacingError(`There is no computenode/${ref.name} in namespace ${ref.namespace}`);
  return vm;
}

export const listVms = (client: KubernetesClient, query: ObjectQuery): Promise<ComputeNode[]> =>
  listInstalled(client, computeNodes, query);

export const listDisks = (client: KubernetesClient, query: ObjectQuery): Promise<ComputeDisk[]> =>
  listInstalled(client, computeDisks, query);

export const listBackups = (client: KubernetesClient, query: ObjectQuery): Promise<ComputeNodeBackup[]> =>
  listInstalled(client, computeNodeBackups, query);

/** @throws UserFacingError if the CRD is not installed, or no object has the given name. */
async function listInstalled<T extends KubernetesObject>(
  client: KubernetesClient,
  type: ResourceType<T>,
  query: ObjectQuery,
): Promise<T[]> {
  return await listObjects(client, type, query).catch((cause: unknown) => {
    if (!isApiError(cause, 'notFound')) throw cause;
    throw new UserFacingError(`The ${type.kind} CRD is not installed: see \`holdfast install --help\``, { cause });
  });
}
