/** The state that all planning stages share: pod views, target revision, limits and budget. Built once per plan. */

import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { IntOrString } from '../../../crds/kubernetes.ts';
import { assessPrewarm, type PrewarmHold } from '../../prewarm/hold.ts';
import { isPercent } from '../../util/int-or-percent.ts';
import { POD_UID_LABEL } from '../../well-known-keys.ts';
import { isSuspended } from '../suspension.ts';
import { Budget } from './budget.ts';
import type { WorkloadLimits } from './limits.ts';
import { groupPodsByState, type PodGroups } from './pod-groups.ts';
import { buildPodViews, type PodView } from './pod-view.ts';
import type { PlanInput, Revision } from './types.ts';

export interface PlanSnapshot extends PodGroups {
  input: PlanInput<GameWorkload>;
  limits: WorkloadLimits;
  views: PodView[];
  /** Active pods that are not at the target revision. */
  old: PodView[];
  /** The revision that pods are updated to. */
  target: string;
  stable: string;
  /** No update starts. Scaling and pod replacement continue. */
  isPaused: boolean;
  prewarm: PrewarmHold;
  /** The update strategy is OnDelete: a pod is updated only when the user deletes it. */
  isOnDelete: boolean;
  /**
   * While paused, a percentage partition splits new pods between revisions. An integer one creates them all at
   * `stable`. So does a prewarm, because the target's images may not exist.
   */
  isPercentPartition: boolean;
  /** The workload is suspended or being deleted, so no pod is created, deleted or updated. */
  isFrozen: boolean;
  revisions: Map<string, Revision>;
  hookRunsByPodUid: ReadonlyMap<string | undefined, HookRun[]>;
  budget: Budget;
}

/** The settings that each kind resolves from its own spec. */
interface KindSettings {
  limits: WorkloadLimits;
  /** The unresolved value from the allowance or the spec. */
  partition: IntOrString | undefined;
}

/** Returns the allowance's revision and whether updates to it are paused. */
function resolveTarget(input: PlanInput<GameWorkload>): { target: string; isPaused: boolean } {
  const { allowance, stableRevision, updateRevision, workload } = input;
  const target = allowance?.revision ?? stableRevision;
  // Without an allowance nothing is updated or rolled back, because existing canary pods may still be wanted.
  const isCurrent = allowance !== null && (target === stableRevision || target === updateRevision);
  const pausedByUser = workload.spec.updateStrategy?.paused === true;
  const isBlocked = target === input.invalidRevision;
  return { target, isPaused: pausedByUser || allowance?.paused === true || !isCurrent || isBlocked };
}

export function buildPlanSnapshot(input: PlanInput<GameWorkload>, { limits, partition }: KindSettings): PlanSnapshot {
  const views = buildPodViews(input, limits.minReadySeconds);
  const groups = groupPodsByState(views);
  const { active } = groups;
  const { target, isPaused } = resolveTarget(input);
  const prewarm = assessPrewarm(input);
  return {
    input,
    limits,
    views,
    ...groups,
    old: active.filter(({ revision }) => revision !== target),
    target,
    stable: input.stableRevision,
    isPaused: isPaused || prewarm.isHolding,
    prewarm,
    isOnDelete: input.workload.spec.updateStrategy?.type === 'OnDelete',
    isPercentPartition: partition !== undefined && isPercent(partition) && !prewarm.isHolding,
    isFrozen: isSuspended(input.workload.metadata) || input.workload.metadata.deletionTimestamp !== undefined,
    revisions: new Map(input.revisions.map((revision) => [revision.name, revision])),
    hookRunsByPodUid: Map.groupBy(input.hookRuns, ({ metadata }) => metadata.labels?.[POD_UID_LABEL]),
    budget: new Budget(active, limits.replicas - limits.maxUnavailable),
  };
}
