/** Takes members past their own canary steps: past pauses on a user's command, and past all steps in a rollback. */
import { type Draft, membersOf, type StageDraft, skipKey } from './draft.ts';
import { isRecorded } from './revisions.ts';
import type { Member } from './types.ts';

/** Not a pause that the member's owner has set, which is theirs to end. */
const isAtPauseStep = ({ state, cause }: Member): boolean =>
  state === 'Updating' && cause === 'PausedByCanaryPauseStep';

export const listResumable = (draft: Draft, members: Member[]): Member[] =>
  members.filter((member) => isAtPauseStep(member) && isRecorded(draft, member));

/** Stores the pauses that the sender can see, so that `resume` ends no later one. Returns their members. */
export function startResumes(draft: Draft, { members }: StageDraft): Member[] {
  const paused = listResumable(draft, members);
  draft.status.resuming = paused.map(({ id, revision, step }) => ({ member: id, revision, step }));
  return paused;
}

/** Call in each plan. */
export function forgetEndedPauses({ status, stages }: Draft): void {
  if (status.resuming === undefined) return;
  const members = new Map(membersOf(stages).map((member) => [member.id, member]));
  status.resuming = status.resuming.filter(({ member: id, revision, step }) => {
    const member = members.get(id);
    if (member === undefined || member.state === 'Pending') return status.completionTime === undefined;
    return isAtPauseStep(member) && member.revision === revision && member.step === step;
  });
}

/** Returns the members whose pauses are about to end. */
export function resumeMembers(draft: Draft, { spec, members }: StageDraft): Member[] {
  const paused = listResumable(draft, members);
  if (draft.status.rollback) return paused;
  const named = new Set(draft.status.resuming?.map(({ member }) => member));
  const resumed = paused.filter(({ id }) => named.has(id) || draft.skipped.has(skipKey('pauses', spec.name)));
  draft.orders.push(...resumed.map((member) => ({ member, verb: 'resume' as const })));
  return resumed;
}

/** A member that refuses this, as in a cluster whose role lacks the verb, still returns through its steps. */
export function promoteRollback(draft: Draft): void {
  if (!draft.status.rollback || draft.status.abort) return;
  for (const member of membersOf(draft.stages)) {
    const isRunning = isAtPauseStep(member) || (member.state === 'Updating' && member.cause === undefined);
    if (isRunning && member.step !== undefined && isRecorded(draft, member))
      draft.orders.push({ member, verb: 'promote', isLate: !isAtPauseStep(member) });
  }
}
