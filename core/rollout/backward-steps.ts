/** Finds a step that asks for fewer updated pods than an earlier one, as when `partition` and `canaryReplicas` are confused. */
import type { CanaryStep } from '../../crds/canary-step.ts';
import type { IntOrString } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { isPercent, resolveIntOrPercent } from '../util/int-or-percent.ts';
import { ROLLOUT_TARGETS, type RolloutKind } from './target.ts';

/** With `traffic`, a step may ask for fewer canary pods on purpose. */
export const findBackwardStep = (
  kind: RolloutKind,
  { steps = [], traffic }: { steps?: readonly CanaryStep[]; traffic?: unknown },
  replicas: number,
): Cause | undefined =>
  traffic === undefined ? (findRisingPartition(kind, steps, replicas) ?? findFallingCanary(kind, steps)) : undefined;

/** Compares only values of the same unit, because 1 and then 10% is right at any `replicas`. */
function findFallingCanary(kind: RolloutKind, steps: readonly CanaryStep[]): Cause | undefined {
  for (const [index, { canaryReplicas: value }] of steps.entries()) {
    if (value === undefined) continue;
    const isLarger = ({ canaryReplicas: other }: CanaryStep): boolean =>
      other !== undefined && isPercent(other) === isPercent(value) && isAbove(other, value, 0);
    const earlier = steps.slice(0, index).findLastIndex(isLarger);
    if (earlier < 0) continue;
    return {
      reason: 'FallingCanaryReplicas',
      message: `${ROLLOUT_TARGETS[kind].paths.steps}[${index}].canaryReplicas updates no pod: ${value} is below the ${steps[earlier]?.canaryReplicas} of step ${earlier}. It counts all updated pods, so it must rise, as in 10%, 50%, 100%.`,
    };
  }
  return undefined;
}

/** Describes the first partition that is above an earlier one. */
function findRisingPartition(kind: RolloutKind, steps: readonly CanaryStep[], replicas: number): Cause | undefined {
  const partitions = steps.flatMap(({ partition: value }, index) => (value === undefined ? [] : [{ value, index }]));
  for (const [position, { value, index }] of partitions.entries()) {
    const earlier = partitions.slice(0, position).findLast((other) => isAbove(value, other.value, replicas));
    if (earlier === undefined) continue;
    const when = isPercent(value) === isPercent(earlier.value) ? '' : ' at the current replicas';
    return {
      reason: 'RisingPartition',
      message: `${ROLLOUT_TARGETS[kind].paths.steps}[${index}].partition has no effect${when}: ${value} is above the ${earlier.value} of step ${earlier.index}. A partition counts the pods that stay old, so partitions must fall, as in 90%, 50%, 0%.`,
    };
  }
  return undefined;
}

/** Two counts or two percentages are compared as written, so that the result does not depend on `replicas`. */
function isAbove(value: IntOrString, other: IntOrString, replicas: number): boolean {
  const resolve = (partition: IntOrString): number =>
    isPercent(value) === isPercent(other)
      ? (resolveIntOrPercent(partition, 100, 'down') ?? 0)
      : Math.min(replicas, resolveIntOrPercent(partition, replicas, 'down') ?? 0);
  return resolve(value) > resolve(other);
}
