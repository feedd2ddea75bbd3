/**
 * Checks, from the API history, that each pod passed its lifecycle hook before the controller took it out of service.
 */

import type { GateType } from '../../../core/hooks/names.ts';
import { conditionOf } from '../../../core/pods/predicates.ts';
import { POD_UID_LABEL, READINESS_GATE } from '../../../core/well-known-keys.ts';
import { gateBeforeUpdate, gateOfMark, hookOf } from '../../../core/workload/plan/hooks/pod-hooks.ts';
import { markOf } from '../../../core/workload/plan/pod-view.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Actor } from './workload.ts';

/** The hook that must precede the pod's current state. Undefined if the pod is not being deleted or updated. */
function getRequiredHook({ spec }: Actor, pod: Pod): GateType | undefined {
  if (pod.metadata.deletionTimestamp !== undefined) return 'predelete';
  return conditionOf(pod, READINESS_GATE)?.status === 'False' ? gateBeforeUpdate({ spec }) : undefined;
}

/** Whether the required hook succeeded, or failed and was skipped by a user. */
function hasPassed({ desk: workflows, hooks }: Actor, pod: Pod, hookType: GateType): boolean {
  const mark = markOf(pod);
  const run = hooks.runs.find(({ metadata }) => metadata.name === mark?.hookRun);
  if (mark === undefined || gateOfMark(mark) !== hookType || run?.metadata.labels?.[POD_UID_LABEL] !== pod.metadata.uid)
    return false;
  const { skippedAtMs = 0 } = workflows.state.gates;
  return run?.status?.phase === 'Successful' || Date.parse(run?.status?.finishedAt ?? '') <= skippedAtMs;
}

/** Returns a message for each Running pod that was deleted or updated without passing its configured hook. */
export function passedOver(workload: Actor): string[] {
  const known = new Map<string, Pod>();
  return workload.api.history.flatMap(({ name, pod, version }) => {
    const before = known.get(name);
    if (pod === undefined) known.delete(name);
    else known.set(name, pod);
    if (pod === undefined || before?.status?.phase !== 'Running' || getRequiredHook(workload, before) !== undefined)
      return [];
    const hookType = getRequiredHook(workload, pod);
    if (hookType === undefined || hookOf(workload, hookType) === undefined || workload.isStrike(version)) return [];
    return hasPassed(workload, before, hookType) ? [] : [`${name} bypassed its lifecycle hook`];
  });
}
