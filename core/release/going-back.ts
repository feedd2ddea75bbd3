/** Members that return to an earlier template: on their own under the same version, or together in a rollback. */
import { MEMBER_VERSION_ANNOTATION } from '../well-known-keys.ts';
import { fillSlots } from './admission.ts';
import { findClusterWait, findOtherVersions, waitForStatuses } from './blockers.ts';
import { type Draft, findCurrentStage, hasVersion, membersOf, type Wait } from './draft.ts';
import { abortLastFirst } from './failures.ts';
import { hasAwaitedServers } from './matches.ts';
import { hasOpenRebuild } from './rebuilds.ts';
import { isReverted, isUndoingUnfinished } from './revisions.ts';
import { judgeRollback } from './rollback.ts';
import { hintAtOtherVersion, listIds } from './text.ts';
import type { Member } from './types.ts';

/** Someone has taken the version back from a member, so no other member may get it. */
export function findRevertedMembers(draft: Draft): Wait | undefined {
  const { version } = draft.release.spec;
  const records = [...draft.records.values()].filter(({ member, reverted }) => reverted && !draft.skipped.has(member));
  const alone = records.filter(({ reverted }) => reverted?.sameVersion).map(({ member }) => member);
  if (alone.length > 0)
    return {
      reason: 'MemberReverted',
      message: `Version ${version} was taken back from ${listIds(alone)}, by a return to an earlier template`,
      hint: hintAtOtherVersion(draft),
      skips: alone,
    };
  if (records.length === 0 || findCurrentStage(draft) === undefined) return undefined;
  // Most likely the commit was reverted, and the Release is next. That is no failure.
  const skips = records.map(({ member }) => member);
  const message = `spec.version is still ${version}, but members went back to an earlier template under another ${MEMBER_VERSION_ANNOTATION}: ${listIds(skips)}`;
  return { reason: 'VersionMismatch', message, hint: 'change spec.version too', skips };
}

/**
 * A halted release still lets those members return, the last stage first, if what they return to was released or is their
 * stable revision.
 */
export function admitRevertedMembers(draft: Draft): void {
  const { freeze, abort } = draft.status;
  if (freeze || (abort && !abort.delivered)) return;
  const isReturning = (member: Member): boolean => {
    if (!(hasVersion(draft, member) && isReverted(draft, member))) return false;
    const { change, released, previous } = draft.records.get(member.id) ?? {};
    return change === 'Forward' && [released, previous, member.stable].includes(member.template);
  };
  let isTurn = true;
  for (const stage of draft.stages.toReversed()) {
    const returning = stage.members.filter(isReturning);
    const waiting = returning.filter(({ state }) => state === 'Waiting');
    if (isTurn && waiting.length > 0 && stage.clusters.every(({ state }) => state === 'ready'))
      fillSlots(draft, stage, waiting);
    const isUnderWay = (member: Member): boolean =>
      member.state === 'Pending'
        ? draft.records.get(member.id)?.reverted !== undefined
        : isReturning(member) &&
          (member.gate === 'Waiting' || member.state === 'Updating' || hasAwaitedServers(draft, stage, member));
    isTurn &&= !stage.members.some(isUnderWay);
    // The members of a stage that has passed are confirmed in any case.
    for (const member of abort || stage.status.phase !== 'Passed' ? returning : [])
      if (member.state === 'Updated') draft.orders.push({ member, verb: 'confirm', isLate: true });
  }
}

/** Members get a commit one by one. While it could still prove to be a rollback, the first stage must not go back. */
export function waitForDirection(draft: Draft): Wait | undefined {
  const { status, stages, records } = draft;
  if (status.rollback || !judgeRollback({ ...status, revisions: [...records.values()] }).possible) return undefined;
  const unknown = membersOf(stages).filter(({ id }) => records.get(id)?.revision === undefined);
  const connecting = stages.flatMap(({ clusters }) => clusters).filter(({ state }) => state === 'connecting');
  if (unknown.length === 0) return findClusterWait(draft, connecting);
  const wait = stages.map((stage) => findOtherVersions(draft, stage)).findLast(Boolean) ?? waitForStatuses(unknown);
  return { ...wait, detail: `Version ${status.version} may be a rollback, which begins at the last stage` };
}

/**
 * An abort heads for the last completed version. If the rollback does too, it is not stopped but sped up. Members that
 * have yet to get the revert are aborted.
 */
export function speedUpRollback(draft: Draft): void {
  const { status, stages } = draft;
  if (!(status.fastRollback || status.abort?.requested)) return;
  status.fastRollback = (status.completionTime === undefined && isUndoingUnfinished(draft)) || undefined;
  if (!status.fastRollback) return;
  delete status.abort;
  const unreverted = membersOf(stages).filter(
    (member) =>
      !(hasVersion(draft, member) || member.isAborted) &&
      (member.gate === 'Admitted' || member.gate === 'Updated' || hasOpenRebuild(draft, member)),
  );
  abortLastFirst(draft, unreverted);
}
