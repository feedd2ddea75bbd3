import { areCachesFresh, type DeploymentPorts, readCachedInput } from '../../activities/deployment/ports.ts';
import { DeploymentWriter } from '../../activities/deployment/writes.ts';
import { planScaleOut } from '../../core/deployment/scale-out.ts';
import type { Deployment } from '../../crds/deployment.ts';
import { forObjects, type Reconciler } from '../reconcile-loop.ts';
import { isBootstrapped } from './bootstrap.ts';
import { isProbe } from './native-controller.ts';

const SCAN_INTERVAL_MS = 3_000;

/** Every write has a precondition, so this needs no hand-over with the workflows. */
export function scaleOutDeployments(
  ports: DeploymentPorts,
  bootstrapNamespaces: string[],
  isInOutageMode: () => boolean,
): Reconciler {
  const mayScale = (deployment: Deployment): boolean =>
    isInOutageMode() &&
    ports.nativeController() === 'stopped' &&
    !isBootstrapped(deployment, bootstrapNamespaces) &&
    !isProbe(deployment) &&
    areCachesFresh(ports, deployment);
  const scaleOut = async (deployment: Deployment, signal: AbortSignal): Promise<void> => {
    const action = planScaleOut(readCachedInput(ports, deployment));
    const obstacle = action && (await new DeploymentWriter(ports, signal).apply(deployment, action));
    if (obstacle !== undefined) throw new Error(obstacle.message);
  };
  return {
    log: ports.log,
    failureMessage: 'failed to scale out a Deployment; retrying',
    concurrency: 1,
    isUrgent: true,
    resyncMs: SCAN_INTERVAL_MS,
    ...forObjects(ports.deployments, scaleOut, mayScale),
  };
}
