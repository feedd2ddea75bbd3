/** Decides whether `rollbackWindow` or `skipStepsOnRestart` lets a new rollout skip its steps. */
import type { Canary } from '../../crds/canary.ts';
import type { PodTemplateSpec } from '../../crds/kubernetes.ts';
import { RESTARTED_AT, RESTARTED_IN_PLACE_AT } from '../pods/in-place/diff.ts';
import type { SkipReason } from './types.ts';

/** What each kind knows about the target of a rollout. */
export interface SkipEvidence {
  templates: { stable: PodTemplateSpec; update: PodTemplateSpec };
  isEqual(left: PodTemplateSpec, right: PodTemplateSpec): boolean;
  /** 0 for the last revision that completed before the stable one. Undefined if the target did not complete. */
  completedRank(): number | undefined;
}

export function findSkipReason(canary: Canary, evidence: SkipEvidence): SkipReason | undefined {
  const { rollbackWindow, skipStepsOnRestart } = canary;
  if (rollbackWindow && (evidence.completedRank() ?? Number.POSITIVE_INFINITY) < rollbackWindow.revisions)
    return 'rollbackWindow';
  const { stable, update } = evidence.templates;
  const isRestart = skipStepsOnRestart && evidence.isEqual(withoutRestart(stable), withoutRestart(update));
  return isRestart ? 'skipStepsOnRestart' : undefined;
}

function withoutRestart(template: PodTemplateSpec): PodTemplateSpec {
  const { [RESTARTED_AT]: _, [RESTARTED_IN_PLACE_AT]: _inPlace, ...annotations } = template.metadata?.annotations ?? {};
  return { ...template, metadata: { ...template.metadata, annotations } };
}
