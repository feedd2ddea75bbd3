/** Starts the ComputeNode controller. */
import { createVmActivities } from '../../activities/compute-node/activities.ts';
import { ClusterRegistry } from '../../activities/compute-node/clusters/registry.ts';
import type { VmConfig, VmPorts } from '../../activities/compute-node/ports.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { createKubernetesClient, type KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { type Reflector, startReflector } from '../../kubernetes/reflector.ts';
import { computeClusters, computeNodes, type ResourceType } from '../../kubernetes/resource-types.ts';
import { ApiServerProber } from '../../kubernetes/server-health.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import { VM_QUEUE } from '../../workflows/queues.ts';
import { formatErrorLine, UserFacingError } from '../errors.ts';
import type { Feature, FeatureDependencies } from '../feature.ts';
import { whenSynced } from '../stores.ts';
import { readVersion } from '../version.ts';
import { VmChanges } from './changes.ts';
import { startVmDispatcher } from './dispatcher.ts';
import { exposeVmMetrics } from './metrics.ts';

const SYNC_TIMEOUT_MS = 120_000;
const MEMBER_WRITES = { qps: 100, burst: 200 };

/** @throws UserFacingError if the CRDs or the permissions are missing. */
export async function startComputeNodes(dependencies: FeatureDependencies, config: VmConfig): Promise<Feature> {
  const { client, log, recorder, nowMs, metrics } = dependencies;
  await checkInstalled(client);
  const prober = new ApiServerProber(client);
  const [vms, members] = [watch(dependencies, prober, computeNodes), watch(dependencies, prober, computeClusters)];
  const changes = new VmChanges(vms.store, members.store, log);
  const clusters = new ClusterRegistry({
    client,
    log,
    computeClusters: members.store,
    unreachableAfterMs: config.unreachableAfterMs,
    createClient: (kubeconfigText) =>
      createKubernetesClient({ kubeconfigText, writes: MEMBER_WRITES, userAgent: `holdfast/${readVersion()}` }),
    onConnection: ({ cache }) => changes.follow(cache),
  });
  const stop = async (): Promise<void> => {
    await Promise.all([clusters.stop(), vms.stop(), members.stop()]);
  };
  try {
    await whenSynced([vms.store, members.store], AbortSignal.timeout(SYNC_TIMEOUT_MS));
  } catch (cause) {
    await stop();
    throw new UserFacingError('The ComputeNode caches did not sync: see the log above', { cause });
  }
  const sources = { computeNodes: vms.store, clusters };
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
    startDispatcher: () => startVmDispatcher({ ...dependencies, ports, changes, computeClusters: members.store }),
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

function watch<T extends KubernetesObject>(
  { client, log, metrics }: FeatureDependencies,
  prober: ApiServerProber,
  type: ResourceType<T>,
): Reflector & { store: ObjectStore<T> } {
  const store = new ObjectStore<T>();
  const onWatchError = (problem: Error): void => {
    metrics.watchFailed(type.plural);
    log.warn({ resource: type.plural, problem: formatErrorLine(problem) }, 'watch failed; retrying');
  };
  return { store, ...startReflector({ client, type, store, prober, onWatchError }) };
}
