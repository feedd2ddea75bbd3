/** Somebody can join through a host port during the grace period or the drain. Without `spec.players`, only the hook would notice, so its polls run again. */
import { getLifecycleHook } from '../../../hooks/lifecycle.ts';
import { listDeclaredPorts } from '../../../pods/declared-ports.ts';
import { getDrainEndMs } from '../drain.ts';
import type { PodView } from '../pod-view.ts';
import type { PlanSnapshot } from '../snapshot.ts';
import { listFinalPolls } from './hook-runs.ts';
import { hasHookSucceeded } from './lifecycle-hooks.ts';
import { getPreUpdateHookType } from './pod-hooks.ts';

export function needsRecheck(snapshot: PlanSnapshot, view: PodView): boolean {
  const { workload, hookTemplates } = snapshot.input;
  if (workload.spec.players !== undefined) return false;
  if (view.mark?.isRecheck) return true;
  const wasSkipped = view.mark !== undefined && !hasHookSucceeded(snapshot, view);
  const hasWaited = snapshot.limits.gracePeriodSeconds > 0 || getDrainEndMs(snapshot, view) > 0;
  if (!hasWaited || wasSkipped) return false;
  const template = hookTemplates[getLifecycleHook(workload, getPreUpdateHookType(workload))?.templateName ?? ''];
  const isReachable = listDeclaredPorts(view.pod.spec).some(({ hasHostPort }) => hasHostPort);
  return isReachable && template !== undefined && listFinalPolls(template).length > 0;
}
