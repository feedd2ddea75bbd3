/** Decides which parts of a Deployment's status Holdfast writes, and plans that write. */
import type { DeploymentStatus } from '../../crds/deployment.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { findCondition } from '../util/conditions.ts';
import { findStoredPodTrouble, withAttention } from './attention.ts';
import { conditionsOf } from './conditions.ts';
import { computeNativeStatus, countReplicas, isComplete, isUnderWay, timesOutAtMs } from './native-status.ts';
import { revisionOf } from './replica-sets.ts';
import { withRolloutStatus } from './rollout-status.ts';
import { exists, type Snapshot } from './snapshot.ts';
import type { DeploymentAction } from './types.ts';

interface StatusPlan {
  status: DeploymentStatus;
  /** Undefined if the stored status is up to date. */
  writeStatus: DeploymentAction | undefined;
  recheckAtMs: number | undefined;
}

export function planStatus(snapshot: Snapshot): StatusPlan {
  const isOwner = ownsStatus(snapshot);
  const base = isOwner ? computeNativeStatus(snapshot) : amendNativeStatus(snapshot);
  const rollout = withRolloutStatus(snapshot, base.conditions ?? []);
  const { deployment, sets, input } = snapshot;
  const next = { ...deployment, status: { ...base, conditions: rollout.conditions } };
  const verdict = withAttention(next, sets, findStoredPodTrouble(next, sets), input.nowMs);
  const { conditions } = verdict;
  const events = [...rollout.events, ...verdict.events];
  const status = { ...base, conditions: conditions.length > 0 ? conditions : undefined };
  const revision = isOwner ? findRevisionChange(snapshot) : undefined;
  const isChanged = revision !== undefined || canonicalJson(status) !== canonicalJson(deployment.status ?? {});
  return {
    status,
    writeStatus: isChanged ? { type: 'write-status', status, revision, events } : undefined,
    recheckAtMs: isOwner ? timesOutAtMs(snapshot, conditions) : undefined,
  };
}

/** True if the write changes only counts and the report of progress, and not whether the Deployment is complete. */
export function onlyUpdatesCounts({ deployment, budget }: Snapshot, write: DeploymentAction | undefined): boolean {
  if (write?.type !== 'write-status' || write.revision !== undefined || write.events.length > 0) return false;
  const summarize = (status: DeploymentStatus): string =>
    canonicalJson([
      status.observedGeneration ?? 0,
      isComplete(budget.replicas, status),
      (status.conditions ?? []).map((condition) => (isUnderWay(condition) ? condition.type : condition)),
    ]);
  return summarize(write.status) === summarize(deployment.status ?? {});
}

/**
 * In the annotation form, the policy refuses the native controller's writes while there is a rollout or a `Stalled`
 * condition. Otherwise it would mark a new generation as observed, and Helm would fail on the previous one's `Stalled`.
 */
function ownsStatus({ deployment, input, usesLabels, record, problem, isOverruled }: Snapshot): boolean {
  if (!usesLabels) return input.mode === 'replace';
  return !isOverruled && (record ?? problem ?? findCondition(conditionsOf(deployment), 'Stalled')) !== undefined;
}

/** Adds only what the native controller agrees with, or the two would rewrite the status without end. */
function amendNativeStatus(snapshot: Snapshot): DeploymentStatus {
  const { status = {}, metadata } = snapshot.deployment;
  if (!snapshot.isOverruled) return status;
  const { terminatingReplicas } = status;
  return { ...status, ...countReplicas(snapshot), terminatingReplicas, observedGeneration: metadata.generation };
}

/** The native controller scales only once this annotation is right, so an invalid canary annotation does not hold it back. */
function findRevisionChange({ deployment, usesLabels, newSet, problem }: Snapshot): string | undefined {
  const isOutdated = exists(newSet) && revisionOf(newSet) !== revisionOf(deployment);
  const mayWrite = problem === undefined || (usesLabels && problem.reason !== 'InvalidRevision');
  return isOutdated && mayWrite ? String(revisionOf(newSet)) : undefined;
}
