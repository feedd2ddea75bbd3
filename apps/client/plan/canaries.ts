/** Reads the canary settings of any kind of workload. */
import { RELEASE_LABEL } from '../../../core/well-known-keys.ts';
import { readCanarySettings } from '../../../crds/canary-annotation.ts';
import type { CanaryStep } from '../../../crds/canary-step.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';

interface CanarySummary {
  steps?: readonly CanaryStep[];
  traffic?: object;
  backgroundHook?: { fromStep?: number };
}

/** Undefined without a canary, or if a Deployment's annotation is invalid. */
export function canaryOf(workload: KubernetesObject): CanarySummary | undefined {
  if (workload.kind !== 'Deployment') return (workload as Partial<GameWorkload>).spec?.updateStrategy?.canary;
  const settings = readCanarySettings(workload);
  return typeof settings === 'string' ? undefined : settings;
}

export const hasSteps = (workload: KubernetesObject): boolean => Boolean(canaryOf(workload)?.steps?.length);

export const releaseOf = ({ metadata }: KubernetesObject): string | undefined => metadata.labels?.[RELEASE_LABEL];
