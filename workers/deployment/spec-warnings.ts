/** Warns about Deployments whose canary annotation does not have the effect that it suggests. */
import type { DeploymentPorts } from '../../activities/deployment/ports.ts';
import type { Cause } from '../../core/cause.ts';
import { type DeploymentMode, hasCanaryAnnotation, isRecreate } from '../../core/deployment/forms.ts';
import { isPausedForm } from '../../core/deployment/old-formats.ts';
import { findBackwardStep } from '../../core/rollout/backward-steps.ts';
import { CANARY_ANNOTATION } from '../../crds/api.ts';
import { readCanarySettings } from '../../crds/canary-annotation.ts';
import type { Deployment } from '../../crds/deployment.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';

const NOT_OPTED_IN: Cause = {
  reason: 'NotOptedIn',
  message: `spec.strategy.type is Recreate, so a template change deletes all pods at once, without the steps of ${CANARY_ANNOTATION}. Use the strategy RollingUpdate.`,
};
const MISPLACED: Cause = {
  reason: 'MisplacedCanaryAnnotation',
  message: `${CANARY_ANNOTATION} has no effect in spec.template.metadata.annotations. Move it to the Deployment's own metadata.annotations.`,
};

/** Records each warning when it starts to apply, and once for those that began while this replica did not lead. */
export function warnAboutSpecs({
  mode,
  deployments,
  recorder,
}: Pick<DeploymentPorts, 'mode' | 'deployments' | 'recorder'>): Unsubscribe {
  const warn = (deployment: Deployment, previous?: Deployment): void => {
    const known = previous === undefined ? [] : findWarnings(mode, previous).map(({ message }) => message);
    for (const warning of findWarnings(mode, deployment))
      if (!known.includes(warning.message)) recordWarning(recorder, deployment, 'Sync', warning);
  };
  for (const deployment of deployments.list()) warn(deployment);
  return deployments.onChange((change) => {
    if (change.kind === 'added') warn(change.object);
    // A Deployment also gets a new generation when its annotations change.
    else if (change.kind === 'modified' && change.previous.metadata.generation !== change.object.metadata.generation)
      warn(change.object, change.previous);
  });
}

function findWarnings(mode: DeploymentMode, deployment: Deployment): Cause[] {
  const { replicas, template } = deployment.spec;
  const settings = readCanarySettings(deployment);
  const hasNoCanary =
    mode === 'opt-in' && hasCanaryAnnotation(deployment) && isRecreate(deployment) && !isPausedForm(deployment);
  return [
    hasNoCanary ? NOT_OPTED_IN : undefined,
    template.metadata?.annotations?.[CANARY_ANNOTATION] === undefined ? undefined : MISPLACED,
    typeof settings === 'object' ? findBackwardStep('Deployment', settings, replicas) : undefined,
  ].filter((warning) => warning !== undefined);
}
