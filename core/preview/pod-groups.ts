/** Sums up the changes to single pods. */
import { POD_ACTIONS, type PodAction, type PodChange, type PodGroup, type PreviewStep } from './types.ts';

export interface PodEvent extends PodChange {
  /** Absent for a pod that does not exist yet. */
  pod?: string;
  /** Of a restart in place. `closes` is absent if that is unknown. */
  gate?: { closes?: boolean; reason?: string };
}

export function groupEvents(events: readonly PodEvent[]): PodGroup[] {
  const groups = new Map<string, PodGroup>();
  for (const { pod, gate: _, ...change } of events) {
    const key = [change.action, change.reason, change.revision, change.hookBefore, change.hookAfter].join('\n');
    const group = groups.get(key) ?? { ...change, count: 0, pods: [] };
    groups.set(key, group);
    group.count += 1;
    if (pod !== undefined) group.pods.push(pod);
  }
  return [...groups.values()].sort((a, b) => POD_ACTIONS.indexOf(a.action) - POD_ACTIONS.indexOf(b.action));
}

export function countActions(steps: readonly PreviewStep[]): Record<PodAction, number> {
  const totals = Object.fromEntries(POD_ACTIONS.map((action) => [action, 0])) as Record<PodAction, number>;
  for (const { action, count } of steps.flatMap(({ pods }) => pods)) totals[action] += count;
  return totals;
}

export const hasContent = ({ index, pods, waitsFor }: PreviewStep): boolean =>
  index !== undefined || pods.length > 0 || waitsFor !== undefined;
