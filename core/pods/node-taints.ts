/** Reads what the taints of a node mean for a pod. */
import type { Node, PodSpec, Taint } from '../../crds/kubernetes.ts';
import { fieldsOf } from '../util/plain-json.ts';
import { CORDON_TAINT, REMOVAL_TAINTS } from '../well-known-keys.ts';

export const tolerates = (tolerations: unknown, taint: Taint): boolean =>
  Array.isArray(tolerations) &&
  tolerations
    .map(fieldsOf)
    .some(
      ({ key, operator, value = '', effect }) =>
        (!effect || effect === taint.effect) &&
        (!key || key === taint.key) &&
        (operator === 'Exists' || value === (taint.value ?? '')),
    );

/** The taints of a node that is being emptied. That of a cordon is derived, because Kubernetes adds it a moment later. */
export const findLeavingTaints = ({ spec }: Node): Taint[] => [
  ...(spec?.unschedulable ? [{ key: CORDON_TAINT, effect: 'NoSchedule' }] : []),
  ...(spec?.taints ?? []).filter(({ key, effect }) => REMOVAL_TAINTS.includes(key) && effect !== 'PreferNoSchedule'),
];

/** Whether these taints keep the scheduler from giving their node to another such pod. */
export const hasUntoleratedTaint = ({ tolerations }: PodSpec, taints: readonly Taint[] = []): boolean =>
  taints.some((taint) => !tolerates(tolerations, taint));
