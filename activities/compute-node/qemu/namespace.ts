/** What a namespace needs before a pod with an agent's ServiceAccount can run in it. */
import { AGENT_ACCOUNT } from '../../../core/restic/names.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { ensure } from '../../../kubernetes/idempotent-writes.ts';
import { namespaces } from '../../../kubernetes/resource-types.ts';
import { ensureBoundAccount } from '../../bound-account.ts';

/** Binds the account to the ClusterRole of the same name. */
export async function prepareNamespace(
  client: KubernetesClient,
  namespace: string,
  account: string = AGENT_ACCOUNT,
): Promise<void> {
  try {
    await ensureBoundAccount(client, namespace, account);
  } catch (error) {
    if (!isApiError(error, 'notFound')) throw error;
    await ensure(client, namespaces, { metadata: { name: namespace } });
    await ensureBoundAccount(client, namespace, account);
  }
}
