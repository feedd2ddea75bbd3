/** Tells the spec change limiter which Deployments may wait. */
import { type DeploymentPorts, readCachedInput } from '../../activities/deployment/ports.ts';
import { isSpecChangePending, maySpecChangeWait } from '../../core/deployment/spec-change.ts';
import { controllerOf } from '../../core/util/ownership.ts';
import { restoreName } from '../../core/util/workflow-id.ts';
import type { Deployment } from '../../crds/deployment.ts';
import { deploymentId } from '../../workflows/ids.ts';
import type { SpecChanges } from '../dispatch/spec-change-limiter.ts';
import { WorkflowIds } from '../dispatch/workflow-ids.ts';

export const DEPLOYMENT_IDS = new WorkflowIds(['Deployment'], deploymentId);

export const deploymentSpecChanges = (ports: DeploymentPorts): SpecChanges<Deployment> => ({
  findPending(key) {
    const ref = DEPLOYMENT_IDS.parse(key);
    const deployment = ref && ports.deployments.get({ ...ref, name: restoreName(ref, ports.deployments) });
    return deployment && isSpecChangePending(readCachedInput(ports, deployment)) ? deployment : undefined;
  },
  mayWait: (deployment) => maySpecChangeWait(readCachedInput(ports, deployment)),
  watch: (recheck) => [
    ports.deployments.onChange(({ object }) => recheck(deploymentId(object.metadata))),
    ports.replicaSets.onChange(({ object }) => {
      const owner = ports.deployments.getByUid(controllerOf(object)?.uid ?? '');
      recheck(owner && deploymentId(owner.metadata));
    }),
  ],
});
