/** Detects lifecycle hooks that a BCS operator started before the migration to Holdfast. */

import type { HookRun } from '../../../../crds/hook-run.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import type { HookRunType } from '../../../hooks/new-hook-run.ts';
import { isDeletingWithoutMark } from '../../../pods/marks.ts';
import { instanceIdOf, revisionOf } from '../../../pods/predicates.ts';
import {
  HOOK_RUN_TYPE_LABEL,
  INSTANCE_LABEL,
  POD_UID_LABEL,
  WORKLOAD_REVISION_LABEL,
} from '../../../well-known-keys.ts';

/**
 * The BCS operators never remove their deletion annotation, so a matching HookRun must exist too. That run's result
 * cannot be reused, because it is not bound to a pod UID.
 */
export function isSelectedForDeletionByBcs(pod: Pod, hookRuns: HookRun[]): boolean {
  return isDeletingWithoutMark(pod) && findInheritedRuns(pod, hookRuns, ['pre-delete-step']).length > 0;
}

const PRE_HOOK_TYPES: readonly HookRunType[] = ['pre-delete-step', 'pre-inplace-step'];

/** Returns the HookRuns that a BCS operator created for this pod. */
export const findInheritedRuns = (
  pod: Pod,
  hookRuns: HookRun[],
  types: readonly HookRunType[] = PRE_HOOK_TYPES,
): HookRun[] =>
  hookRuns.filter(
    ({ metadata: { labels = {} } }) =>
      types.some((type) => type === labels[HOOK_RUN_TYPE_LABEL]) &&
      labels[POD_UID_LABEL] === undefined &&
      labels[WORKLOAD_REVISION_LABEL] === revisionOf(pod) &&
      labels[INSTANCE_LABEL] === instanceIdOf(pod),
  );
