/** Warns about Deployments whose canary annotation does not have the effect that it suggests. Users of Flux see no warning of an apply. */
import type { DeploymentPorts } from '../../activities/deployment/ports.ts';
import type { Cause } from '../../core/cause.ts';
import { findBackwardStep } from '../../core/rollout/backward-steps.ts';
import { findIgnoredAnnotation } from '../../core/rollout/ignored-annotation.ts';
import { readCanarySettings } from '../../crds/canary-annotation.ts';
import type { Deployment } from '../../crds/deployment.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import { warnOnChange } from '../warn-on-change.ts';

type Ports = Pick<DeploymentPorts, 'deployments' | 'recorder'>;

export const warnAboutSpecs = ({ deployments, recorder }: Ports): Unsubscribe =>
  warnOnChange(deployments, findWarnings, (deployment, warning: Cause) =>
    recordWarning(recorder, deployment, 'Sync', warning),
  );

function findWarnings(deployment: Deployment): (Cause | undefined)[] {
  const ignored = findIgnoredAnnotation('Deployment', deployment);
  const settings = readCanarySettings(deployment);
  return [
    ignored === undefined ? undefined : { reason: 'MisplacedCanaryAnnotation', message: ignored },
    typeof settings === 'object' ? findBackwardStep('Deployment', settings, deployment.spec.replicas) : undefined,
  ];
}
