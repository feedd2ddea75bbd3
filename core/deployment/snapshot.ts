/** The state that all stages of a Deployment's plan share. Built once per plan. */
import type { CanarySettings } from '../../crds/canary-annotation.ts';
import type { Deployment, ReplicaSet } from '../../crds/deployment.ts';
import type { ImageLoader } from '../../crds/image-loader.ts';
import { hasReleaseLabel } from '../release/label.ts';
import { isPausedByBackgroundHook } from '../rollout/background-hook.ts';
import { needsAdmission } from '../rollout/release-gate.ts';
import { findCondition } from '../util/conditions.ts';
import { isControlledBy } from '../util/ownership.ts';
import { type Budget, resolveBudget } from './budget.ts';
import { conditionsOf } from './conditions.ts';
import { type Form, formOf, isPausedByUser, isRecreate } from './forms.ts';
import { findBypass, POLICY_BYPASSED, POLICY_MISSING } from './held.ts';
import { buildReplicaSet } from './new-replica-set.ts';
import { resolvePartition } from './partition.ts';
import { UNPAUSE_POLICY_MISSING } from './paused-form.ts';
import { buildImageLoader, findPrewarmHold } from './prewarm.ts';
import { findNewReplicaSet, isActive, type Sizes } from './replica-sets.ts';
import { areGoalsReached, splitReplicas } from './rolling.ts';
import { isCompleted, isAborted as isRecordAborted, type RolloutRecord, readRecord } from './rollout-record.ts';
import { buildRolloutSpec, type DeploymentRolloutSpec, specKeyOf } from './rollout-spec.ts';
import { findInputProblem, rollingBudgetOf } from './settings.ts';
import { findStableAtRest, openRollout, type ReplicaSets } from './stable.ts';
import type { DeploymentInput, Problem } from './types.ts';

interface Revisions extends ReplicaSets {
  input: DeploymentInput;
  deployment: Deployment;
  form: Form | undefined;
  settings: CanarySettings | undefined;
  problem: Problem | undefined;
  /** Nothing keeps the native controller from rolling out, so Holdfast only reports the problem. */
  isOverruled: boolean;
  /** The native controller has given all pods to the new ReplicaSet in spite of the policy, and that has been reported. */
  isBypassOver: boolean;
}

export interface Snapshot extends Revisions {
  budget: Budget;
  record: RolloutRecord | undefined;
  /** The record is for a rollout that has to be stored before anything else happens. */
  isRecordNew: boolean;
  rolloutSpec: DeploymentRolloutSpec;
  /** The stable revision, also at rest and when it is the new one. */
  stableName: string | undefined;
  /** The old ReplicaSet that the rollout keeps or returns to. */
  stable: ReplicaSet | undefined;
  /** The ReplicaSet that pods move to: the new one, or the stable one after an abort or until the rollout can start. */
  target: ReplicaSet;
  /** The number of pods that may stay in the stable ReplicaSet. */
  partition: number;
  goals: Sizes;
  /** No pod is replaced. Scaling continues. */
  isHeld: boolean;
  /** Held until its Release admits it. */
  isUnadmitted: boolean;
  isReached: boolean;
  /** A canary without pods proves nothing, so the rollout does not advance until the Deployment is scaled up. */
  awaitsReplicas: boolean;
  imageLoader: ImageLoader | undefined;
  prewarmHold: Problem | undefined;
}

export const exists = ({ metadata }: ReplicaSet): boolean => metadata.uid !== undefined;

