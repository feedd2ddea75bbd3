/**
 * Fills the API server for the `dashboard` part. The controller makes two real workloads, and the rest are copies, which
 * takes a fraction of the time. The dashboard reads only the API server, so everything else is then stopped.
 */
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import type { Operator } from '../../devstack/operator.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { gameDeployments, pods, type ResourceType } from '../../kubernetes/resource-types.ts';
import { SETTLE_TIMEOUT_MS } from '../cluster.ts';
import { runConcurrently } from '../concurrency.ts';
import { applyWorkload, buildCommonSpec, NAMESPACE, waitForReady } from '../workloads.ts';

export const LARGE = 'large';
export const SMALL = 'small';
export const SMALL_PODS = 10;
/** The two real ones, and a copy to change. */
export const MIN_WORKLOADS = 3;
/** Each round of the measurement changes another pod. */
export const MIN_PODS = 10;

export interface DashboardSize {
  workloads: number;
  pods: number;
}

export const podName = (index: number): string => `${LARGE}-copy-${index}`;

export async function createObjects(operator: Operator, size: DashboardSize): Promise<void> {
  const { cluster, controller, stack } = operator;
  for (const [name, count] of Object.entries({ [LARGE]: 1, [SMALL]: SMALL_PODS })) {
    const workload = { kind: 'gamedeployment', name, pods: count, maxUnavailable: 1, type: 'InplaceUpdate' } as const;
    await applyWorkload(operator, workload);
    await waitForReady(operator, workload, SETTLE_TIMEOUT_MS);
  }
  await controller.stop();
  const others = stack.running().filter(({ name }) => name !== 'etcd' && name !== 'kube-apiserver');
  await Promise.all(others.map((server) => server.stop()));
  await copySmallWorkload(cluster, size.workloads - 2);
  await growLargeWorkload(cluster, size.pods);
}

async function copySmallWorkload(cluster: KubernetesClient, copies: number): Promise<void> {
  const small = await cluster.get(gameDeployments, { namespace: NAMESPACE, name: SMALL });
  await runConcurrently(copies, (index) => {
    const name = `workload-${index}`;
    const spec = { ...small.spec, ...buildCommonSpec(name, SMALL_PODS) };
    return createCopy(cluster, gameDeployments, { ...small, spec }, name);
  });
}

async function growLargeWorkload(cluster: KubernetesClient, replicas: number): Promise<void> {
  const [pod] = (await cluster.list(pods, { namespace: NAMESPACE, labelSelector: `app=${LARGE}` })).items;
  if (pod === undefined) throw new Error(`${LARGE} has no pod to copy`);
  await runConcurrently(replicas - 1, (index) => createCopy(cluster, pods, pod, podName(index)));
  const ref = { namespace: NAMESPACE, name: LARGE };
  const large = await cluster.patch(gameDeployments, ref, { kind: 'merge', body: { spec: { replicas } } });
  const counts = {
    replicas,
    readyReplicas: replicas,
    availableReplicas: replicas,
    updatedReplicas: replicas,
    updatedReadyReplicas: replicas,
  };
  const status = { ...large.status, ...counts, observedGeneration: large.metadata.generation };
  await cluster.replaceStatus(gameDeployments, { ...large, status });
}

/** A create ignores the status, so that takes a second write. */
async function createCopy<T extends KubernetesObject & { status?: unknown }>(
  cluster: KubernetesClient,
  type: ResourceType<T>,
  original: T,
  name: string,
): Promise<void> {
  const { namespace, labels, annotations, ownerReferences } = original.metadata;
  const metadata = { namespace, name, labels, annotations, ownerReferences };
  const created = await cluster.create(type, { ...original, metadata });
  await cluster.replaceStatus(type, { ...created, status: original.status });
}
