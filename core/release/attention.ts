/** The verdict on a Release. */
import type { Condition } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { chooseAttention, readAttention, toAttentionCondition } from '../outcome/attention.ts';
import { factsOf, type Reason } from '../reasons.ts';
import { findCondition } from '../util/conditions.ts';
import { announce, type Draft, findCurrentStage, summarizeWait, type Wait } from './draft.ts';

export const MEMBERS_STUCK = 'MembersStuck';

/** A stage's pause with a duration ends by itself. */
export const waitsForUser = (reason: string, pauseEndTime: string | undefined): boolean =>
  factsOf(reason).needs === 'decision' && (reason !== 'PausedByStage' || pauseEndTime === undefined);

/** Call it once the draft has its other conditions. `previous` are the stored ones of this version. */
export function judgeAttention(draft: Draft, wait: Wait, previous: Condition[]): Condition[] {
  const { status, release, nowMs } = draft;
  const isStalled = findCondition(status.conditions, 'Stalled') !== undefined;
  const isPaused = waitsForUser(wait.reason, findCurrentStage(draft)?.status.pauseEndTime);
  const state = isStalled ? 'failed' : isPaused ? 'paused' : 'progressing';
  const attention = chooseAttention(
    { state, reason: wait.reason, message: summarizeWait(wait) },
    findStuckMember(draft),
  );
  if (attention === undefined) return [];
  if (attention.reason === MEMBERS_STUCK && readAttention(previous)?.reason !== MEMBERS_STUCK)
    announce(draft, 'Warning', MEMBERS_STUCK, attention.message);
  return [{ ...toAttentionCondition(attention, previous, nowMs), observedGeneration: release.metadata.generation }];
}

/** A member that is still queued runs the earlier version, and one that has failed counts against `maxFailed`. */
function findStuckMember(draft: Draft): Cause<Reason> | undefined {
  const members = findCurrentStage(draft)?.members ?? [];
  const stuck = members.filter(({ state, trouble }) => trouble && (state === 'Updating' || state === 'Updated'));
  const [first] = stuck;
  if (first === undefined) return undefined;
  const others = stuck.length === 1 ? '' : ` and ${stuck.length - 1} more`;
  return { reason: MEMBERS_STUCK, message: `Stuck at ${first.id}${others}: ${first.trouble}` };
}
