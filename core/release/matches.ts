/** Keeps a stage from passing while its fleets have servers of another version. */
import { type Draft, hasVersion, type StageDraft, skipKey, type Wait } from './draft.ts';
import { commandFor, listMembers } from './text.ts';
import type { Member } from './types.ts';

export const waitsForMatches = ({ skipped }: Draft, { spec }: StageDraft): boolean =>
  spec.waitForMatches === true && !skipped.has(skipKey('matches', spec.name));

/** On the way back, an earlier stage must not go while a server could still get a match, whatever `maxFailed` allows. */
export function hasAwaitedServers(draft: Draft, stage: StageDraft, member: Member): boolean {
  if (member.oldServers === undefined || !hasVersion(draft, member)) return false;
  if (waitsForMatches(draft, stage)) return true;
  const isSkipped = draft.skipped.has(skipKey('matches', stage.spec.name));
  return draft.status.rollback === true && stage.index > 0 && member.oldServers === 'free' && !isSkipped;
}

/** The caller must also wait for clusters that cannot be read, and for members that lack the version or a current status. */
export function waitForMatches(draft: Draft, stage: StageDraft): Wait | undefined {
  const fleets = stage.members.filter((member) => hasAwaitedServers(draft, stage, member));
  if (fleets.length === 0) return undefined;
  return {
    reason: 'WaitingForMatches',
    message: `Stage ${stage.spec.name} waits for the matches of other versions in ${listMembers(fleets)}`,
    hint: `go on while they run with ${commandFor(draft, 'skip', 'WaitingForMatches')}`,
    verbs: ['skip'],
    skips: [skipKey('matches', stage.spec.name)],
  };
}
