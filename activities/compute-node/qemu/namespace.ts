/** What a namespace needs before a pod with an agent's ServiceAccount can run in it. */
import { AGENT_ACCOUNT } from '../../../core/compute-node/names.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { namespaces, roleBindings, serviceAccounts } from '../../../kubernetes/resource-types.ts';
import { ensure } from './writes.ts';

/** Binds the account to the ClusterRole of the same name. */
export async function prepareNamespace(
  client: KubernetesClient,
  namespace: string,
  account: string = AGENT_ACCOUNT,
): Promise<void> {
  const metadata = { namespace, name: account };
  try {
    await ensure(client, serviceAccounts, { metadata });
  } catch (error) {
    if (!isApiError(error, 'notFound')) throw error;
    await ensure(client, namespaces, { metadata: { name: namespace } });
    await ensure(client, serviceAccounts, { metadata });
  }
  const binding: KubernetesObject & Record<'roleRef' | 'subjects', object> = {
    metadata,
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: account },
    subjects: [{ kind: 'ServiceAccount', ...metadata }],
  };
  await ensure(client, roleBindings, binding);
}
