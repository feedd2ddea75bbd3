/** Asks a namespace what it demands of new pods, and what it gives them. Each call throws an ApiError that may pass. */
import type { KubernetesObject, Pod } from '../crds/kubernetes.ts';
import type { LimitRange } from '../crds/limit-range.ts';
import type { KubernetesClient } from './client.ts';
import { isApiError } from './errors.ts';
import { limitRanges, pods, serviceAccounts } from './resource-types.ts';

/** The pod is then sent as if the namespace had no such rule, and a refusal of it names the cause. */
function ignoreRejection(error: unknown): undefined {
  if (!isApiError(error, 'forbidden', 'notFound', 'invalid', 'badRequest', 'alreadyExists')) throw error;
}

/** Undefined if the API server refuses to list them. */
export async function readLimitRanges(client: KubernetesClient, namespace: string): Promise<LimitRange[] | undefined> {
  return (await client.list(limitRanges, { namespace }).catch(ignoreRejection))?.items;
}

/** `pod` as admission would store it, whichever plugin or webhook changes it. A refused pod is returned as it is. */
export async function readAdmittedPod(client: KubernetesClient, pod: Pod): Promise<Pod> {
  return (await client.create(pods, pod, { dryRun: true }).catch(ignoreRejection)) ?? pod;
}

export async function readPullSecrets(client: KubernetesClient, namespace: string, name: string): Promise<string[]> {
  const account: (KubernetesObject & { imagePullSecrets?: { name?: string }[] }) | undefined = await client
    .get(serviceAccounts, { namespace, name })
    .catch(ignoreRejection);
  return account?.imagePullSecrets?.flatMap((secret) => secret.name || []) ?? [];
}
