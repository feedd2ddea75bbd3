/** Somebody can join through a host port during the grace period. Without `spec.players`, only the hook would notice, so its polls run again. */
import { getLifecycleHook } from '../../../hooks/lifecycle.ts';
import { listDeclaredPorts } from '../../../pods/declared-ports.ts';
import type { PodView } from '../pod-view.ts';
import type { PlanSnapshot } from '../snapshot.ts';
import { listFinalPolls } from './hook-runs.ts';
import { hasHookSucceeded } from './lifecycle-hooks.ts';
import { getPreUpdateHookType } from './pod-hooks.ts';

export function needsRecheck(snapshot: PlanSnapshot, view: PodView): boolean {
  const { workload, hookTemplates } = snapshot.input;
  if (view.mark?.isRecheck) return true;
  const wasSkipped = view.mark !== undefined && !hasHookSucceeded(snapshot, view);
  if (snapshot.limits.gracePeriodSeconds === 0 || wasSkipped) return false;
  const template = hookTemplates[getLifecycleHook(workload, getPreUpdateHookType(workload))?.templateName ?? ''];
  const isReachable = listDeclaredPorts(view.pod.spec).some(({ hasHostPort }) => hasHostPort);
  return isReachable && template !== undefined && listFinalPolls(template).length > 0;
}
