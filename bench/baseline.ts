/**
 * The baseline ("bare" in the results): a loop that sends the operator's pod writes through the same client, without
 * planning, waiting or checks. A create takes two writes (POST, readiness gate True). An in-place update takes three
 * (readiness gate False, image, readiness gate True).
 */

import { sameImage } from '../core/pods/images.ts';
import { READINESS_GATE } from '../core/well-known-keys.ts';
import type { Pod } from '../crds/kubernetes.ts';
import { waitFor } from '../devstack/wait.ts';
import type { KubernetesClient } from '../kubernetes/client.ts';
import type { ObjectRef } from '../kubernetes/resource-types.ts';
import { pods as podType } from '../kubernetes/resource-types.ts';
import { runConcurrently } from './concurrency.ts';

const NAMESPACE = 'default';
export const BASELINE_PODS = { namespace: NAMESPACE, labelSelector: 'bench.holdfast.dev/kind=bare' };
/** Each poll lists all pods, so the interval grows with the pod count to limit API server load. */
const pollIntervalMs = (pods: number): number => Math.max(500, pods * 2);

/** Returns the elapsed milliseconds. */
export async function createBaselinePods(client: KubernetesClient, count: number, template: Pod): Promise<number> {
  return runConcurrently(count, async (index) => {
    await setReadinessGate(client, await createBaselinePod(client, index, template), 'True');
  });
}

const podName = (index: number): string => `bare-${index}`;
const podRef = (index: number): ObjectRef => ({ namespace: NAMESPACE, name: podName(index) });

export const createBaselinePod = (client: KubernetesClient, index: number, template: Pod): Promise<Pod> =>
  client.create(podType, { ...template, metadata: { ...template.metadata, name: podName(index) } });

/** Returns the elapsed milliseconds. */
export async function updateBaselinePods(client: KubernetesClient, count: number, image: string): Promise<number> {
  return runConcurrently(count, async (index) => {
    await beginBaselineUpdate(client, index, image);
    await setReadinessGate(client, { metadata: podRef(index) }, 'True');
  });
}

/** Sends the first two writes of an in-place update. */
export async function beginBaselineUpdate(client: KubernetesClient, index: number, image: string): Promise<void> {
  const ref = podRef(index);
  await setReadinessGate(client, { metadata: ref }, 'False');
  await setImage(client, ref, image);
}

/** Returns the elapsed milliseconds. */
export async function deleteBaselinePods(client: KubernetesClient, count: number): Promise<number> {
  return runConcurrently(count, async (index) => {
    await client.delete(podType, podRef(index));
  });
}

/** Waits until no baseline pod exists, including terminating ones. */
export async function waitForBaselineDeleted(
  client: KubernetesClient,
  count: number,
  timeoutMs: number,
): Promise<void> {
  const check = async () => {
    const { items } = await client.list(podType, BASELINE_PODS);
    if (items.length > 0) throw new Error(`${items.length} pods remain`);
    return true;
  };
  await waitFor(check, { what: 'deletion of the baseline pods', timeoutMs, intervalMs: pollIntervalMs(count) });
}

async function setImage(client: KubernetesClient, ref: ObjectRef, image: string): Promise<void> {
  const containers = [{ name: 'game', image }];
  const labels = { 'bench.holdfast.dev/image': image.replace(/\W/g, '-') };
  await client.patch(podType, ref, { kind: 'strategic', body: { metadata: { labels }, spec: { containers } } });
}

/** Waits for the kubelets to catch up, so that their backlog does not affect the next measurement. */
export async function waitForBaselineReady(client: KubernetesClient, count: number, timeoutMs: number): Promise<void> {
  const check = async () => {
    const { items } = await client.list(podType, BASELINE_PODS);
    const settled = items.filter(isSettled).length;
    if (settled < count) throw new Error(`${settled} of ${count} are ready`);
    return true;
  };
  await waitFor(check, { what: 'readiness of the baseline pods', timeoutMs, intervalMs: pollIntervalMs(count) });
}

const isConditionTrue = ({ status }: Pod, condition: string): boolean =>
  status?.conditions?.find(({ type }) => type === condition)?.status === 'True';

/** Whether the pod's container is ready and runs the current spec. */
export function hasStarted(pod: Pod): boolean {
  const { metadata, spec, status } = pod;
  const runsSpecImage = sameImage(status?.containerStatuses?.[0]?.image ?? '', spec.containers[0]?.image ?? '');
  return runsSpecImage && status?.observedGeneration === metadata.generation && isConditionTrue(pod, 'ContainersReady');
}

const isSettled = (pod: Pod): boolean => hasStarted(pod) && isConditionTrue(pod, 'Ready');

export async function setReadinessGate(
  client: KubernetesClient,
  { metadata }: Pick<Pod, 'metadata'>,
  status: 'True' | 'False',
): Promise<void> {
  const conditions = [
    { type: READINESS_GATE, status, lastTransitionTime: new Date().toISOString().slice(0, 19).concat('Z') },
  ];
  const ref = { namespace: NAMESPACE, name: metadata.name };
  await client.patch(podType, ref, { kind: 'strategic', body: { status: { conditions } } }, { subresource: 'status' });
}
