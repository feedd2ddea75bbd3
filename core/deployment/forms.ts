/** The ways in which a Deployment asks for a canary. */
import { CANARY_ANNOTATION } from '../../crds/api.ts';
import type { Deployment } from '../../crds/deployment.ts';

export type DeploymentMode = 'replace' | 'opt-in';

/**
 * How Holdfast shares a Deployment with the native controller:
 * - `replace`: there is no native controller.
 * - `annotation`: an admission policy refuses the native controller's rollout writes. See `held.ts`.
 * - `paused`: the native controller takes the Deployment for paused. See `paused-form.ts`.
 */
export type Form = 'replace' | 'annotation' | 'paused';

export const hasCanaryAnnotation = ({ metadata }: Pick<Deployment, 'metadata'>): boolean =>
  metadata.annotations?.[CANARY_ANNOTATION] !== undefined;

export const isRecreate = ({ spec }: Deployment): boolean => spec.strategy?.type === 'Recreate';

/**
 * The deprecated form of opting in. The native controller neither creates nor resizes the ReplicaSets of a paused Recreate
 * Deployment during a rollout. Holdfast reads this combination as a rolling update that is not paused, in both modes.
 */
export const isPausedForm = (deployment: Deployment): boolean =>
  hasCanaryAnnotation(deployment) && isRecreate(deployment) && deployment.spec.paused === true;

export const isPausedByUser = (deployment: Deployment): boolean =>
  deployment.spec.paused === true && !isPausedForm(deployment);

/** Undefined if Holdfast does not manage the Deployment. */
export function formOf(deployment: Deployment, mode: DeploymentMode): Form | undefined {
  if (mode === 'replace') return mode;
  if (!hasCanaryAnnotation(deployment)) return undefined;
  return isPausedForm(deployment) ? 'paused' : 'annotation';
}
