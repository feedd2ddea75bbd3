/** Resolves a GameStatefulSet's update limits against its replica count. */
import type { GameStatefulSetSpec } from '../../../../crds/game-stateful-set.ts';
import type { IntOrString } from '../../../../crds/kubernetes.ts';
import { resolveReplicas } from '../../../kinds.ts';
import { resolveIntOrPercent } from '../../../util/int-or-percent.ts';
import { resolveMaxSurge, resolvePartition, type WorkloadLimits } from '../limits.ts';

/** The policy defaults to OrderedReady. */
export const isOrdered = ({ podManagementPolicy }: GameStatefulSetSpec): boolean => podManagementPolicy !== 'Parallel';

/** Both percentages always round up. maxSurge applies only under Parallel, and not with OnDelete. */
export function resolveStatefulSetBudgets(spec: GameStatefulSetSpec): { maxUnavailable: number; maxSurge: number } {
  const { updateStrategy = {} } = spec;
  const replicas = resolveReplicas(spec);
  const { rollingUpdate = {}, type } = updateStrategy;
  const hasSurge = !isOrdered(spec) && type !== 'OnDelete';
  const maxSurge = hasSurge ? resolveMaxSurge(rollingUpdate.maxSurge, replicas) : 0;
  const maxUnavailable = resolveIntOrPercent(rollingUpdate.maxUnavailable ?? '25%', replicas, 'up') ?? 0;
  return { maxSurge, maxUnavailable: maxSurge === 0 && maxUnavailable === 0 ? 1 : maxUnavailable };
}

/** A GameStatefulSet has no minReadySeconds field. */
export function resolveStatefulSetLimits(
  spec: GameStatefulSetSpec,
  partition: IntOrString | undefined,
): WorkloadLimits {
  const { updateStrategy = {} } = spec;
  const replicas = resolveReplicas(spec);
  return {
    replicas,
    ...resolveStatefulSetBudgets(spec),
    partition: resolvePartition(partition, replicas),
    minReadySeconds: 0,
    gracePeriodSeconds: updateStrategy.inPlaceUpdateStrategy?.gracePeriodSeconds ?? 0,
  };
}
