/** The state that all stages of a Deployment's plan share. Built once per plan. */

import type { ReplicaSet } from '../../crds/deployment.ts';
import { hasReleaseLabel } from '../release-label.ts';
import { isHaltedByFailure } from '../rollout/background-hook.ts';
import { needsAdmission } from '../rollout/release-gate.ts';
import { findCondition } from '../util/conditions.ts';
import { isControlledBy } from '../util/ownership.ts';
import type { BaseSnapshot, Revisions } from './base-snapshot.ts';
import { resolveBudget } from './budget.ts';
import { conditionsOf } from './conditions.ts';
import { findNewReplicaSet } from './find-new-replica-set.ts';
import { hasCanaryAnnotation, isPausedByUser } from './forms.ts';
import { findBypass, POLICY_BYPASSED, POLICY_MISSING } from './held.ts';
import { buildReplicaSet } from './new-replica-set.ts';
import { findPausedForm } from './old-formats.ts';
import { resolvePartition } from './partition.ts';
import { buildImageLoader, findPrewarmHold } from './prewarm.ts';
import { availableOf, isActive, sizeOf } from './replica-sets.ts';
import { areGoalsReached, splitReplicas } from './rolling.ts';
import { isCompleted, isAborted as isRecordAborted, type RolloutRecord, readRecord } from './rollout-record.ts';
import { buildRolloutSpec, type DeploymentRolloutSpec, specKeyOf } from './rollout-spec.ts';
import { findInputProblem, rollingBudgetOf } from './settings.ts';
import { findStableAtRest, openRollout, type ReplicaSets } from './stable.ts';
import { isTrafficReached, planTrafficSizes } from './traffic/sizes.ts';
import { observeTraffic, type Traffic } from './traffic/state.ts';
import type { DeploymentInput } from './types.ts';

export interface Snapshot extends BaseSnapshot {
  /** If set, it decides `goals` and `isReached`, and `partition` has no effect. */
  traffic?: Traffic;
}

export const exists = ({ metadata }: ReplicaSet): boolean => metadata.uid !== undefined;

export function buildSnapshot(input: DeploymentInput): Snapshot {
  const base = buildBaseSnapshot(input);
  const traffic = observeTraffic(base);
  const record = base.record && { ...base.record, traffic: traffic?.next };
  if (traffic === undefined) return base.record?.traffic === undefined ? base : { ...base, record };
  return {
    ...base,
    record,
    traffic,
    goals: planTrafficSizes(traffic, base),
    isReached: isTrafficReached(traffic, base),
  };
}

function buildBaseSnapshot(input: DeploymentInput): BaseSnapshot {
  const revisions = readRevisions(input);
  const { deployment, usesLabels, settings, problem, sets, newSet, oldSets } = revisions;
  const rollout = readRollout(revisions);
  const { record, rolloutSpec, stableName } = rollout;
  const budget = resolveBudget(deployment.spec.replicas, rollingBudgetOf(deployment, settings));
  const keptName = usesLabels ? stableName : record?.from;
  const stable = oldSets.find(({ metadata }) => metadata.name === keptName);
  const { allowance, view } = record?.last ?? {};
  const isAborted = isRecordAborted(record) || view?.release?.isReturning === true;
  const target = (isAborted || record === undefined) && stable !== undefined ? stable : newSet;
  const isUnadmitted = !isAborted && awaitsAdmission(record, rolloutSpec);
  const hasSteps = rolloutSpec.steps.length > 0 || isUnadmitted;
  const split = resolvePartition({ budget, last: record?.last, hasSteps });
  const goals = splitReplicas(sets, { target, stable }, { replicas: budget.replicas, ...split });
  const mayPrewarm = settings?.prewarm && stable !== undefined && !isAborted && record?.to === newSet.metadata.name;
  const imageLoader = mayPrewarm ? buildImageLoader(deployment, newSet, stable) : undefined;
  const loading = input.imageLoaders.find(({ metadata }) => metadata.name === newSet.metadata.name);
  const prewarmHold = imageLoader && findPrewarmHold(deployment, loading);
  // The pause of a step needs no hold, because its partition stays in effect.
  const isPausedByCommand =
    isHaltedByFailure(view) ||
    view?.pause?.reason === 'PausedByLostRun' ||
    (allowance?.paused === true && view?.pause?.reason === 'PausedByUser');
  const isBlocked =
    [problem, prewarmHold, isUnadmitted].some(Boolean) ||
    (isPausedByUser(deployment) && !isAborted) ||
    isPausedByCommand ||
    (isAborted && stable === undefined);
  const isReached = !isBlocked && exists(target) && areGoalsReached(sets, goals, target);
  const isCanary = stable !== undefined && target === newSet && hasChecksLeft(record, rolloutSpec);
  const awaitsReplicas = budget.replicas === 0 && isCanary;
  const { partition } = split;
  return {
    ...revisions,
    ...rollout,
    budget,
    stable,
    target,
    partition,
    goals,
    isBlocked,
    isUnadmitted,
    isReached,
    awaitsReplicas,
    imageLoader,
    prewarmHold,
  };
}

