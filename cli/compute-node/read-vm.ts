import { UserFacingError } from '../../core/errors.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { computeNodes, type ObjectRef } from '../../kubernetes/resource-types.ts';

/** @throws UserFacingError if the ComputeNode does not exist. */
export async function readVm(client: KubernetesClient, ref: ObjectRef): Promise<ComputeNode> {
  const vm = await findObject(client, computeNodes, ref);
  if (vm === undefined) throw new UserFacingError(`There is no computenode/${ref.name} in namespace ${ref.namespace}`);
  return vm;
}
