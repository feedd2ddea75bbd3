/**
 * The Deployment planner: a pure function from a Deployment and its ReplicaSets to the next action. All state is in those
 * objects, so any process can continue after any action.
 */

import { CANARY_ANNOTATION } from '../../crds/api.ts';
import type { DeploymentCondition, DeploymentStatus } from '../../crds/deployment.ts';
import { revisionLabelValue } from '../hooks/names.ts';
import { isTerminal } from '../hooks/phases.ts';
import { NEEDS_ATTENTION } from '../outcome/attention.ts';
import { isTerminating } from '../pods/predicates.ts';
import { findCondition } from '../util/conditions.ts';
import { matchesLabelSelector } from '../util/label-selector.ts';
import { hasController, isControlledBy } from '../util/ownership.ts';
import { WORKLOAD_REVISION_LABEL } from '../well-known-keys.ts';
import { conditionsOf } from './conditions.ts';
import { describeStart } from './events.ts';
import { isManaged, isPausedByUser } from './forms.ts';
import { isHeldAsStable, NOT_HELD } from './held.ts';
import { findExpiredReplicaSets, planAnnotatedRollback } from './history.ts';
import { differs, planLabels } from './labels.ts';
import { isComplete } from './native-status.ts';
import { findAnnotationChanges } from './new-replica-set.ts';
import { isPausedForm } from './old-formats.ts';
import { isActive, OUTCOME_LABEL, PREVIOUS_LABEL, sizeOf } from './replica-sets.ts';
import { isCompleted, readRecord, withRecord } from './rollout-record.ts';
import { type RolloutSignal, specKeyOf } from './rollout-spec.ts';
import { OWN_CONDITIONS } from './rollout-status.ts';
import { planSizes, resize } from './sizes.ts';
import { findDeploymentSkipReason } from './skip-steps.ts';
import { buildSnapshot, exists, type Snapshot } from './snapshot.ts';
import { onlyUpdatesCounts, planStatus } from './status.ts';
import { isBackAtRest } from './traffic/sizes.ts';
import { planTrafficWrite } from './traffic/writes.ts';
import type { DeploymentAction, DeploymentInput, DeploymentPlan, KeyChanges, TrafficAction } from './types.ts';

const LABELS: KeyChanges = { ...NOT_HELD, [OUTCOME_LABEL]: null, [PREVIOUS_LABEL]: null };
/** Otherwise `kubectl rollout undo` would opt the Deployment in again. */
const ANNOTATIONS: KeyChanges = { [CANARY_ANNOTATION]: null };

export function planDeployment(input: DeploymentInput): DeploymentPlan {
  const { deployment, mode, obstacle } = input;
  const planTraffic = (snapshot?: Snapshot) =>
    obstacle || isTerminating(deployment) ? undefined : planTrafficWrite(input, snapshot);
  if (!isManaged(deployment, mode)) return { action: planTraffic() ?? planOptOut(input), isInTransition: false };
  const snapshot = buildSnapshot(input);
  const { status, writeStatus, recheckAtMs } = planStatus(snapshot);
  // The garbage collector deletes the ReplicaSets of a terminating Deployment.
  if (isTerminating(deployment)) return { action: writeStatus, isInTransition: false };
  if (snapshot.isOverruled)
    return { action: planTraffic() ?? writeStatus ?? planEndOfBypass(snapshot), isInTransition: false };
  if (isPausedForm(deployment)) {
    const labels = obstacle ? undefined : planLabels(snapshot);
    return { action: labels ?? planTraffic(snapshot) ?? writeStatus, isInTransition: false };
  }
  const write = obstacle
    ? undefined
    : (growStableFirst(snapshot, planTraffic(snapshot)) ?? planWrite(snapshot, status));
  const signal = write === undefined ? planSignal(snapshot) : undefined;
  const isInTransition = expectsChange(snapshot, status);
  const isLastAction = write === undefined && signal === undefined;
  return {
    action: write ?? writeStatus ?? signal,
    isInTransition,
    isDeferrable: isInTransition && isLastAction && onlyUpdatesCounts(snapshot, writeStatus),
    recheckAtMs: [recheckAtMs, snapshot.traffic?.recheckAtMs]
      .filter((atMs) => atMs !== undefined)
      .sort((a, b) => a - b)[0],
  };
}

/** A write to a Service, budget or route may be refused for a long time, and the stable revision must scale all the same. */
function growStableFirst(snapshot: Snapshot, write: TrafficAction | undefined): DeploymentAction | undefined {
  const { traffic, isRecordNew } = snapshot;
  if (write === undefined || traffic === undefined || isRecordNew) return write;
  const { stable, budget } = traffic;
  const isShort = isActive(stable) && sizeOf(stable) < budget.replicas;
  return isShort ? { type: 'update', updates: [resize(snapshot, stable, budget.replicas)] } : write;
}

