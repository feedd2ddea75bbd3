/**
 * Lends a namespace the quota for one object. The API server enforces `status.hard`, so the spec stays as Git has it.
 * If the controller dies during a loan, Kubernetes resets the status at its next count.
 */
import { setTimeout as delay } from 'node:timers/promises';
import pLimit, { type LimitFunction } from 'p-limit';
import type { Cause } from '../../core/cause.ts';
import { type QuotaUsage, quotaUsageOf, raisedLimits } from '../../core/compute-node/migration/quota-loan.ts';
import type { KubernetesObject, Pod, ResourceQuota } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { resourceQuotas } from '../../kubernetes/resource-types.ts';
import { retryOnConflict } from '../../kubernetes/retry-on-conflict.ts';

/** Admission reads quotas from a cache. */
const RETRY_DELAYS_MS = [20, 100, 400];
/** The end of one loan would end another. */
const turns = new WeakMap<KubernetesClient, LimitFunction>();

/** A client whose `create` takes a loan if a quota has no room. See `quotaUsageOf` for `twin`. */
export function withQuotaLoans(client: KubernetesClient, onLoan: (event: Cause) => void, twin?: Pod): KubernetesClient {
  const create: KubernetesClient['create'] = async (type, object, options) => {
    const attempt = () => client.create(type, object, options);
    try {
      return await attempt();
    } catch (error) {
      if (!isApiError(error, 'forbidden')) throw error;
    }
    const inTurn = turns.getOrInsertComputed(client, () => pLimit(1));
    const { created, lent } = await inTurn(() => borrow(client, object, quotaUsageOf(type, object, twin), attempt));
    const message = `${type.kind} ${object.metadata.name} exceeds ResourceQuota ${lent.join(', ')}, which must not stop a move off a cordoned node`;
    if (lent.length > 0) onLoan({ reason: 'QuotaLent', message });
    return created;
  };
  return new Proxy(client, { get: (_, key) => (key === 'create' ? create : Reflect.get(client, key).bind(client)) });
}

async function borrow<T>(
  client: KubernetesClient,
  { metadata: { namespace } }: KubernetesObject,
  usage: QuotaUsage,
  create: () => Promise<T>,
): Promise<{ created: T; lent: string[] }> {
  const lent = new Set<string>();
  const list = async (): Promise<ResourceQuota[]> => (await client.list(resourceQuotas, { namespace })).items;
  const setLimits = ({ metadata }: ResourceQuota, hard: object | undefined): Promise<unknown> =>
    client.patch(resourceQuotas, metadata, mergePatch(metadata, { status: { hard } }), { subresource: 'status' });
  try {
    await retryOnConflict(async () => {
      for (const quota of await list()) {
        const hard = raisedLimits(quota, usage);
        if (Object.keys(hard).length === 0) continue;
        await setLimits(quota, hard);
        lent.add(quota.metadata.name);
      }
    }).catch((error: unknown) => {
      // A member cluster may have the role of an earlier release. The object's own refusal says more.
      if (!isApiError(error, 'forbidden')) throw error;
    });
    for (const delayMs of lent.size > 0 ? RETRY_DELAYS_MS : []) {
      await delay(delayMs);
      try {
        return { created: await create(), lent: [...lent] };
      } catch (error) {
        if (!isApiError(error, 'forbidden')) throw error;
      }
    }
    return { created: await create(), lent: [...lent] };
  } finally {
    if (lent.size > 0)
      await retryOnConflict(async () => {
        for (const quota of await list()) if (lent.has(quota.metadata.name)) await setLimits(quota, quota.spec?.hard);
      });
  }
}
