/** The state that all planning stages share: pod views, target revision, limits and budget. Built once per plan. */

import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { IntOrString } from '../../../crds/kubernetes.ts';
import { isPercent } from '../../util/int-or-percent.ts';
import { notImplementedField } from '../not-implemented.ts';
import { isSuspended } from '../suspension.ts';
import { Budget } from './budget.ts';
import type { Numbers } from './limits.ts';
import { type Groups, groupsOf } from './pod-groups.ts';
import { type PodView, viewPods } from './pod-view.ts';
import type { PlanInput, Revision } from './types.ts';

export interface Situation extends Groups {
  input: PlanInput<GameWorkload>;
  numbers: Numbers;
  views: PodView[];
  /** Active pods that are not at the target revision. */
  old: PodView[];
  /** The revision that pods are updated to. */
  target: string;
  stable: string;
  /** No update starts. Scaling and pod replacement continue. */
  isPaused: boolean;
  /** The update strategy is OnDelete: a pod is updated only when the user deletes it. */
  isByHand: boolean;
  /**
   * While paused, a percentage partition splits new pods between revisions. An integer one creates them all at
   * `stable`.
   */
  createsByShare: boolean;
  /** The workload is suspended or being deleted, so no pod is created, deleted or updated. */
  isFrozen: boolean;
  revisions: Map<string, Revision>;
  budget: Budget;
}

/** The settings that each kind resolves from its own spec. */
interface KindSettings {
  numbers: Numbers;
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
  const isBlocked = notImplementedField(workload) !== null || target === input.invalidRevision;
  return { target, isPaused: pausedByUser || allowance?.paused === true || !isCurrent || isBlocked };
}

export function assess(input: PlanInput<GameWorkload>, { numbers: limits, partition }: KindSettings): Situation {
  const views = viewPods(input, limits.minReadySeconds);
  const groups = groupsOf(views);
  const { active } = groups;
  const { target, isPaused } = resolveTarget(input);
  return {
    input,
    numbers: limits,
    views,
    ...groups,
    old: active.filter(({ revision }) => revision !== target),
    target,
    stable: input.stableRevision,
    isPaused,
    isByHand: input.workload.spec.updateStrategy?.type === 'OnDelete',
    createsByShare: partition !== undefined && isPercent(partition),
    isFrozen: isSuspended(input.workload.metadata) || input.workload.metadata.deletionTimestamp !== undefined,
    revisions: new Map(input.revisions.map((revision) => [revision.name, revision])),
    budget: new Budget(active, limits.replicas - limits.maxUnavailable),
  };
}
