/** Decides a Deployment's budget, and what keeps its rollout from starting. */
import { CANARY_ANNOTATION } from '../../crds/api.ts';
import type { CanarySettings } from '../../crds/canary-annotation.ts';
import type { Deployment, ReplicaSet, RollingBudget } from '../../crds/deployment.ts';
import { parsePrewarmSettings } from '../prewarm/settings.ts';
import { truncateText } from '../util/truncate.ts';
import { isRecreate } from './forms.ts';
import { parseRevision, REVISION_ANNOTATION } from './replica-sets.ts';
import type { DeploymentInput, Problem } from './types.ts';

const FIELD = `metadata.annotations["${CANARY_ANNOTATION}"]`;
const DEFAULT_BUDGET: RollingBudget = { maxSurge: '25%', maxUnavailable: '25%' };

/** Undefined for the Recreate strategy. */
export function rollingBudgetOf(deployment: Deployment, settings?: CanarySettings): RollingBudget | undefined {
  if (isRecreate(deployment)) return undefined;
  const { maxSurge, maxUnavailable } = deployment.spec.strategy?.rollingUpdate ?? DEFAULT_BUDGET;
  return { maxSurge: settings?.maxSurge ?? maxSurge, maxUnavailable: settings?.maxUnavailable ?? maxUnavailable };
}

/** While there is a problem, the Deployment is only scaled. */
export function findInputProblem(input: DeploymentInput, sets: readonly ReplicaSet[]): Problem | undefined {
  const message = findSettingsError(input);
  if (message !== undefined) return { reason: 'InvalidCanaryAnnotation', message };
  for (const { kind, metadata } of [input.deployment, ...sets]) {
    const text = metadata.annotations?.[REVISION_ANNOTATION];
    if (text === undefined || parseRevision(text) !== undefined) continue;
    const field = `metadata.annotations["${REVISION_ANNOTATION}"] of ${kind} ${metadata.name}`;
    return {
      reason: 'InvalidRevision',
      message: `${field} is ${JSON.stringify(truncateText(text, 64))}: must be a whole number`,
    };
  }
  return undefined;
}

export function findSettingsError({
  deployment,
  settings,
}: Pick<DeploymentInput, 'deployment' | 'settings'>): string | undefined {
  if (typeof settings !== 'object') return settings;
  if (isRecreate(deployment)) return `${FIELD} needs spec.strategy.type: RollingUpdate`;
  const { maxSurge, maxUnavailable } = rollingBudgetOf(deployment, settings) ?? {};
  if ([maxSurge, maxUnavailable].every((limit) => Number.parseInt(String(limit), 10) === 0))
    return `${FIELD} is invalid: maxSurge and maxUnavailable cannot both be 0`;
  const prewarm = settings.prewarm ? parsePrewarmSettings(deployment) : undefined;
  return typeof prewarm === 'string' ? prewarm : undefined;
}
