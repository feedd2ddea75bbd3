/** Writes and reads `status.waiting` and `status.commands` of a game workload. */
import type { GameWorkload, GameWorkloadStatus } from '../../../crds/game-workload.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import type { StatusWait } from '../../../crds/waiting.ts';
import { offerRolloutCommands, suggestRolloutVerbs } from '../../outcome/commands.ts';
import { hasCurrentFields, parseWorkloadWait } from '../../outcome/legacy.ts';
import { findWait, listWaits, type WaitDetails } from '../../outcome/waiting.ts';
import { hasOpenRollout } from '../../rollout/release-gate.ts';

interface Workload {
  spec: Pick<GameWorkload['spec'], 'updateStrategy'>;
  status?: GameWorkloadStatus;
}

type Describe = (condition: Condition) => WaitDetails | undefined;

export function readWaits(workload: Workload): StatusWait[] {
  const { status = {} } = workload;
  return hasCurrentFields(status) ? (status.waiting ?? []) : listWorkloadWaits(workload, parseWorkloadWait);
}

/** Completes the next status of `workload`. A condition that it takes over from the stored one keeps its details. */
export function withWaiting(workload: Workload, next: GameWorkloadStatus, describe?: Describe): GameWorkloadStatus {
  const { waiting: _waiting, commands: _commands, ...status } = next;
  const { conditions = [], updateRevision: revision, currentStepIndex: step } = status;
  const waiting = listWorkloadWaits({ spec: workload.spec, status }, (condition) =>
    workload.status?.conditions?.includes(condition)
      ? findWait(readWaits(workload), condition.type)
      : describe?.(condition),
  );
  const commands = offerRolloutCommands(conditions, hasOpenRollout(status) ? { revision, step } : undefined);
  return { ...status, ...(waiting.length > 0 && { waiting }), ...(commands && { commands }) };
}

function listWorkloadWaits({ spec, status = {} }: Workload, describe: Describe): StatusWait[] {
  const { conditions, pauseConditions = [], canary, release } = status;
  const facts = {
    isPausedInSpec: spec.updateStrategy?.paused === true,
    isAtPauseOrHook:
      pauseConditions.length > 0 || release?.gate === 'Updated' || canary?.currentStepHookRun !== undefined,
  };
  return listWaits(conditions, (condition) => {
    const details = describe(condition);
    return { ...details, verbs: suggestRolloutVerbs(details?.reason ?? condition.reason, facts) };
  });
}
