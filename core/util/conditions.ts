import type { Condition, KubernetesObject } from '../../crds/kubernetes.ts';
import { formatRfc3339 } from './timestamps.ts';

/** The `lastTransitionTime` of a condition: the previous one if its status is unchanged, and otherwise now. */
export function transitionTime({ type, status }: Condition, previous: Condition[], nowMs: number): string {
  const unchanged = previous.find((each) => each.type === type && each.status === status);
  return unchanged?.lastTransitionTime ?? formatRfc3339(nowMs);
}

/** Sets `observedGeneration` and `lastTransitionTime` on an object's new conditions. */
export function stampConditions(
  { metadata, status }: KubernetesObject & { status?: { conditions?: Condition[] } },
  conditions: Condition[],
  nowMs: number,
): Condition[] {
  return conditions.map((condition) => ({
    ...condition,
    lastTransitionTime: transitionTime(condition, status?.conditions ?? [], nowMs),
    observedGeneration: metadata.generation,
  }));
}
