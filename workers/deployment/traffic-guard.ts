/** The leader's writes to routes, Services and budgets that cannot wait for a workflow, and need no Temporal (docs/adr/0045). */
import {
  areCachesFresh,
  type DeploymentPorts,
  hasLabeledObjects,
  readCachedInput,
} from '../../activities/deployment/ports.ts';
import { DeploymentWriter } from '../../activities/deployment/writes.ts';
import { planTrafficGuard } from '../../core/deployment/traffic/guard.ts';
import { controllerOf } from '../../core/util/ownership.ts';
import type { Deployment } from '../../crds/deployment.ts';
import { type Key, type Requeue, startLoop } from '../reconcile-loop.ts';
import { onTrafficChange } from './traffic-caches.ts';

/** A cache becomes fresh without an event. */
const STALE_CACHE_MS = 1_000;

/** Returns the function that stops it. */
export function startTrafficGuard(ports: DeploymentPorts): () => void {
  const { deployments, replicaSets } = ports;
  const keysOf = (deployment: Deployment | undefined): Key[] =>
    deployment !== undefined && hasLabeledObjects(ports, deployment) ? [deployment.metadata] : [];
  return startLoop({
    log: ports.log,
    failureMessage: 'failed to write a route, Service or PodDisruptionBudget; retrying',
    list: () => deployments.list().flatMap(keysOf),
    watch: ({ add, interrupt }) => [
      // A change of the Deployment may be an abort, which must not wait.
      deployments.onChange(({ object }) => keysOf(object).forEach(interrupt)),
      replicaSets.onChange(({ object }) => keysOf(deployments.getByUid(controllerOf(object)?.uid ?? '')).forEach(add)),
      ...onTrafficChange(ports, (deployment) => keysOf(deployment).forEach(add)),
    ],
    reconcile: ({ uid = '' }, signal) => guard(ports, uid, signal),
  });
}

/** Takes the next action. Each write returns once the cache shows it, so the next plan can follow at once. */
async function guard(ports: DeploymentPorts, uid: string, signal: AbortSignal): Promise<Requeue> {
  const deployment = ports.deployments.getByUid(uid);
  if (deployment === undefined) return undefined;
  if (!areCachesFresh(ports, deployment)) return { afterMs: STALE_CACHE_MS };
  const action = planTrafficGuard(readCachedInput(ports, deployment));
  if (action === undefined) return undefined;
  const obstacle = await new DeploymentWriter(ports, signal).apply(deployment, action);
  if (obstacle !== undefined) throw new Error(obstacle.message);
  return { afterMs: 0 };
}
