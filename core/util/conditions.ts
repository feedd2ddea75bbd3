import type { Condition, KubernetesObject } from '../../crds/kubernetes.ts';

/** Sets `observedGeneration`, and `lastTransitionTime` unless the stored condition has the same status. */
export function stampConditions(
  { metadata, status }: KubernetesObject & { status?: { conditions?: Condition[] } },
  conditions: Condition[],
  nowMs: number,
): Condition[] {
  return conditions.map((condition) => {
    const stored = status?.conditions?.find((each) => each.type === condition.type && each.status === condition.status);
    const lastTransitionTime = stored?.lastTransitionTime ?? `${new Date(nowMs).toISOString().slice(0, 19)}Z`;
    return { ...condition, lastTransitionTime, observedGeneration: metadata.generation };
  });
}
