/** Starts the ComputeNode controller. */
import { createVmActivities } from '../../activities/compute-node/activities.ts';
import { ClusterRegistry } from '../../activities/compute-node/clusters/registry.ts';
import type { VmConfig, VmPorts } from '../../activities/compute-node/ports.ts';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import { createKubernetesClient, type KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { computeClusters, computeNodes } from '../../kubernetes/resource-types.ts';
import { VM_QUEUE } from '../../workflows/queues.ts';
import type { Feature, FeatureDependencies } from '../feature.ts';
import { FeatureWatches } from '../feature-watches.ts';
import { readVersion } from '../version.ts';
import { VmChanges } from './changes.ts';
import { startVmDispatcher } from './controller.ts';
import { exposeVmMetrics } from './metrics.ts';

const MEMBER_WRITES = { qps: 100, burst: 200 };

/** @throws UserFacingError if the CRDs or the permissions are missing. */
export async function startComputeNodes(dependencies: FeatureDependencies, config: VmConfig): Promise<Feature> {
  const { client, log, recorder, nowMs, metrics } = dependencies;
  await checkInstalled(client);
  const watches = new FeatureWatches(dependencies);
  const [vms, members] = [watches.add(computeNodes), watches.add(computeClusters)];
  const changes = new VmChanges(vms, members, log);
  const clusters = new ClusterRegistry({
    client,
    log,
    computeClusters: members,
    unreachableAfterMs: config.unreachableAfterMs,
    createClient: (kubeconfigText) =>
      createKubernetesClient({
        kubeconfigText,
        env: process.env,
        writes: MEMBER_WRITES,
        userAgent: `holdfast/${readVersion()}`,
      }),
    onConnection: ({ cache }) => changes.follow(cache),
  });
  const stop = async (): Promise<void> => {
    await Promise.all([clusters.stop(), watches.stop()]);
  };
  await watches.whenSynced('ComputeNode').catch(async (error: unknown) => {
    await clusters.stop();
    throw error;
  });
  const sources = { computeNodes: vms, clusters };
  const ports: VmPorts = {
    client,
    log,
    recorder,
    nowMs,
    config,
    ...sources,
    ...exposeVmMetrics(metrics.registry, sources),
  };
  return {
    worker: { taskQueue: VM_QUEUE, activities: createVmActivities(ports), shutdownGraceTime: '10 seconds' },
    startDispatcher: () => startVmDispatcher({ ...dependencies, ports, changes, computeClusters: members }),
    stop,
  };
}

/** Other errors are transient, and the reflectors retry them. */
async function checkInstalled(client: KubernetesClient): Promise<void> {
  try {
    await Promise.all([client.latestVersion(computeNodes), client.latestVersion(computeClusters)]);
  } catch (cause) {
    if (isApiError(cause, 'notFound', 'forbidden'))
      throw new UserFacingError(`--vms needs \`holdfast install --vms\` first: ${formatErrorLine(cause)}`, { cause });
  }
}