function expectsChange(snapshot: Snapshot, { terminatingReplicas }: DeploymentStatus): boolean {
  const { input, record, isBlocked, isReached, awaitsReplicas } = snapshot;
  // Each pod that ends changes the status, and would otherwise start a workflow.
  if (input.mode === 'replace' && (terminatingReplicas ?? 0) > 0) return true;
  const { pause, phase, release } = record?.last?.view ?? {};
  const isAtRest = record === undefined || pause !== undefined || phase === 'Aborted' || release?.gate === 'Updated';
  return !(isBlocked || isLeftToNative(snapshot) || (isReached && (awaitsReplicas || isAtRest)));
}

/** In the annotation form, the native controller runs a Deployment whose template is the first or the stable revision. */
const isLeftToNative = ({ usesLabels, record, stable }: Snapshot): boolean =>
  usesLabels && record === undefined && stable === undefined;

/** The rollout has nothing left to hold back. */
function planEndOfBypass({ deployment, input, isBypassOver }: Snapshot): DeploymentAction | undefined {
  const conditions = withRecord(conditionsOf(deployment), undefined, input.nowMs);
  return isBypassOver ? { type: 'end-rollout', status: { ...deployment.status, conditions } } : undefined;
}

/** In opt-in mode, the native controller adopts and cleans up ReplicaSets. */
function planWrite(snapshot: Snapshot, status: DeploymentStatus): DeploymentAction | undefined {
  const { input, deployment, sets } = snapshot;
  const isReplacing = input.mode === 'replace';
  const claim = planClaim(input);
  if (claim !== undefined) return isReplacing ? claim : undefined;
  const mayRollBack = isReplacing && deployment.spec.paused !== true;
  const isSizing = !isLeftToNative(snapshot);
  return (
    (mayRollBack ? planAnnotatedRollback(deployment, sets) : undefined) ??
    planLabels(snapshot) ??
    planRecord(snapshot) ??
    (isSizing ? planNewSetUpdate(snapshot) : undefined) ??
    (isSizing ? planSizes(snapshot) : undefined) ??
    planDependents(snapshot) ??
    planOldSetUpdates(snapshot) ??
    (isReplacing ? planCleanup(snapshot, status) : undefined)
  );
}

function planClaim({ deployment, replicaSets }: DeploymentInput): DeploymentAction | undefined {
  for (const set of replicaSets) {
    const isSelected = matchesLabelSelector(deployment.spec.selector, set.metadata.labels);
    if (hasController(set) && !isSelected) return { type: 'orphan', set };
    if (!hasController(set) && isSelected && !isTerminating(set)) return { type: 'adopt', set };
  }
  return undefined;
}

/**
 * Stores a new record, or removes a completed one. The rest of the status waits for the new ReplicaSet, or
 * `kubectl rollout status` would judge the previous rollout.
 */
function planRecord(snapshot: Snapshot): DeploymentAction | undefined {
  const { deployment, usesLabels, record, isRecordNew, input, traffic } = snapshot;
  const isOver = isCompleted(record) && (traffic === undefined || isBackAtRest(traffic));
  if (!isRecordNew && !isOver) return undefined;
  // The verdict was about the previous template. As for Progressing, the native controller may have reported the
  // refused ReplicaSet, or taken the revision, without starting the deadline.
  const isOutdated = ({ type }: DeploymentCondition): boolean =>
    isRecordNew && (type === NEEDS_ATTENTION || (type === 'Progressing' && usesLabels));
  const kept = conditionsOf(deployment).filter((condition) => !isOutdated(condition));
  const conditions = withRecord(kept, isRecordNew ? record : undefined, input.nowMs);
  const events = isRecordNew && record ? [describeStart(record)] : [];
  return { type: 'write-status', status: { ...deployment.status, conditions }, events };
}

function planNewSetUpdate({ deployment, newSet: set, oldSets, problem }: Snapshot): DeploymentAction | undefined {
  if (!exists(set) || problem !== undefined) return undefined;
  const annotations = findAnnotationChanges(deployment, set, oldSets);
  const { minReadySeconds = 0 } = deployment.spec;
  if (Object.keys(annotations).length === 0 && (set.spec.minReadySeconds ?? 0) === minReadySeconds) return undefined;
  return { type: 'update', updates: [{ set, annotations, minReadySeconds }] };
}

