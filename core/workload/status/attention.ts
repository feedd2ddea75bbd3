/** Adds the verdict to a game workload's status. */
import type { GameWorkload, GameWorkloadStatus } from '../../../crds/game-workload.ts';
import type { Cause } from '../../cause.ts';
import { chooseAttention, toAttentionCondition, withoutAttention } from '../../outcome/attention.ts';
import type { Reason } from '../../reasons.ts';
import { judgeGameWorkload } from './outcome.ts';

/** `next` is the whole status, except for the condition NeedsAttention. */
export function withAttention(
  workload: GameWorkload,
  next: GameWorkloadStatus,
  nowMs: number,
  trouble?: Cause<Reason>,
): GameWorkloadStatus {
  const outcome = judgeGameWorkload({ ...workload, status: next } as GameWorkload);
  const isLeftWaiting = outcome.reason === 'PausedByRelease' && next.release?.deletionTime !== undefined;
  const attention = isLeftWaiting ? { ...outcome, reason: 'ReleaseDeleted' } : chooseAttention(outcome, trouble);
  const conditions = withoutAttention(next.conditions);
  if (attention !== undefined) {
    const condition = toAttentionCondition(attention, workload.status?.conditions, nowMs);
    conditions.push({ ...condition, observedGeneration: workload.metadata.generation ?? 0 });
  }
  return { ...next, conditions };
}