/** The hold begins with the record, before the workflow has reported. */
function awaitsAdmission(record: RolloutRecord | undefined, { safeguards }: DeploymentRolloutSpec): boolean {
  if (record?.last !== undefined) return record.last.view.release?.gate === 'Waiting';
  const isMember = record !== undefined && safeguards?.release !== undefined;
  return isMember && needsAdmission({ ...record, fromRevision: record.from, toRevision: record.to });
}

function hasChecksLeft(record: RolloutRecord | undefined, { steps, safeguards }: DeploymentRolloutSpec): boolean {
  const view = record?.last?.view;
  if (view === undefined) return record !== undefined && (steps.length > 0 || safeguards !== undefined);
  const isMeasured = view.backgroundHook !== undefined && view.backgroundHook.status !== 'ended';
  return !isCompleted(record) && (view.stepIndex < view.stepCount || isMeasured || view.abortsAtDeadline === true);
}

/**
 * A hand-over takes a minute, for which a new template must not wait. This stands for the completed rollout, with the
 * revision that is stable for the next one in `from`. For a revert that is the previous one, while it has its pods.
 */
function describeHandOver({ deployment, settings, newSet }: Revisions, { from, to }: RolloutRecord): RolloutRecord {
  const { minAvailable } = resolveBudget(sizeOf(newSet), rollingBudgetOf(deployment, settings));
  const canSwitchBack = newSet.metadata.name === from && availableOf(newSet) >= Math.max(1, minAvailable);
  // `rolledBack` keeps equal revisions from counting as a first one.
  return { from: canSwitchBack ? from : to, to, rolledBack: true, spec: '' };
}

function readRollout(revisions: Revisions): Pick<Snapshot, 'record' | 'isRecordNew' | 'rolloutSpec' | 'stableName'> {
  const { input, deployment, problem, newSet } = revisions;
  const stored = readRecord(deployment);
  const handedOver = stored?.traffic && isCompleted(stored) ? describeHandOver(revisions, stored) : undefined;
  const isClosing = isCompleted(stored) && !handedOver;
  const mayOpen = problem === undefined && !(isPausedByUser(deployment) || input.isBootstrap || isClosing);
  const opened = mayOpen ? openRollout(revisions, handedOver ?? stored) : undefined;
  const record = opened ?? (input.isBootstrap && stored?.to !== newSet.metadata.name ? undefined : stored);
  const rolloutSpec = buildRolloutSpec(revisions, record);
  const stableName = isCompleted(record) ? record?.to : record?.from;
  return {
    record: opened ? { ...opened, spec: specKeyOf(rolloutSpec) } : record,
    isRecordNew: opened !== undefined,
    rolloutSpec,
    stableName: stableName ?? findStableAtRest(revisions, deployment.spec.replicas)?.metadata.name,
  };
}

function readRevisions(input: DeploymentInput): Revisions {
  const { deployment } = input;
  const usesLabels = input.mode === 'opt-in' && hasCanaryAnnotation(deployment);
  const sets = input.replicaSets.filter((set) => isControlledBy(set, deployment.metadata));
  const newSet = findNewReplicaSet(deployment, sets) ?? buildReplicaSet(deployment, sets);
  const oldSets = sets.filter((set) => set !== newSet);
  const settings = typeof input.settings === 'object' ? input.settings : undefined;
  const isMember = hasReleaseLabel(deployment);
  const hasSteps = Boolean(settings?.steps?.length);
  const all = { input, deployment, settings, sets, newSet, oldSets, usesLabels, isMember, hasSteps };
  return { ...all, ...findProblem(input, all) };
}

function findProblem(
  input: DeploymentInput,
  { sets, newSet, oldSets, usesLabels }: ReplicaSets,
): Pick<Revisions, 'problem' | 'isOverruled' | 'isBypassOver'> {
  const { deployment, isUnguarded } = input;
  const problem = findPausedForm(input) ?? findInputProblem(input, sets);
  const usual = { problem, isOverruled: false, isBypassOver: false };
  if (!usesLabels) return usual;
  if (isUnguarded) return { ...usual, problem: POLICY_MISSING, isOverruled: true };
  const bypass = findBypass(sets, newSet);
  if (bypass === undefined) return usual;
  const isReported = findCondition(conditionsOf(deployment), 'Stalled')?.reason === POLICY_BYPASSED;
  const isBypassOver = isReported && !oldSets.some(isActive);
  if (isBypassOver && readRecord(deployment) === undefined) return usual;
  return { problem: bypass, isOverruled: true, isBypassOver };
}
