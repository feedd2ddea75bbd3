/** What a Deployment's rollout workflow is told about the Deployment. */
import type { CanarySettings } from '../../crds/canary-annotation.ts';
import type { Deployment } from '../../crds/deployment.ts';
import { readChangeCause } from '../rollout/change.ts';
import { toSafeguards } from '../rollout/safeguards.ts';
import { hashSteps, toStep } from '../rollout/steps-hash.ts';
import type { Safeguards, SkipReason, Step } from '../rollout/types.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { shortHash } from '../util/hash.ts';
import { RESUME_ANNOTATION } from '../well-known-keys.ts';
import { isPausedByUser } from './forms.ts';
import type { RolloutRecord } from './rollout-record.ts';

/** The fields of a Deployment that its rollout workflow depends on. */
export interface DeploymentRolloutSpec {
  steps: Step[];
  stepsHash: string;
  pausedByUser: boolean;
  resumeToken?: string;
  safeguards?: Safeguards;
  changeCause?: string;
}

export type RolloutSignal =
  | { type: 'start-rollout'; record: RolloutRecord; spec: DeploymentRolloutSpec; skipReason?: SkipReason }
  | { type: 'send-revise'; record: RolloutRecord; spec: DeploymentRolloutSpec }
  | { type: 'send-reached'; record: RolloutRecord }
  | { type: 'send-interrupted'; record: RolloutRecord }
  | { type: 'send-deadline-exceeded'; record: RolloutRecord };

export const specKeyOf = (spec: DeploymentRolloutSpec): string => shortHash(canonicalJson(spec));

export function buildRolloutSpec(
  { deployment, settings }: { deployment: Deployment; settings: CanarySettings | undefined },
  record: RolloutRecord | undefined,
): DeploymentRolloutSpec {
  const steps = record?.from === record?.to ? [] : (settings?.steps ?? []);
  const changeCause = readChangeCause(deployment);
  return {
    steps: steps.map((step) => toStep(step, settings)),
    stepsHash: hashSteps(steps, settings),
    pausedByUser: isPausedByUser(deployment),
    resumeToken: deployment.metadata.annotations?.[RESUME_ANNOTATION],
    ...toSafeguards(settings, deployment.metadata),
    ...(changeCause && { changeCause }),
  };
}
