/** What a status shows that a command could act on. Temporal may lack it until a workflow is rebuilt. */
import type { Deployment } from '../../crds/deployment.ts';
import type { GameWorkload, GameWorkloadStatus } from '../../crds/game-workload.ts';
import { isCompleted, readRecord } from '../deployment/rollout-record.ts';
import { factsOf } from '../reasons.ts';
import { hasOpenRollout } from '../rollout/release-gate.ts';

export function showsRollout(kind: string, object: GameWorkload | Deployment): boolean {
  const record = kind === 'Deployment' ? readRecord(object as Deployment) : undefined;
  if (kind === 'Deployment') return record?.last !== undefined && !isCompleted(record);
  const { status = {} } = object as GameWorkload;
  // No rollout starts for an invalid template.
  if (status.conditions?.some(({ reason }) => reason === 'InvalidTemplate')) return false;
  return hasOpenRollout(status) || Boolean(status.pauseConditions?.length);
}

export const showsPodHook = (status: GameWorkloadStatus = {}): boolean =>
  [status.preDeleteHookCondition, status.preInplaceHookCondition, status.postInplaceHookCondition].some(
    (pods) => pods?.length,
  ) || (status.waiting ?? []).some(({ reason }) => reason === 'GateWaiting' || factsOf(reason).isPodHookFailure);
