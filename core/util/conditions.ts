import type { Condition, KubernetesObject } from '../../crds/kubernetes.ts';
import { formatRfc3339 } from './timestamps.ts';

/** The condition of this type. If `status` is given, the condition must also have it. */
export const findCondition = <T extends { type: string; status: string }>(
  conditions: readonly T[] | undefined,
  type: string,
  status?: string,
): T | undefined => conditions?.find((each) => each.type === type && (status === undefined || each.status === status));

/** As Kubernetes counts it. For a game's pod, `isReady` also asks whether the game answers. */
export const hasReadyCondition = ({ status }: { status?: { conditions?: readonly Condition[] } }): boolean =>
  findCondition(status?.conditions, 'Ready', 'True') !== undefined;

/** The `lastTransitionTime` of a condition: the previous one if its status is unchanged, and otherwise now. */
export function transitionTime({ type, status }: Condition, previous: Condition[], nowMs: number): string {
  const unchanged = findCondition(previous, type, status);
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
