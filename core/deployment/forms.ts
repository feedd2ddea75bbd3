/** The ways in which a Deployment asks for a canary. */
import { CANARY_ANNOTATION } from '../../crds/api.ts';
import type { Deployment } from '../../crds/deployment.ts';

export type DeploymentMode = 'replace' | 'opt-in';

/**
 * How Holdfast shares a Deployment with the native controller:
 * - `replace`: there is no native controller.
 * - `annotation`: an admission policy refuses the native controller's rollout writes. See `held.ts`.
 */
export type Form = 'replace' | 'annotation';

export const hasCanaryAnnotation = ({ metadata }: Pick<Deployment, 'metadata'>): boolean =>
  metadata.annotations?.[CANARY_ANNOTATION] !== undefined;

export const isRecreate = ({ spec }: Deployment): boolean => spec.strategy?.type === 'Recreate';

export const isPausedByUser = ({ spec }: Deployment): boolean => spec.paused === true;

/** Undefined if Holdfast does not manage the Deployment. */
export function formOf(deployment: Deployment, mode: DeploymentMode): Form | undefined {
  if (mode === 'replace') return mode;
  return hasCanaryAnnotation(deployment) ? 'annotation' : undefined;
}
