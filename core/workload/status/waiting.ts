/** Writes `status.waiting` and `status.commands` of a game workload. */
import type { GameWorkload, GameWorkloadStatus } from '../../../crds/game-workload.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import type { StatusWait } from '../../../crds/waiting.ts';
import { offerRolloutCommands, suggestRolloutVerbs } from '../../outcome/commands.ts';
import { findWait, listWaits, type WaitDetails } from '../../outcome/waiting.ts';
import { hasOpenRollout } from '../../rollout/release-gate.ts';

interface Workload {
  spec: Pick<GameWorkload['spec'], 'updateStrategy'>;
  status?: GameWorkloadStatus;
}

type Describe = (condition: Condition) => WaitDetails | undefined;

/** Completes the next status of `workload`. A condition that it takes over from the stored one keeps its details. */
export function withWaiting(
  workload: Workload,
  next: GameWorkloadStatus,
  describe?: Describe,
  podWaits: StatusWait[] = next.waiting?.filter(({ conditions }) => conditions.length === 0) ?? [],
): GameWorkloadStatus {
  const { waiting: _waiting, commands: _commands, ...status } = next;
  const {
    conditions = [],
    pauseConditions = [],
    canary,
    release,
    updateRevision: revision,
    currentStepIndex: step,
  } = status;
  const facts = {
    isPausedInSpec: workload.spec.updateStrategy?.paused === true,
    isAtPauseOrHook:
      pauseConditions.length > 0 || release?.gate === 'Updated' || canary?.currentStepHookRun !== undefined,
  };
  const waiting = listWaits(conditions, (condition) => {
    const details = workload.status?.conditions?.includes(condition)
      ? findWait(workload.status.waiting, condition.type)
      : describe?.(condition);
    return { ...details, verbs: suggestRolloutVerbs(details?.reason ?? condition.reason, facts) };
  });
  waiting.push(
    ...podWaits.filter((wait) => !waiting.some(({ reason, pod }) => reason === wait.reason && pod === wait.pod)),
  );
  const commands = offerRolloutCommands(conditions, hasOpenRollout(status) ? { revision, step } : undefined);
  return { ...status, ...(waiting.length > 0 && { waiting }), ...(commands && { commands }) };
}
