/** Compares the statuses of Deployments with those of their ReplicaSets, in which Kubernetes counts the ready pods. */
import type { DeploymentPorts } from '../../activities/deployment/ports.ts';
import { listControlled } from '../../activities/ports.ts';
import { isManaged } from '../../core/deployment/forms.ts';
import type { StaleStatus } from '../../core/outcome/stale-statuses.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import type { Deployment } from '../../crds/deployment.ts';

type Ports = Pick<DeploymentPorts, 'deployments' | 'replicaSets' | 'mode'>;

export function findStaleDeploymentStatuses({ deployments, replicaSets, mode }: Ports): StaleStatus[] {
  const countReady = ({ metadata }: Deployment): number =>
    listControlled(replicaSets, { metadata }).reduce((sum, { status }) => sum + (status?.readyReplicas ?? 0), 0);
  return deployments
    .list()
    .filter((each) => isManaged(each, mode) && !isTerminating(each))
    .filter((each) => countReady(each) < (each.status?.readyReplicas ?? 0))
    .map((object) => ({ reason: 'Contradicted', object }));
}
