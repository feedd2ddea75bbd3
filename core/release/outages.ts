/**
 * Follows updated members that have lost all their pods. Their rollouts do not notice, because the progress deadline ends
 * with the last update. A pod that crashes in a loop is ready now and then, so one look at the end of a pause would miss it.
 */
import { type Draft, timeOf } from './draft.ts';
import type { Member } from './types.ts';

/** How long a member must be up again before its stage can pass. */
const RECOVERY_MS = 60_000;
/** The default progress deadline, which is longer than the replacement of a pod on a lost node. */
const FAILED_AFTER_MS = 600_000;

/** Updates `status.outages`, and shows those members to the rest of the plan as unavailable or failed. */
export function trackOutages(draft: Draft): void {
  const { status, nowMs } = draft;
  const outages = new Map(status.outages?.map((outage) => [outage.member, outage]));
  const track = (member: Member): Member => {
    const { id, state, isDown } = member;
    if (state !== 'Updated' && state !== 'Pending') outages.delete(id);
    if (state !== 'Updated') return member;
    const { since = timeOf(draft), upSince = timeOf(draft) } = outages.get(id) ?? {};
    if (isDown) outages.set(id, { member: id, since });
    else if (!outages.has(id) || nowMs - Date.parse(upSince) >= RECOVERY_MS) outages.delete(id);
    else outages.set(id, { member: id, since, upSince });
    if (!outages.has(id)) return member;
    const hasFailed = nowMs - Date.parse(since) >= FAILED_AFTER_MS;
    return { ...member, isAvailable: false, cause: 'it lost all its pods', state: hasFailed ? 'Failed' : state };
  };
  for (const stage of draft.stages) {
    const kept = new Set(stage.members.map(({ id }) => id));
    stage.allMembers = stage.allMembers.map((member) => (kept.has(member.id) ? track(member) : member));
    stage.members = stage.allMembers.filter(({ id }) => kept.has(id));
  }
  const isUnread = draft.stages.some(({ clusters }) => clusters.some(({ state }) => state !== 'ready'));
  const known = new Set(draft.stages.flatMap(({ members }) => members.map(({ id }) => id)));
  status.outages = [...outages.values()].filter(({ member }) => isUnread || known.has(member));
}
