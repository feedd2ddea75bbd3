/**
 * A baseline that opens each pod's readiness gate only after the kubelet has started the desired image. This is the
 * lower bound on this machine for any operator that never marks a pod ready before it runs.
 */
import pLimit from 'p-limit';
import type { Pod } from '../crds/kubernetes.ts';
import type { KubernetesClient } from '../kubernetes/client.ts';
import { pods as podType } from '../kubernetes/resource-types.ts';
import { BASELINE_PODS, beginBaselineUpdate, createBaselinePod, hasStarted, setReadinessGate } from './baseline.ts';
import { CONCURRENCY, runConcurrently } from './concurrency.ts';

/** Returns the milliseconds from the first POST to the last readiness gate patch. */
export const createPaced = (client: KubernetesClient, count: number, template: Pod): Promise<number> =>
  runPaced(client, { count, image: template.spec.containers[0]?.image }, async (index) => {
    await createBaselinePod(client, index, template);
  });

/** Returns the milliseconds from the first write to the last. */
export const updatePaced = (client: KubernetesClient, count: number, image: string): Promise<number> =>
  runPaced(client, { count, image }, (index) => beginBaselineUpdate(client, index, image));

async function runPaced(
  client: KubernetesClient,
  { count, image }: { count: number; image: string | undefined },
  begin: (index: number) => Promise<void>,
): Promise<number> {
  const started = performance.now();
  const isUp = (pod: Pod) => pod.spec.containers[0]?.image === image && hasStarted(pod);
  await Promise.all([openReadinessGates(client, count, isUp), runConcurrently(count, begin)]);
  return performance.now() - started;
}

/** Resolves when the readiness gates of `count` pods are True. */
async function openReadinessGates(client: KubernetesClient, count: number, isUp: (pod: Pod) => boolean): Promise<void> {
  const limit = pLimit(CONCURRENCY);
  const opened = new Map<string, Promise<void>>();
  const open = (pod: Pod) => {
    const { name } = pod.metadata;
    if (!opened.has(name) && isUp(pod))
      opened.set(
        name,
        limit(() => setReadinessGate(client, pod, 'True')),
      );
    return opened.size < count;
  };
  // The API server may close a watch at any time.
  while (opened.size < count) await watchPods(client, open);
  await Promise.all(opened.values());
}

/** Watches until `onPod` returns false or the server closes the watch. */
async function watchPods(client: KubernetesClient, onPod: (pod: Pod) => boolean): Promise<void> {
  const { signal } = new AbortController();
  // Version 0 starts with the existing pods. Unlike a watch-list, it works on every devstack.
  const events = client.watch(podType, { ...BASELINE_PODS, resourceVersion: '0', timeoutSeconds: 300, signal });
  for await (const event of events)
    if ((event.type === 'ADDED' || event.type === 'MODIFIED') && !onPod(event.object)) return;
}
