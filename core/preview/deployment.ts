/** Previews an apply of a Deployment. The ReplicaSet controller chooses the pods, so there are only counts. */
import type { CanarySettings } from '../../crds/canary-annotation.ts';
import type { Deployment, ReplicaSet } from '../../crds/deployment.ts';
import type { HookStep } from '../../crds/hook-step.ts';
import { hasCanaryAnnotation, isPausedByUser } from '../deployment/forms.ts';
import { isHeldAsStable } from '../deployment/held.ts';
import { isPausedForm, PAUSED_FORM_ADVICE } from '../deployment/old-formats.ts';
import { resolvePartition } from '../deployment/partition.ts';
import { isActive, outcomeOf, sizeOf, sumOf } from '../deployment/replica-sets.ts';
import { splitReplicas } from '../deployment/rolling.ts';
import {
  isAborted,
  isCompleted,
  type RolloutRecord,
  readRecord,
  type StoredAllowance,
} from '../deployment/rollout-record.ts';
import { scaleUnadmitted } from '../deployment/sizes.ts';
import { findDeploymentSkipReason } from '../deployment/skip-steps.ts';
import { buildSnapshot, type Snapshot } from '../deployment/snapshot.ts';
import { resolveTrafficGoal } from '../deployment/traffic/observe.ts';
import { hasReleaseLabel } from '../release-label.ts';
import { ALL_OLD, effectiveTraffic } from '../rollout/allowance.ts';
import { shiftsTraffic } from '../rollout/step-parts.ts';
import { toStep } from '../rollout/steps-hash.ts';
import type { Allowance } from '../rollout/types.ts';
import { SCALE_IN_REASON } from './explain-move.ts';
import { checkHooks, filterUsedHooks, type HookTemplates } from './hooks.ts';
import { continuedStepIndex, listPhases, type RolloutOutline } from './phases.ts';
import { countActions, hasContent } from './pod-groups.ts';
import type { PodGroup, PreviewStep, RolloutPreview, WaitReason, WorkloadPreview } from './types.ts';

type Settings = CanarySettings | string | undefined;

interface DeploymentState {
  live?: Deployment;
  applied: Deployment;
  /** The canary annotations of `live` and `applied`, as `readCanarySettings` returns them. */
  settings: { live: Settings; applied: Settings };
  replicaSets: ReplicaSet[];
  hookTemplates: HookTemplates;
  nowMs: number;
}

export function previewDeployment(state: DeploymentState): WorkloadPreview {
  const { live, applied } = state;
  const isPaused = isPausedByUser(applied);
  const snapshot = snapshotAfterApply(state, isPaused);
  const outline = outlineRollout(state, snapshot, isPaused);
  const { steps, untouched } = countSteps(snapshot, outline, live?.spec.replicas ?? 0);
  const { replicas, minAvailable, maxTotal, isRolling } = snapshot.budget;
  const hooks = listDeploymentHooks(snapshot.settings);
  const isWeighted = hasWeightedCanary(snapshot, outline);
  return {
    // The native controller has its own names for ReplicaSets, and neither steps nor an abort.
    rollout: hasCanaryAnnotation(applied) || outline.rollout?.state !== 'starts' ? outline.rollout : undefined,
    pace: { maxUnavailable: isRolling ? replicas - minAvailable : replicas, maxSurge: maxTotal - replicas },
    ...(isWeighted && { pace: { maxUnavailable: 0, maxSurge: replicas }, peakPods: 2 * replicas }),
    totals: countActions(steps),
    untouched,
    steps: isWeighted ? withTraffic(steps, outline, snapshot) : steps,
    blockers: checkHooks(filterUsedHooks(hooks, steps, outline.rollout), state.hookTemplates),
    warnings: listWarnings(state, outline),
  };
}

function snapshotAfterApply(state: DeploymentState, isPaused: boolean): Snapshot {
  const { live, applied, replicaSets, nowMs } = state;
  // Only opt-in mode sets this label. Without it, the rules of replace mode are also those of the native controller.
  const isOptIn = replicaSets.some(isHeldAsStable);
  const mode = isOptIn && hasCanaryAnnotation(applied) ? 'opt-in' : 'replace';
  const spec = { ...applied.spec, ...(isPaused && { paused: false }) };
  const input = { mode, settings: state.settings.applied, imageLoaders: [], hookRuns: [], nowMs } as const;
  const build = (status: Deployment['status'], sets: ReplicaSet[]): Snapshot =>
    buildSnapshot({ ...input, deployment: { ...applied, spec, status }, replicaSets: sets });
  const record = live && readRecord(live);
  // The native controller takes over a Deployment that opts out, and knows nothing of its abort or its steps.
  const status = isOptIn && mode === 'replace' ? undefined : live?.status;
  const snapshot = build(status, replicaSets);
  const switchesBack = snapshot.isRecordNew && snapshot.record?.rolledBack === true && status !== undefined;
  return isCompleted(record) && !switchesBack ? build(undefined, finishHandOver(record, replicaSets)) : snapshot;
}

