/** Reads ComputeNodes. */
import { UserFacingError } from '../../core/errors.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { computeNodes, type ObjectRef } from '../../kubernetes/resource-types.ts';
import { listObjects, type ObjectQuery } from '../objects.ts';

/** @throws UserFacingError if the ComputeNode does not exist. */
export async function readVm(client: KubernetesClient, ref: ObjectRef): Promise<ComputeNode> {
  const vm = await findObject(client, computeNodes, ref);
  if (vm === undefined) throw new UserFacingError(`There is no computenode/${ref.name} in namespace ${ref.namespace}`);
  return vm;
}

/** @throws UserFacingError if the CRD is not installed, or no VM has the given name. */
export async function listVms(client: KubernetesClient, query: ObjectQuery): Promise<ComputeNode[]> {
  return await listObjects(client, computeNodes, query).catch((cause: unknown) => {
    if (!isApiError(cause, 'notFound')) throw cause;
    throw new UserFacingError('The ComputeNode CRD is not installed: see `holdfast install --help`', { cause });
  });
}
