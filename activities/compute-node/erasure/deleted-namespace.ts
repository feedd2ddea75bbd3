import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { namespaces } from '../../../kubernetes/resource-types.ts';

/** For a failed read in a namespace. A listed namespace that is deleted takes its Role with it, and has no objects. */
export const ignoreDeletedNamespace =
  (client: KubernetesClient, name: string | undefined) =>
  async (error: unknown): Promise<undefined> => {
    if (!isApiError(error, 'forbidden') || name === undefined) throw error;
    if (await findObject(client, namespaces, { name })) throw error;
  };