/** The old pods of a completed rollout go, unless the apply switches back to them. */
function finishHandOver(record: RolloutRecord | undefined, replicaSets: ReplicaSet[]): ReplicaSet[] {
  if (record?.traffic === undefined) return replicaSets;
  return replicaSets.map((set) => (set.metadata.name === record.to ? set : withSize(set, 0)));
}

const hasWeightedCanary = ({ settings }: Snapshot, { rollout }: RolloutOutline): boolean =>
  settings?.traffic !== undefined && (rollout?.state === 'starts' || rollout?.state === 'continues');

function withTraffic(steps: PreviewStep[], outline: RolloutOutline, { budget, newSet, sets }: Snapshot): PreviewStep[] {
  const { replicas } = budget;
  let canaryPods = sets.includes(newSet) ? sizeOf(newSet) : 0;
  return steps.map((step) => {
    if (step.index === undefined || !shiftsTraffic(outline.steps[step.index] ?? {})) return step;
    const { weight, pods: wanted } = resolveTrafficGoal(effectiveTraffic(outline.steps, step.index), replicas);
    // A canary keeps its pods when a step lowers the weight.
    canaryPods = Math.min(replicas, Math.max(canaryPods, wanted));
    return { ...step, traffic: { weight, canaryPods } };
  });
}

export function listDeploymentHooks(settings: Settings): HookStep[] {
  if (typeof settings !== 'object') return [];
  return [...settings.steps.map(({ hook }) => hook), settings.backgroundHook].filter((hook) => hook !== undefined);
}

function describeRollout(snapshot: Snapshot): RolloutPreview | undefined {
  const { record, isRecordNew, deployment, settings, sets, newSet } = snapshot;
  if (record === undefined || !sets.some((set) => set !== newSet && (isActive(set) || set === snapshot.stable)))
    return undefined;
  const revisions = { fromRevision: record.from, toRevision: record.to };
  const backgroundHook = settings?.backgroundHook?.templateName;
  if (isAborted(record)) return { state: 'staysAborted', ...revisions };
  const supersedes = isRecordNew ? readRecord(deployment)?.to : undefined;
  if (record.rolledBack) return { state: 'rollsBack', ...revisions, supersedes };
  // The native controller keeps no record of its rollouts.
  const isOpen = !isRecordNew || (settings === undefined && sets.includes(newSet) && isActive(newSet));
  if (isOpen) return { state: 'continues', ...revisions, backgroundHook };
  const skipReason = findDeploymentSkipReason(snapshot);
  return { state: 'starts', ...revisions, supersedes, ...(skipReason ? { skipReason } : { backgroundHook }) };
}

function outlineRollout(state: DeploymentState, snapshot: Snapshot, isPaused: boolean): RolloutOutline {
  const { record, rolloutSpec, deployment, prewarmHold, newSet } = snapshot;
  const rollout = describeRollout(snapshot);
  const { steps } = rolloutSpec;
  const { live } = state.settings;
  const before = typeof live === 'object' ? live.steps.map((step) => toStep(step, live)) : [];
  const view = record?.last?.view;
  const isStillReturning = view?.release?.isReturning === true && !isAborted(record);
  const isMember = hasCanaryAnnotation(deployment) && hasReleaseLabel(deployment);
  const applies: [WaitReason, boolean][] = [
    ['Paused', isPaused && rollout !== undefined && rollout.state !== 'staysAborted'],
    ['Prewarm', rollout?.state === 'starts' && prewarmHold !== undefined],
    ['Release', rollout !== undefined && isMember && (snapshot.isUnadmitted || isStillReturning)],
  ];
  return {
    rollout,
    stableRevision: rollout?.state === 'staysAborted' ? rollout.fromRevision : newSet.metadata.name,
    steps,
    stepIndex: continuedStepIndex(view?.stepIndex ?? 0, before, steps),
    waits: applies.flatMap(([reason, isTrue]) => (isTrue ? [reason] : [])),
    followsAbort: false,
  };
}

const withSize = (set: ReplicaSet, replicas: number): ReplicaSet => ({ ...set, spec: { ...set.spec, replicas } });

