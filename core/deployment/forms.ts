/** The ways in which a Deployment asks for a canary. */
import { CANARY_ANNOTATION } from '../../crds/api.ts';
import type { Deployment } from '../../crds/deployment.ts';

/** In `replace` mode there is no native controller. In `opt-in` mode, a policy refuses its rollout writes. See `held.ts`. */
export type DeploymentMode = 'replace' | 'opt-in';

export const hasCanaryAnnotation = ({ metadata }: Pick<Deployment, 'metadata'>): boolean =>
  metadata.annotations?.[CANARY_ANNOTATION] !== undefined;

export const isRecreate = ({ spec }: Deployment): boolean => spec.strategy?.type === 'Recreate';

export const isPausedByUser = ({ spec }: Deployment): boolean => spec.paused === true;

export const isManaged = (deployment: Deployment, mode: DeploymentMode): boolean =>
  mode === 'replace' || hasCanaryAnnotation(deployment);
