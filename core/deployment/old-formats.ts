/** Reads what earlier releases have stored on Deployments and their ReplicaSets. */
import type { Deployment } from '../../crds/deployment.ts';
import { findCondition } from '../util/conditions.ts';
import { conditionsOf } from './conditions.ts';
import { hasCanaryAnnotation, isRecreate } from './forms.ts';
import { readRecord, type TrafficRecord } from './rollout-record.ts';
import type { DeploymentInput, Problem } from './types.ts';

const PAUSED_FORM = 'PausedForm';

/** Up to 0.8.0, opt-in mode installed this policy. It refuses the edit below while a rollout is open, and no upgrade deletes it. */
const LEFTOVER_POLICY = 'holdfast-deployment-unpause';

export const PAUSED_FORM_ADVICE: string =
  'Holdfast neither scales nor rolls out a Deployment that opts in with spec.paused and Recreate. ' +
  'In its manifest, remove spec.paused and set spec.strategy.type to RollingUpdate, and keep the canary annotation. ' +
  'That restarts no pod: a canary continues at its step. An abort is kept, and takes effect with that edit';

/**
 * Up to 0.8.0, the canary annotation, `paused: true` and `Recreate` together asked for a canary with rolling updates.
 * Holdfast keeps the rollout record of such a Deployment, and writes only its status and the labels that hold its
 * ReplicaSets. The labels come first, so the native controller is held back before anybody reads the advice.
 *
 * Only a change of the strategy ends the form. After `kubectl rollout resume` alone, Recreate would give a canary all pods.
 */
export function isPausedForm(deployment: Deployment): boolean {
  const wasReported = findCondition(conditionsOf(deployment), 'Stalled')?.reason === PAUSED_FORM;
  return hasCanaryAnnotation(deployment) && isRecreate(deployment) && (deployment.spec.paused === true || wasReported);
}

export function findPausedForm({ deployment, mode, obstacle }: DeploymentInput): Problem | undefined {
  if (!isPausedForm(deployment)) return undefined;
  if (obstacle !== undefined) {
    const message = `Keep spec.paused and Recreate until Holdfast can label the ReplicaSets: ${obstacle.message}`;
    return { reason: PAUSED_FORM, message };
  }
  const mayBeRefused = mode === 'opt-in' && readRecord(deployment) !== undefined;
  const remedy = `If the policy ${LEFTOVER_POLICY} refuses the edit, delete it: \`kubectl delete validatingadmissionpolicy,validatingadmissionpolicybinding ${LEFTOVER_POLICY}\``;
  return { reason: PAUSED_FORM, message: mayBeRefused ? `${PAUSED_FORM_ADVICE}. ${remedy}` : PAUSED_FORM_ADVICE };
}

/** 0.4.0 did not list the user's rules at weight 100. Every rule then counts as Holdfast's, so that it can return to weight 0. */
export const readFixedRules = ({ fixed, weight }: TrafficRecord): string[] | undefined =>
  fixed ?? (weight === 100 ? [] : undefined);
