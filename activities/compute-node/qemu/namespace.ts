/** What a namespace needs before a pod with the agent's ServiceAccount can run in it. */
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { namespaces, roleBindings, serviceAccounts } from '../../../kubernetes/resource-types.ts';
import { renderAgentAccount, renderAgentBinding } from './objects.ts';
import { ensure } from './writes.ts';

export async function prepareNamespace(client: KubernetesClient, name: string): Promise<void> {
  try {
    await ensure(client, serviceAccounts, renderAgentAccount(name));
  } catch (error) {
    if (!isApiError(error, 'notFound')) throw error;
    await ensure(client, namespaces, { metadata: { name } });
    await ensure(client, serviceAccounts, renderAgentAccount(name));
  }
  await ensure(client, roleBindings, renderAgentBinding(name));
}
