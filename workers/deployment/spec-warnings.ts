/** Warns about Deployments whose canary annotation does not have the effect that it suggests. Users of Flux see no warning of an apply. */
import type { DeploymentPorts } from '../../activities/deployment/ports.ts';
import type { Cause } from '../../core/cause.ts';
import { type DeploymentMode, hasCanaryAnnotation, isRecreate } from '../../core/deployment/forms.ts';
import { isPausedForm } from '../../core/deployment/old-formats.ts';
import { findBackwardStep } from '../../core/rollout/backward-steps.ts';
import { findIgnoredAnnotation } from '../../core/rollout/ignored-annotation.ts';
import { CANARY_ANNOTATION } from '../../crds/api.ts';
import { readCanarySettings } from '../../crds/canary-annotation.ts';
import type { Deployment } from '../../crds/deployment.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import { warnOnChange } from '../warn-on-change.ts';

const NOT_OPTED_IN: Cause = {
  reason: 'NotOptedIn',
  message: `spec.strategy.type is Recreate, so a template change deletes all pods at once, without the steps of ${CANARY_ANNOTATION}. Use the strategy RollingUpdate.`,
};

type Ports = Pick<DeploymentPorts, 'mode' | 'deployments' | 'recorder'>;

export const warnAboutSpecs = ({ mode, deployments, recorder }: Ports): Unsubscribe =>
  warnOnChange(
    deployments,
    (deployment) => findWarnings(mode, deployment),
    (deployment, warning: Cause) => recordWarning(recorder, deployment, 'Sync', warning),
  );

function findWarnings(mode: DeploymentMode, deployment: Deployment): (Cause | undefined)[] {
  const ignored = findIgnoredAnnotation('Deployment', deployment);
  const settings = readCanarySettings(deployment);
  const hasNoCanary =
    mode === 'opt-in' && hasCanaryAnnotation(deployment) && isRecreate(deployment) && !isPausedForm(deployment);
  return [
    hasNoCanary ? NOT_OPTED_IN : undefined,
    ignored === undefined ? undefined : { reason: 'MisplacedCanaryAnnotation', message: ignored },
    typeof settings === 'object' ? findBackwardStep('Deployment', settings, deployment.spec.replicas) : undefined,
  ];
}
