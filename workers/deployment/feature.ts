/** Starts the Deployment controller. Its caches start before Temporal is reachable, for the bootstrap. */
import { WorkflowNotFoundError } from '@temporalio/common';
import { Gauge } from 'prom-client';
import { createDeploymentActivities } from '../../activities/deployment/activities.ts';
import type { DeploymentPorts } from '../../activities/deployment/ports.ts';
import type { RolloutClientPorts } from '../../activities/deployment/rollout-client.ts';
import { controllerIndex, ownerIndexes, type Stores, workloadIndexes } from '../../activities/ports.ts';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { deployments, imageLoaders, replicaSets } from '../../kubernetes/resource-types.ts';
import { rolloutId } from '../../workflows/ids.ts';
import { DEPLOYMENT_QUEUE } from '../../workflows/queues.ts';
import type { Feature, FeatureDependencies } from '../feature.ts';
import { FeatureWatches } from '../feature-watches.ts';
import { createRolloutRuns } from '../temporal/rollout-runs.ts';
import { trimReplicaSet } from '../trim.ts';
import { runBootstrap } from './bootstrap.ts';
import type { DeploymentConfig } from './config.ts';
import { startDeploymentDispatcher } from './controller.ts';
import { NativeControllerDetector } from './native-controller.ts';
import { runScaleOut } from './scale-out.ts';
import { UnpausePolicyCheck } from './unpause-policy.ts';

/** Each Deployment in transition holds a slot. */
const ACTIVITY_SLOTS = 2_000;

type Temporal = FeatureDependencies['temporal'];
type Dependencies = Omit<FeatureDependencies, 'temporal'> & {
  stores: Stores;
  isTemporalDown: () => boolean;
  isInOutageMode: () => boolean;
};

export interface DeploymentController {
  withTemporal(temporal: Temporal): Omit<Feature, 'stop'>;
  stop(): Promise<void>;
}

/** @throws UserFacingError if the permissions are missing. */
export async function startDeployments(
  dependencies: Dependencies,
  config: DeploymentConfig,
): Promise<DeploymentController> {
  const { client, metrics } = dependencies;
  const { mode, bootstrapNamespaces: namespaces } = config;
  await checkInstalled(client, config);
  const native = new NativeControllerDetector();
  const policy = new UnpausePolicyCheck(client);
  const watches = new FeatureWatches(dependencies);
  const ports: DeploymentPorts = {
    ...dependencies,
    mode,
    deployments: watches.add(deployments, { indexes: workloadIndexes, trim: native.inspect }),
    replicaSets: watches.add(replicaSets, { indexes: ownerIndexes, trim: trimReplicaSet }),
    imageLoaders: watches.add(imageLoaders, { indexes: controllerIndex }),
    hookRuns: dependencies.stores.hookRuns,
    nativeController: () => (mode === 'replace' ? native.state : 'stopped'),
    isUnguarded: () => mode === 'opt-in' && policy.isMissing,
  };
  await watches.whenSynced('Deployment');
  const stopped = new AbortController();
  const { signal } = stopped;
  const rescans = new EventTarget();
  const rescan = (): void => void rescans.dispatchEvent(new Event('rescan'));
  if (mode === 'opt-in') await policy.check(signal);
  const withoutTemporal = { ...dependencies, namespaces };
  const loops =
    mode === 'opt-in'
      ? [policy.run(rescan, signal)]
      : [
          native.run(ports, rescan, signal),
          runBootstrap(ports, withoutTemporal, signal),
          runScaleOut(ports, withoutTemporal, signal),
        ];
  new Gauge({
    name: 'holdfast_deployments_blocked',
    help: '1 if the native Deployment controller is running in replace mode, or the admission policy is missing in opt-in mode; otherwise 0.',
    registers: [metrics.registry],
    collect() {
      this.set(Number(ports.nativeController() === 'running' || ports.isUnguarded()));
    },
  });
  return {
    withTemporal: (temporal) => ({
      worker: {
        taskQueue: DEPLOYMENT_QUEUE,
        activities: createDeploymentActivities({ ...ports, ...createRolloutPorts(temporal) }),
        maxConcurrentActivityTaskExecutions: ACTIVITY_SLOTS,
      },
      startDispatcher: () => startDeploymentDispatcher({ ...ports, metrics, temporal }, rescans),
    }),
    async stop() {
      stopped.abort();
      await Promise.all([...loops, watches.stop()]);
    },
  };
}

const createRolloutPorts = (temporal: Temporal): Pick<RolloutClientPorts, 'runs' | 'signalRollout'> => ({
  runs: createRolloutRuns(temporal),
  async signalRollout(key, name, message) {
    try {
      await temporal.workflow.getHandle(rolloutId(key)).signal(name, message);
      return true;
    } catch (error) {
      if (error instanceof WorkflowNotFoundError) return false;
      throw error;
    }
  },
});

/** Other errors are transient, and the reflectors retry them. */
async function checkInstalled(client: KubernetesClient, { mode }: DeploymentConfig): Promise<void> {
  try {
    await Promise.all([
      client.latestVersion(deployments),
      client.latestVersion(replicaSets),
      client.latestVersion(imageLoaders),
    ]);
  } catch (cause) {
    const flag = `--deployments=${mode}`;
    if (isApiError(cause, 'notFound', 'forbidden'))
      throw new UserFacingError(`${flag} needs \`holdfast install ${flag}\` first: ${formatErrorLine(cause)}`, {
        cause,
      });
  }
}
