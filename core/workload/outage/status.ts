/**
 * The parts of a workload's status that the leader writes in outage mode. The condition is also a lock: while it is set,
 * only the leader creates the workload's pods (docs/adr/0031).
 */

import type { GameWorkload, GameWorkloadStatus } from '../../../crds/game-workload.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import { isGameStatefulSet } from '../../kinds.ts';
import type { Counts } from '../../rollout/messages.ts';
import { findCondition } from '../../util/conditions.ts';
import { formatRfc3339 } from '../../util/timestamps.ts';
import type { PlanInput } from '../plan/types.ts';
import { toOrdinalStatus } from '../status/ordinals.ts';

export const OUTAGE_CONDITION = 'OutageMode';
export const OUTAGE_FINDING = {
  reason: 'TemporalUnavailable',
  message: 'Temporal is unavailable. Lost pods are replaced and scale-out works, but rollouts and scale-in wait',
} as const;
export const DELAY_FINDING = {
  reason: 'WorkflowDelayed',
  message: 'The workflow is late or is recovering from an outage, so the leader refills the fleet for a minute',
} as const;

export type OutageFinding = typeof OUTAGE_FINDING | typeof DELAY_FINDING;

export const findOutageCondition = ({ status }: GameWorkload): Condition | undefined =>
  findCondition(status?.conditions, OUTAGE_CONDITION);

export const hasOutageCondition = (workload: GameWorkload): boolean => findOutageCondition(workload) !== undefined;

export function withOutageCondition(
  { status }: GameWorkload,
  nowMs: number,
  finding: OutageFinding = OUTAGE_FINDING,
): GameWorkloadStatus {
  const condition: Condition = {
    type: OUTAGE_CONDITION,
    status: 'True',
    ...finding,
    lastTransitionTime: formatRfc3339(nowMs),
  };
  const others = status?.conditions?.filter(({ type }) => type !== OUTAGE_CONDITION) ?? [];
  return { ...status, conditions: [...others, condition] };
}

export const withoutOutageCondition = ({ status }: GameWorkload): GameWorkloadStatus => ({
  ...status,
  conditions: status?.conditions?.filter(({ type }) => type !== OUTAGE_CONDITION),
});

/** `updatedReplicas` of an open rollout is left alone, because it is the only record of the canary's size. */
export function withPodCounts(input: PlanInput<GameWorkload>, counts: Counts): GameWorkloadStatus {
  const { workload } = input;
  const { status = {} } = workload;
  const { currentRevision = '', updateRevision = '' } = status;
  const recorded = { ...input, stableRevision: currentRevision, updateRevision };
  return {
    ...status,
    replicas: counts.replicas,
    readyReplicas: counts.ready,
    availableReplicas: counts.available,
    unavailableReplicas: counts.unavailable,
    updatedReadyReplicas: counts.updatedReady,
    ...(counts.fleet && { fleet: counts.fleet }),
    ...(updateRevision === currentRevision ? { updatedReplicas: counts.updated } : {}),
    ...(isGameStatefulSet(workload) ? toOrdinalStatus(recorded, counts) : {}),
  };
}
