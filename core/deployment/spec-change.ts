/** Which edits of a Deployment take turns in a bulk edit, and when a turn ends (docs/adr/0065). */
import { isTerminating } from '../pods/predicates.ts';
import { isManaged, isPausedByUser } from './forms.ts';
import { planDeployment } from './planner.ts';
import { availableOf, ROLLBACK_ANNOTATION, sizeOf, sumOf } from './replica-sets.ts';
import { readRecord } from './rollout-record.ts';
import { buildSnapshot, exists } from './snapshot.ts';
import type { DeploymentInput } from './types.ts';

/**
 * True until the status covers the generation and the rollout workflow, if one is needed, has started. Neither waits for
 * pods. `observedGeneration` alone is not enough, because in opt-in mode the native controller writes it too.
 */
export function isSpecChangePending(input: DeploymentInput): boolean {
  const { deployment, mode } = input;
  if (!isManaged(deployment, mode)) return false;
  const isUnobserved = (deployment.status?.observedGeneration ?? 0) < (deployment.metadata.generation ?? 0);
  return (isUnobserved || isRolloutStarting(input)) && planDeployment(input).action !== undefined;
}

function isRolloutStarting(input: DeploymentInput): boolean {
  const record = readRecord(input.deployment) ?? buildSnapshot(input).record;
  return record !== undefined && record.last === undefined;
}

/** Deletions, pauses, rollbacks, scale-out, open rollouts and the repair of an unavailable Deployment never wait. */
export function maySpecChangeWait(input: DeploymentInput): boolean {
  const { deployment } = input;
  if (isTerminating(deployment) || readRecord(deployment) !== undefined) return false;
  const { sets, newSet, budget, isRecordNew } = buildSnapshot(input);
  if (sets.length === 0) return true;
  const isRollback =
    (isRecordNew && exists(newSet)) || deployment.metadata.annotations?.[ROLLBACK_ANNOTATION] !== undefined;
  const isShortOfPods = sumOf(sets, sizeOf) < budget.replicas || sumOf(sets, availableOf) < budget.minAvailable;
  return !(isRollback || isShortOfPods || isPausedByUser(deployment));
}
