/**
 * Checks, from the API history, that each pod passed its lifecycle hook before the controller took it out of service.
 */

import { getLifecycleHook } from '../../../core/hooks/lifecycle.ts';
import type { LifecycleHookType } from '../../../core/hooks/names.ts';
import { getMoveMark } from '../../../core/pods/marks.ts';
import { conditionOf } from '../../../core/pods/predicates.ts';
import { POD_UID_LABEL, READINESS_GATE } from '../../../core/well-known-keys.ts';
import { getHookTypeForMark, getPreUpdateHookType } from '../../../core/workload/plan/hooks/pod-hooks.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { ScenarioWorkload } from './workload.ts';

/** The hook that must precede the pod's current state. Undefined if the pod is not being deleted or updated. */
function getRequiredHook({ spec }: ScenarioWorkload, pod: Pod): LifecycleHookType | undefined {
  if (pod.metadata.deletionTimestamp !== undefined) return 'predelete';
  return conditionOf(pod, READINESS_GATE)?.status === 'False' ? getPreUpdateHookType({ spec }) : undefined;
}

/** Whether the required hook succeeded, or failed and was skipped by a user. */
function hasPassed({ workflows, hooks }: ScenarioWorkload, pod: Pod, hookType: LifecycleHookType): boolean {
  const mark = getMoveMark(pod);
  const run = hooks.runs.find(({ metadata }) => metadata.name === mark?.hookRun);
  if (
    mark === undefined ||
    getHookTypeForMark(mark) !== hookType ||
    run?.metadata.labels?.[POD_UID_LABEL] !== pod.metadata.uid
  )
    return false;
  const { skippedAtMs = 0 } = workflows.state.hookCommands;
  return run?.status?.phase === 'Successful' || Date.parse(run?.status?.finishedAt ?? '') <= skippedAtMs;
}

/** Returns a message for each Running pod that was deleted or updated without passing its configured hook. */
export function findBypassedHooks(workload: ScenarioWorkload): string[] {
  const known = new Map<string, Pod>();
  return workload.api.history.flatMap(({ name, pod, version }) => {
    const before = known.get(name);
    if (pod === undefined) known.delete(name);
    else known.set(name, pod);
    if (pod === undefined || before?.status?.phase !== 'Running' || getRequiredHook(workload, before) !== undefined)
      return [];
    const hookType = getRequiredHook(workload, pod);
    if (
      hookType === undefined ||
      getLifecycleHook(workload, hookType) === undefined ||
      workload.isExternalChange(version)
    )
      return [];
    return hasPassed(workload, before, hookType) ? [] : [`${name} bypassed its lifecycle hook`];
  });
}
