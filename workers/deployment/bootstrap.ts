import { type DeploymentPorts, readCachedInput } from '../../activities/deployment/ports.ts';
import { DeploymentSync } from '../../activities/deployment/sync.ts';
import { hasCanaryAnnotation } from '../../core/deployment/forms.ts';
import { planDeployment } from '../../core/deployment/planner.ts';
import type { Deployment } from '../../crds/deployment.ts';
import { forObjects, type Reconciler } from '../reconcile-loop.ts';
import { isProbe } from './native-controller.ts';

const SCAN_INTERVAL_MS = 1_000;

/** Deployments with canary steps are left out, because only a workflow runs steps. */
export const isBootstrapped = (deployment: Deployment, namespaces: string[]): boolean =>
  namespaces.includes(deployment.metadata.namespace ?? '') && !hasCanaryAnnotation(deployment);

export function bootstrapDeployments(
  ports: DeploymentPorts,
  namespaces: string[],
  isTemporalDown: () => boolean,
): Reconciler {
  const needsSync = (deployment: Deployment): boolean =>
    isBootstrapped(deployment, namespaces) &&
    !isProbe(deployment) &&
    planDeployment({ ...readCachedInput(ports, deployment), isBootstrap: true }).action !== undefined;
  const sync = async ({ metadata: { namespace = '', name } }: Deployment, signal: AbortSignal): Promise<void> => {
    ports.log.info({ namespace, name }, 'syncing a Deployment without Temporal');
    await new DeploymentSync(ports, undefined, signal).run({ namespace, name, isResync: false });
  };
  return {
    log: ports.log,
    failureMessage: 'failed to sync a Deployment; retrying',
    isUrgent: true,
    resyncMs: SCAN_INTERVAL_MS,
    isEnabled: () => isTemporalDown() && ports.nativeController() === 'stopped',
    ...forObjects(ports.deployments, sync, needsSync),
  };
}