/** The sizes at which the planner considers the allowance reached. */
function reach(sets: ReplicaSet[], snapshot: Snapshot, allowance: Allowance): ReplicaSet[] {
  const { budget } = snapshot;
  const named = (name: string | undefined): ReplicaSet | undefined => sets.find((set) => set.metadata.name === name);
  const target = named(allowance.revision) ?? named(snapshot.newSet.metadata.name)!;
  const stable = named(snapshot.stable?.metadata.name);
  const partition = allowance.partition === 'spec' ? 0 : allowance.partition;
  const last = { allowance: { ...allowance, partition }, view: {} } as StoredAllowance;
  const split = resolvePartition({ budget, last, hasSteps: true });
  const others = { target, stable: stable === target ? undefined : stable };
  const goals = splitReplicas(sets, others, { replicas: budget.replicas, ...split });
  return sets.map((set) => withSize(set, goals.get(set) ?? 0));
}

/** Scaling goes on while a rollout waits. */
function scaleStable(sets: ReplicaSet[], snapshot: Snapshot): ReplicaSet[] {
  const { stable, target, budget, isUnadmitted } = snapshot;
  if (isUnadmitted) {
    const sizes = scaleUnadmitted(snapshot, stable ?? target);
    return sets.map((set) => withSize(set, sizes.get(set) ?? sizeOf(set)));
  }
  const missing = budget.replicas - sumOf(sets, sizeOf);
  return sets.map((set) =>
    set.metadata.name === stable?.metadata.name ? withSize(set, Math.max(0, sizeOf(set) + missing)) : set,
  );
}

function countSteps(
  snapshot: Snapshot,
  outline: RolloutOutline,
  liveReplicas: number,
): Pick<WorkloadPreview, 'steps' | 'untouched'> {
  const { newSet, oldSets, budget } = snapshot;
  let sets = [...oldSets, snapshot.sets.includes(newSet) ? newSet : withSize(newSet, 0)];
  let survivors = sets.map(sizeOf);
  let scaleIn = Math.max(0, Math.min(liveReplicas, sumOf(sets, sizeOf)) - budget.replicas);
  const reason = budget.isRolling ? 'a Deployment cannot update pods in place' : 'the strategy is Recreate';
  const isWeighted = hasWeightedCanary(snapshot, outline);
  // With weights, the pods of an abandoned canary were additional ones, so nothing replaces them.
  const isSurplus = snapshot.settings?.traffic !== undefined && !isWeighted;
  const advance = (allowance: Allowance | undefined): ReplicaSet[] => {
    if (isWeighted && (allowance?.paused !== false || allowance.partition === ALL_OLD))
      return sets.map((set) =>
        set.metadata.name === outline.rollout?.fromRevision ? withSize(set, budget.replicas) : set,
      );
    return allowance?.paused === false ? reach(sets, snapshot, allowance) : scaleStable(sets, snapshot);
  };
  const steps = listPhases(outline).map(({ allowance, step }): PreviewStep => {
    const next = advance(allowance);
    const growth = next.map((set, index) => sizeOf(set) - sizeOf(sets[index]!));
    const added = growth.reduce((sum, each) => sum + Math.max(0, each), 0);
    const removed = growth.reduce((sum, each) => sum + Math.max(0, -each), 0);
    const scaledIn = Math.min(scaleIn, removed);
    const groups: PodGroup[] = [
      { action: 'scaleIn', reason: SCALE_IN_REASON, count: scaledIn, pods: [] },
      { action: 'create', count: added - (removed - scaledIn), pods: [] },
      {
        ...(isSurplus ? { action: 'surgeDelete' } : { action: 'recreate', reason }),
        count: removed - scaledIn,
        pods: [],
      },
    ];
    scaleIn -= scaledIn;
    sets = next;
    survivors = survivors.map((count, index) => Math.min(count, sizeOf(next[index]!)));
    return { pods: groups.filter(({ count }) => count > 0), ...step };
  });
  return { steps: steps.filter(hasContent), untouched: survivors.reduce((sum, count) => sum + count, 0) };
}

function listWarnings({ live, applied, replicaSets }: DeploymentState, { rollout }: RolloutOutline): string[] {
  if (isPausedForm(applied)) return [`${PAUSED_FORM_ADVICE}.`];
  const isManaged = replicaSets.some((set) => outcomeOf(set) !== undefined);
  if (rollout === undefined || !hasCanaryAnnotation(applied) || isManaged) return [];
  return live !== undefined && hasCanaryAnnotation(live)
    ? ['Holdfast has not taken over this Deployment. Unless it runs with --deployments, the steps are ignored.']
    : ['The native controller may roll out this template before the steps apply. Add the canary annotation first.'];
}
