/** Reads what the taints of a node mean for a pod. */
import type { Node, Pod, PodSpec, Taint } from '../../crds/kubernetes.ts';
import { fieldsOf } from '../util/plain-json.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { CORDON_TAINT, REMOVAL_TAINTS } from '../well-known-keys.ts';

const findToleration = (tolerations: unknown, taint: Taint): Record<string, unknown> | undefined =>
  (Array.isArray(tolerations) ? tolerations : [])
    .map(fieldsOf)
    .find(
      ({ key, operator, value = '', effect }) =>
        (!effect || effect === taint.effect) &&
        (!key || key === taint.key) &&
        (operator === 'Exists' || value === (taint.value ?? '')),
    );

export const tolerates = (tolerations: unknown, taint: Taint): boolean =>
  findToleration(tolerations, taint) !== undefined;

export const listEvictingTaints = (node: Node | undefined): Taint[] =>
  node?.spec?.taints?.filter(({ effect }) => effect === 'NoExecute') ?? [];

/** When taint eviction wants the pod gone. Infinity if it never does. */
export function findTaintEvictionMs(pod: Pod, node: Node | undefined): number {
  const timeOf = (taint: Taint): number => {
    const toleration = findToleration(pod.spec.tolerations, taint);
    if (toleration === undefined) return 0;
    if (typeof toleration.tolerationSeconds !== 'number') return Number.POSITIVE_INFINITY;
    if (taint.timeAdded) return parseTimestampMs(taint.timeAdded) + toleration.tolerationSeconds * 1000;
    // `kubectl taint` sets no time. Taint eviction adds this condition before its attempt, and it turns False afterwards.
    return pod.status?.conditions?.some(({ type }) => type === 'DisruptionTarget') ? 0 : Number.POSITIVE_INFINITY;
  };
  return Math.min(...listEvictingTaints(node).map(timeOf));
}

/** The taints of a node that is being emptied. That of a cordon is derived, because Kubernetes adds it a moment later. */
export const findLeavingTaints = ({ spec }: Node): Taint[] => [
  ...(spec?.unschedulable ? [{ key: CORDON_TAINT, effect: 'NoSchedule' }] : []),
  ...(spec?.taints ?? []).filter(({ key, effect }) => REMOVAL_TAINTS.includes(key) && effect !== 'PreferNoSchedule'),
];

/** Whether these taints keep the scheduler from giving their node to another such pod. */
export const hasUntoleratedTaint = ({ tolerations }: PodSpec, taints: readonly Taint[] = []): boolean =>
  taints.some((taint) => !tolerates(tolerations, taint));
