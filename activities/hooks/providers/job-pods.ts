/** The pods of a hook's Job. The containers of its template decide, whatever a webhook has added. */
import { examinePod } from '../../../core/outcome/pod-trouble.ts';
import { initContainersOf } from '../../../core/pods/containers.ts';
import { isActive, isScheduled, isTerminal, isTerminating } from '../../../core/pods/predicates.ts';
import { withoutInjected } from '../../../core/pods/without-injected.ts';
import { controllerOf } from '../../../core/util/ownership.ts';
import type { KubernetesObject, Pod, PodSpec } from '../../../crds/kubernetes.ts';
import type { JobProvider } from '../../../crds/provider.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { events, pods, type ResourceType } from '../../../kubernetes/resource-types.ts';
import type { Job, ProviderContext } from './types.ts';

const ENDED_ANNOTATION = 'holdfast.dev/ended';
const INDEX_ANNOTATION = 'batch.kubernetes.io/job-completion-index';

const EVENTS = events as ResourceType<KubernetesObject & { message?: string }>;

interface JobPod {
  stored: Pod;
  /** From `withoutInjected`. */
  own: Pod;
}

/** Oldest first. The names come from the provider, because some webhooks add their container to the Job itself. */
export async function listJobPods(
  { metadata }: Job,
  provider: JobProvider,
  { ports, signal }: ProviderContext,
): Promise<JobPod[]> {
  const template = provider.spec.template.spec as PodSpec;
  const names = [...initContainersOf(template), ...template.containers].map(({ name }) => name);
  const labelSelector = `batch.kubernetes.io/job-name=${metadata.name}`;
  const { items } = await ports.client.list(pods, { namespace: metadata.namespace, labelSelector, signal });
  return items
    .filter((pod) => (controllerOf(pod)?.uid ?? metadata.uid) === metadata.uid)
    .toSorted((one, other) => createdAt(one).localeCompare(createdAt(other)))
    .map((stored) => ({ stored, own: withoutInjected(stored, names) }));
}

const createdAt = ({ metadata }: Pod): string => metadata.creationTimestamp ?? '';

/**
 * Gives its final phase to each pod that only injected containers keep running. The kubelet then stops those, the log
 * stays, and the Job controller applies `backoffLimit`, `completions` and its policies as to any other pod.
 */
export async function endFinishedPods(jobPods: JobPod[], { ports, signal }: ProviderContext): Promise<void> {
  for (const { stored, own } of jobPods) {
    if (!isTerminal(own) || isTerminal(stored) || isTerminating(stored)) continue;
    // The kubelet acts on a changed annotation at once. A change of the status alone, it would overwrite.
    const annotations = { [ENDED_ANNOTATION]: stored.metadata.resourceVersion };
    const patch = mergePatch(stored.metadata, { metadata: { annotations }, status: { phase: own.status?.phase } });
    await ports.client.patch(pods, stored.metadata, patch, { subresource: 'status', signal }).catch((error) => {
      if (!isApiError(error, 'notFound', 'conflict')) throw error;
    });
  }
}

/** True if the Job has its completions, though Kubernetes counts some as failed because an injected container failed. */
export function hasHiddenSuccess({ spec }: Job, jobPods: JobPod[]): boolean {
  const succeeded = jobPods.filter(({ own }) => own.status?.phase === 'Succeeded' && !isTerminating(own));
  const done = new Set(succeeded.map(({ own: { metadata } }) => metadata.annotations?.[INDEX_ANNOTATION] ?? metadata));
  const needed = Number(spec.completions ?? spec.parallelism ?? 1);
  return succeeded.some(({ stored }) => stored.status?.phase === 'Failed') && done.size >= needed;
}

/** The scheduler's message, once a game's pod would need attention for it. Until then, an autoscaler may add a node. */
export const findUnschedulable = (jobPods: JobPod[], { ports }: ProviderContext): string | undefined =>
  jobPods
    .flatMap(({ stored }) => (isActive(stored) && !isScheduled(stored) ? examinePod(stored) : []))
    .find(({ dueAtMs }) => dueAtMs <= ports.nowMs())?.message;

/** Why the API server refuses the Job's pods. Kubernetes reports that only in events. */
export async function findRefusal({ metadata }: Job, { ports, signal }: ProviderContext): Promise<string | undefined> {
  const fieldSelector = `involvedObject.uid=${metadata.uid},reason=FailedCreate`;
  try {
    const { items } = await ports.client.list(EVENTS, { namespace: metadata.namespace, fieldSelector, signal });
    return items.at(-1)?.message;
  } catch (error) {
    if (isApiError(error, 'forbidden')) return undefined;
    throw error;
  }
}