export function buildSnapshot(input: DeploymentInput): Snapshot {
  const revisions = readRevisions(input);
  const { deployment, form, settings, problem, sets, newSet, oldSets } = revisions;
  const rollout = readRollout(revisions);
  const { record, rolloutSpec, stableName } = rollout;
  const budget = resolveBudget(deployment.spec.replicas, rollingBudgetOf(deployment, settings));
  const keptName = form === 'annotation' ? stableName : record?.from;
  const stable = oldSets.find(({ metadata }) => metadata.name === keptName);
  const { allowance, view } = record?.last ?? {};
  const isAborted = isRecordAborted(record) || view?.release?.isReturning === true;
  const target = (isAborted || record === undefined) && stable !== undefined ? stable : newSet;
  const isUnadmitted = !isAborted && awaitsAdmission(record, rolloutSpec);
  const hasSteps = rolloutSpec.steps.length > 0 || isUnadmitted;
  const split = resolvePartition({ form, budget, last: record?.last, hasSteps });
  const goals = splitReplicas(sets, { target, stable }, { replicas: budget.replicas, ...split });
  const mayPrewarm = settings?.prewarm && stable !== undefined && !isAborted && record?.to === newSet.metadata.name;
  const imageLoader = mayPrewarm ? buildImageLoader(deployment, newSet, stable) : undefined;
  const loading = input.imageLoaders.find(({ metadata }) => metadata.name === newSet.metadata.name);
  const prewarmHold = imageLoader && findPrewarmHold(deployment, loading);
  // The pause of a step needs no hold, because its partition stays in effect.
  const isPausedByCommand =
    isPausedByBackgroundHook(view) ||
    view?.pause?.reason === 'PausedByLostRun' ||
    (allowance?.paused === true && view?.pause?.reason === 'PausedByUser');
  const isHeld =
    [problem, prewarmHold, isUnadmitted].some(Boolean) ||
    (isPausedByUser(deployment) && !isAborted) ||
    isPausedByCommand ||
    (isAborted && stable === undefined);
  const isReached = !isHeld && exists(target) && areGoalsReached(sets, goals, target);
  const isCanary = form !== 'paused' && stable !== undefined && target === newSet && hasChecksLeft(record, rolloutSpec);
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
    isHeld,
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

function readRollout(revisions: Revisions): Pick<Snapshot, 'record' | 'isRecordNew' | 'rolloutSpec' | 'stableName'> {
  const { input, deployment, problem, newSet } = revisions;
  const stored = readRecord(deployment);
  const mayOpen = problem === undefined && !(isPausedByUser(deployment) || input.isBootstrap || isCompleted(stored));
  const opened = mayOpen ? openRollout(revisions, stored) : undefined;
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

function readRevisions(given: DeploymentInput): Revisions {
  const { deployment } = given;
  const form = formOf(deployment, given.mode);
  const usesLabels = form === 'annotation';
  // Recreate never runs two revisions at once, so it has no canary. Holdfast still has to create the new ReplicaSet.
  const input = usesLabels && isRecreate(deployment) ? { ...given, settings: undefined } : given;
  const sets = input.replicaSets.filter((set) => isControlledBy(set, deployment.metadata.uid));
  const newSet = findNewReplicaSet(deployment, sets) ?? buildReplicaSet(deployment, sets);
  const oldSets = sets.filter((set) => set !== newSet);
  const settings = typeof input.settings === 'object' ? input.settings : undefined;
  const isMember = hasReleaseLabel(deployment);
  const all = { input, deployment, form, settings, sets, newSet, oldSets, usesLabels, isMember };
  return { ...all, ...findProblem(input, all) };
}

function findProblem(
  input: DeploymentInput,
  { sets, newSet, oldSets, usesLabels }: ReplicaSets,
): Pick<Revisions, 'problem' | 'isOverruled' | 'isBypassOver'> {
  const { deployment, isUnguarded } = input;
  const usual = { problem: findInputProblem(input, sets), isOverruled: false, isBypassOver: false };
  if (!usesLabels) return { ...usual, problem: usual.problem ?? (isUnguarded ? UNPAUSE_POLICY_MISSING : undefined) };
  if (isUnguarded) return { ...usual, problem: POLICY_MISSING, isOverruled: true };
  const bypass = findBypass(sets, newSet);
  if (bypass === undefined) return usual;
  const isReported = findCondition(conditionsOf(deployment), 'Stalled')?.reason === POLICY_BYPASSED;
  const isBypassOver = isReported && !oldSets.some(isActive);
  if (isBypassOver && readRecord(deployment) === undefined) return usual;
  return { problem: bypass, isOverruled: true, isBypassOver };
}
