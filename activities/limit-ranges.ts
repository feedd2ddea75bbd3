/** The LimitRanges that the pods of VMs and of restic must meet. */
import { isLimitRangeRefusal } from '../core/pods/limit-ranges.ts';
import type { LimitRange } from '../crds/limit-range.ts';
import type { KubernetesClient } from '../kubernetes/client.ts';
import { isApiError } from '../kubernetes/errors.ts';
import { readLimitRanges } from '../kubernetes/namespace-rules.ts';
import { StepError } from './step-runner.ts';

/** Calls `createPod` with the namespace's LimitRanges, and explains a refusal that one of them caused. */
export async function withLimitRanges<T>(
  client: KubernetesClient,
  namespace: string,
  createPod: (limitRanges: readonly LimitRange[]) => Promise<T>,
  subject = 'The pod for spec.resources',
): Promise<T> {
  const ranges = await readLimitRanges(client, namespace);
  try {
    return await createPod(ranges ?? []);
  } catch (error) {
    if (!isApiError(error, 'forbidden') || !isLimitRangeRefusal(error.message)) throw error;
    const message = `${subject} does not fit a LimitRange of namespace ${namespace}: ${error.message}`;
    throw new StepError({ reason: 'RequestRejected', message });
  }
}
