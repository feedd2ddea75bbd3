/** Warns about spec fields that are accepted, but that do not have the effect that they suggest. */

import { MAX_REPLICAS } from '../../../crds/api.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import { resolveIntOrPercent } from '../../util/int-or-percent.ts';
import { isGameStatefulSet } from '../kinds.ts';
import { isOrdered } from '../plan/game-stateful-set/limits.ts';
import type { StatusEvent } from './events.ts';

export const getSpecWarnings = (workload: GameWorkload): StatusEvent[] => [
  ...warnOfZeroBudget(workload),
  ...warnOfTooManyReplicas(workload),
];

/** The CRD rejects only two explicit zeros, because manifests that omit `maxSurge` are in use. */
function warnOfZeroBudget(workload: GameWorkload): StatusEvent[] {
  const isSet = isGameStatefulSet(workload);
  const limits = isSet ? workload.spec.updateStrategy?.rollingUpdate : workload.spec.updateStrategy;
  const isSurgeIgnored = isSet && isOrdered(workload.spec);
  const hasSurge = !isSurgeIgnored && (resolveIntOrPercent(limits?.maxSurge, 1, 'up') ?? 0) > 0;
  const isZero = resolveIntOrPercent(limits?.maxUnavailable, 1, 'up') === 0;
  if (!isZero || hasSurge || workload.spec.updateStrategy?.type === 'OnDelete') return [];
  const field = `spec.updateStrategy.${isSet ? 'rollingUpdate.' : ''}maxUnavailable`;
  const fix = `set maxSurge above 0${isSurgeIgnored ? ' and podManagementPolicy to Parallel' : ''}`;
  const message = `${field} is 0, but without a surge an update takes one pod at a time out of service; to prevent that, ${fix}`;
  return [{ type: 'Warning', reason: 'MaxUnavailableIgnored', message }];
}

function warnOfTooManyReplicas({ spec: { replicas = 1 } }: GameWorkload): StatusEvent[] {
  if (replicas <= MAX_REPLICAS) return [];
  const message = `spec.replicas is ${replicas}, which is above the limit and is treated as ${MAX_REPLICAS}`;
  return [{ type: 'Warning', reason: 'ReplicasLimited', message }];
}
