/** The API server checks PodDisruptionBudgets after the webhook, and Holdfast's own must not overrule an eviction that may go ahead. */
import type { Ports } from '../../activities/ports.ts';
import { HELD_LABEL } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import { type AdmissionPlugin, ALLOWED, readTarget } from './plugin.ts';

type BudgetPorts = Pick<Ports, 'client'>;

export async function leaveBudget({ client }: BudgetPorts, { metadata }: Pod, signal: AbortSignal): Promise<void> {
  if (metadata.labels?.[HELD_LABEL] === undefined) return;
  const patch = mergePatch({ uid: metadata.uid }, { metadata: { labels: { [HELD_LABEL]: null } } });
  await client.patch(pods, metadata, patch, { signal }).catch((error: unknown) => {
    if (!isApiError(error, 'notFound')) throw error;
  });
}

/** For the evictions of exempt users. A forged request gains nothing, because the leader puts the pod back. */
export const createLeaveBudgetPlugin =
  (ports: BudgetPorts): AdmissionPlugin =>
  async (request, signal) => {
    const { namespace, name, isDryRun } = readTarget(request);
    const pod = isDryRun ? undefined : await findObject(ports.client, pods, { namespace, name }, { signal });
    if (pod !== undefined) await leaveBudget(ports, pod, signal);
    return ALLOWED;
  };
