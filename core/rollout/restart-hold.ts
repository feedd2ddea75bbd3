/**
 * A restart waits while a person has to decide about a rollout. Its new revision would start another rollout, which
 * knows nothing of the abort, the `pause` command or the failure. So the template keeps the revision that has them.
 */
import type { GameWorkloadStatus } from '../../crds/game-workload.ts';
import type { Condition } from '../../crds/kubernetes.ts';
import { factsOf, isAborted } from '../reasons.ts';

export interface HoldStatus extends Pick<GameWorkloadStatus, 'currentRevision' | 'updateRevision' | 'pauseConditions'> {
  conditions?: readonly Condition[];
}

/** The next rollout has the pause of a step too. */
export const holdsRestart = (reason: string | undefined): boolean =>
  reason !== 'PausedByCanaryPauseStep' && (factsOf(reason).isHalt ?? factsOf(reason).isPodHookFailure ?? false);

/** The reason for which a restart waits, if any. A Deployment's status names no revisions. */
export function findRestartHold(status: HoldStatus = {}): string | undefined {
  const { currentRevision, updateRevision, pauseConditions = [], conditions = [] } = status;
  if (isAborted(status)) return 'RolloutAborted';
  // Without a rollout, a condition can still report `spec.paused` or a failed hook.
  const isAtRest = updateRevision !== undefined && updateRevision === currentRevision;
  return [...pauseConditions, ...(isAtRest ? [] : conditions)].map(({ reason }) => reason).find(holdsRestart);
}