/** `kubectl rollout undo` gives the Deployment the annotations of an old ReplicaSet, which must not bring back old steps. */
function planOldSetUpdates({ deployment, oldSets, problem }: Snapshot): DeploymentAction | undefined {
  const text = deployment.metadata.annotations?.[CANARY_ANNOTATION];
  const outdated = oldSets.filter(({ metadata }) => metadata.annotations?.[CANARY_ANNOTATION] !== text);
  if (outdated.length === 0 || problem !== undefined) return undefined;
  return {
    type: 'update',
    updates: outdated.map((set) => ({ set, annotations: { [CANARY_ANNOTATION]: text ?? null } })),
  };
}

/** HookRuns are kept as long as their revision, and an ImageLoader until the first new pod. */
function planDependents({ input, sets, newSet, imageLoader, problem }: Snapshot): DeploymentAction | undefined {
  if (problem !== undefined) return undefined;
  const revisions = [newSet, ...sets].map(({ metadata }) => revisionLabelValue(metadata.name));
  const object = [
    ...input.imageLoaders.filter(({ metadata }) => metadata.name !== imageLoader?.metadata.name),
    ...input.hookRuns.filter(
      ({ metadata, status }) =>
        isTerminal(status?.phase) && !revisions.includes(metadata.labels?.[WORKLOAD_REVISION_LABEL] ?? ''),
    ),
  ].find((each) => !isTerminating(each));
  if (object !== undefined) return { type: 'delete-dependent', object };
  return imageLoader && input.imageLoaders.length === 0
    ? { type: 'create-image-loader', loader: imageLoader }
    : undefined;
}

/** An abort needs the stable ReplicaSet, even if it has no pods. */
function planCleanup(snapshot: Snapshot, status: DeploymentStatus): DeploymentAction | undefined {
  const { deployment, oldSets, stable, budget, problem } = snapshot;
  if (problem !== undefined || !(isPausedByUser(deployment) || isComplete(budget.replicas, status))) return undefined;
  const set = findExpiredReplicaSets(oldSets, deployment.spec.revisionHistoryLimit).find((each) => each !== stable);
  return set && { type: 'delete', set };
}

/** Hands a Deployment that has lost its canary annotation back to the native controller. */
function planOptOut({ deployment, replicaSets, obstacle }: DeploymentInput): DeploymentAction | undefined {
  const updates = replicaSets
    .filter((set) => isControlledBy(set, deployment.metadata))
    .filter(({ metadata }) => differs(metadata.labels, LABELS) || differs(metadata.annotations, ANNOTATIONS))
    .sort((left, right) => Number(isHeldAsStable(right)) - Number(isHeldAsStable(left)))
    .map((set) => ({ set, labels: LABELS, annotations: ANNOTATIONS }));
  if (updates.length > 0 && obstacle === undefined) return { type: 'update', updates };
  const conditions = conditionsOf(deployment).filter(({ type }) => !OWN_CONDITIONS.includes(type));
  if (conditions.length === conditionsOf(deployment).length) return undefined;
  const status = { ...deployment.status, conditions };
  return readRecord(deployment) ? { type: 'end-rollout', status } : { type: 'write-status', status, events: [] };
}

/** Plans the next message to a Deployment's rollout workflow. It is sent only once the status is up to date. */
function planSignal(snapshot: Snapshot): RolloutSignal | undefined {
  const { input, record, isRecordNew, rolloutSpec: spec, problem, isReached, newSet } = snapshot;
  if (record === undefined || isRecordNew || input.isBootstrap || problem !== undefined) return undefined;
  if (isCompleted(record)) return undefined;
  if (record.last === undefined)
    return { type: 'start-rollout', record, spec, skipReason: findDeploymentSkipReason(snapshot) };
  if (record.spec !== specKeyOf(spec)) return { type: 'send-revise', record, spec };
  if (record.traffic?.isInterrupted) return { type: 'send-interrupted', record };
  if (mustAbortAtDeadline(snapshot)) return { type: 'send-deadline-exceeded', record };
  const isDue = record.reached !== record.last.sequence && !record.last.allowance.paused;
  return isReached && !snapshot.awaitsReplicas && isDue && record.to === newSet.metadata.name
    ? { type: 'send-reached', record }
    : undefined;
}

function mustAbortAtDeadline({ deployment, record, stable, isBlocked, isReached }: Snapshot): boolean {
  if (record?.last?.view.abortsAtDeadline !== true || stable === undefined || isBlocked || isReached) return false;
  return findCondition(conditionsOf(deployment), 'Progressing')?.reason === 'ProgressDeadlineExceeded';
}
