/** The LimitRanges that a VM's pod must meet. */
import { isLimitRangeRefusal } from '../../../core/pods/limit-ranges.ts';
import type { LimitRange } from '../../../crds/limit-range.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { limitRanges } from '../../../kubernetes/resource-types.ts';
import { StepError } from '../provider.ts';

/** Calls `createPod` with the namespace's LimitRanges, and explains a refusal that one of them caused. */
export async function withLimitRanges(
  client: KubernetesClient,
  namespace: string,
  createPod: (limitRanges: readonly LimitRange[]) => Promise<unknown>,
  subject = 'The pod for spec.resources',
): Promise<void> {
  const ranges = await listIfAllowed(client, namespace);
  try {
    await createPod(ranges ?? []);
  } catch (error) {
    if (!isApiError(error, 'forbidden') || !isLimitRangeRefusal(error.message)) throw error;
    const hint = ranges === undefined ? ', which the controller may not list; upgrade Holdfast in that cluster' : '';
    const message = `${subject} does not fit a LimitRange of namespace ${namespace}${hint}: ${error.message}`;
    throw new StepError({ reason: 'RequestRejected', message });
  }
}

/** A member cluster may still have the RBAC permissions of 0.2. */
async function listIfAllowed(client: KubernetesClient, namespace: string): Promise<LimitRange[] | undefined> {
  try {
    return (await client.list(limitRanges, { namespace })).items;
  } catch (error) {
    if (isApiError(error, 'forbidden')) return undefined;
    throw error;
  }
}
