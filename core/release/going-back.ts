/** Members that return to an earlier template: on their own under the same version, or together in a rollback. */
import { MEMBER_VERSION_ANNOTATION } from '../well-known-keys.ts';
import { admissionOf, fillSlots, isAdmissible } from './admission.ts';
import { type Draft, findCurrentStage, hasVersion, membersOf, type Wait } from './draft.ts';
import { isReverted, isUndoingUnfinished } from './revisions.ts';
import { hintAtOtherVersion, listIds, listMembers } from './text.ts';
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

/** A halted release still lets those members return, if what they return to was released or is their stable revision. */
export function admitRevertedMembers(draft: Draft): void {
  const { freeze, abort } = draft.status;
  if (freeze || (abort && !abort.delivered)) return;
  const isReturning = (member: Member): boolean => {
    if (!(hasVersion(draft, member) && isReverted(draft, member))) return false;
    const { change, released, previous } = draft.records.get(member.id) ?? {};
    return change === 'Forward' && [released, previous, member.stable].includes(member.template);
  };
  for (const stage of draft.stages) {
    const returning = stage.members.filter(isReturning);
    const waiting = returning.filter(({ state }) => state === 'Waiting');
    if (waiting.length > 0 && stage.clusters.every(({ state }) => state === 'ready')) fillSlots(draft, stage, waiting);
    // The members of a stage that has passed are confirmed in any case.
    for (const member of abort || stage.status.phase !== 'Passed' ? returning : [])
      if (member.state === 'Updated') draft.orders.push({ member, verb: 'confirm', isLate: true });
  }
}

/**
 * An abort heads for the last completed version. If the rollback does too, it is not stopped: all its members return at
 * once, and the abort is then over. Returns undefined in any other case, and from then on.
 */
export function hurryRollback(draft: Draft): Wait | undefined {
  const { status, stages, clusters } = draft;
  if (!status.abort?.requested || !isUndoingUnfinished(draft)) return undefined;
  const members = membersOf(stages);
  const waiting = members.filter((member) => isAdmissible(draft, member));
  const unreverted = members.filter(
    (member) =>
      !(hasVersion(draft, member) || member.isAborted) && (member.gate === 'Admitted' || member.gate === 'Updated'),
  );
  draft.orders.push(
    ...waiting.map((member) => admissionOf(member)),
    ...unreverted.map((member) => ({ member, verb: 'abort' as const })),
  );
  const left = [...waiting, ...unreverted, ...members.filter(({ state }) => state === 'Pending')];
  if (left.length === 0 && clusters.every(({ state }) => state !== 'connecting')) {
    delete status.abort;
    return undefined;
  }
  return {
    reason: 'UpdatingMembers',
    message: `Returning all members to version ${status.version} at once. ${status.abort.message}`,
    detail: left.length > 0 ? `Not yet returning: ${listMembers(left)}` : undefined,
    skips: left.map(({ id }) => id),
  };
}
