/** Halts a release when its stage fails, and returns the members of an aborted one to their stable revisions. */

import { resolveIntOrPercent } from '../util/int-or-percent.ts';
import { truncateList } from '../util/truncate.ts';
import {
  commandReasonOf,
  type Draft,
  findCurrentStage,
  hasVersion,
  membersOf,
  type StageDraft,
  skipKey,
  timeOf,
  type Wait,
} from './draft.ts';
import { waitsForMatches } from './matches.ts';
import { finishedAtMs } from './member-commands.ts';
import { canUndoStage, hasOpenRebuild, listQueuedReturns, listVmsOut, restartOf, servesNewDisk } from './rebuilds.ts';
import { isReverted, isUndoingUnfinished } from './revisions.ts';
import { commandFor, hintAtOtherVersion, listMembers } from './text.ts';
import type { Member } from './types.ts';

/** How long a member's status gets to show that `retry` has worked. */
const RETRY_GRACE_MS = 5_000;

/** An earlier version aborted this very revision. That is no new failure, and running it again is the user's choice. */
export const isLeftAborted = (draft: Draft, { kind, isAborted, revision, lastCommand }: Member): boolean =>
  isAborted &&
  (kind === 'ComputeNode' ? lastCommand?.spec.verb === 'abort' : lastCommand?.spec.revision === revision) &&
  lastCommand?.spec.reason !== commandReasonOf(draft);

/** What `retry` is for. A failure under another version says nothing about this one. */
export const listRetriable = (draft: Draft, members: Member[]): Member[] =>
  members.filter((member) => member.state === 'Failed' && hasVersion(draft, member));

export const listFailed = (draft: Draft, members: Member[]): Member[] =>
  listRetriable(draft, members).filter((member) => !isLeftAborted(draft, member));

export const resolveMaxFailed = ({ spec: { maxFailed = 0 }, allMembers }: StageDraft): number =>
  resolveIntOrPercent(maxFailed, allMembers.length, 'down') ?? 0;

/** A halt because of members is not stored, so it ends when they recover. */
export function findFailure(draft: Draft, stage: StageDraft): Wait | undefined {
  const { name, maxFailed = 0 } = stage.spec;
  const { hookFailure } = stage.status;
  const reason = hookFailure === undefined ? 'MembersFailed' : 'HookFailed';
  const [retry, skip] = [
    `try again with ${commandFor(draft, 'retry', reason)}`,
    `go on regardless with ${commandFor(draft, 'skip', reason)}`,
  ];
  const canUndo = !isUndoingUnfinished(draft) && canUndoStage(draft, stage);
  const hint = canUndo
    ? `${retry}, ${skip}, or undo the stage with ${commandFor(draft, 'abort')}`
    : `${retry}, or ${skip}`;
  const verbs: Wait['verbs'] = canUndo ? ['retry', 'skip', 'abort'] : ['retry', 'skip'];
  if (hookFailure !== undefined)
    return { reason, message: `The hook of stage ${name} failed: ${hookFailure}`, hint, verbs, stage };
  const limit = resolveMaxFailed(stage);
  const failed = listFailed(draft, stage.members);
  if (failed.length > limit) {
    const count = failed.length === 1 ? 'A member' : `${failed.length} members`;
    const message = `${count} of stage ${name} failed, and maxFailed is ${maxFailed}: ${listMembers(failed)}`;
    const vmHint = `fix or restart them yourself, or ${skip}`;
    const areVms = !failed.some((member) => canRetry(draft, member));
    return {
      reason,
      message,
      hint: areVms ? vmHint : hint,
      verbs: areVms ? ['skip'] : verbs,
      stage,
      skips: failed.map(({ id }) => id),
    };
  }
  // An autoscaler's edit of a failed member must not open a gap for the next admission.
  const unsure = stage.members.filter(({ hadFailed }) => hadFailed);
  if (failed.length + unsure.length <= limit) return undefined;
  const message = `Stage ${name} waits for members to report their status: ${listMembers(unsure)}`;
  return { reason: 'UpdatingMembers', message, skips: unsure.map(({ id }) => id), isUndecided: true };
}

export function startAbort(draft: Draft, cause: { message: string; requested?: true }): void {
  draft.status.abort = { time: timeOf(draft), ...cause };
  delete draft.status.retrying;
}

/**
 * A member that still waits is aborted too, because it may have an admission on its way, or pods of a superseded version.
 * That happens only once, so that it does not hit the next edit.
 */
export function abortMembers(draft: Draft): Wait {
  const abort = draft.status.abort!;
  const stage = findCurrentStage(draft);
  const stages = draft.stages.filter((each) => each === stage || each.status.superseded !== undefined);
  const members = membersOf(stages).filter((member) => hasVersion(draft, member));
  const waiting = abort.delivered ? [] : members;
  // Its stable revision is the one that it is to leave. Only a user's abort undoes a member's own rollback.
  const isLeaving = (member: Member): boolean =>
    (isReverted(draft, member) || (member.isRollingBack === true && !abort.requested)) &&
    member.template !== member.stable;
  const open = [
    ...waiting.filter(({ gate }) => gate === 'Waiting'),
    ...draft.stages.flatMap((each) => each.allMembers).filter(({ gate }) => gate === 'Admitted' || gate === 'Updated'),
    // In any stage, because a VM takes its image at any start, without an admission.
    ...draft.stages.flatMap((each) => each.allMembers).filter((member) => hasOpenRebuild(draft, member)),
  ].filter((member) => !(member.isAborted || isLeaving(member)));
  const awaited = abortLastFirst(draft, open)?.spec.name;
  const out = draft.stages.filter(isOpenStage).flatMap(listVmsOut);
  const unread = (stage?.clusters ?? []).filter(({ state }) => state !== 'ready').map(({ name }) => `cluster ${name}`);
  // A retry that is still on its way lets a VM take the image again.
  const mayBeRetried = ({ rebuild, lastCommand: last }: Member): boolean =>
    rebuild === 'aborted' && last?.spec.verb === 'retry' && draft.nowMs < finishedAtMs(last) + RETRY_GRACE_MS;
  const retried = membersOf(draft.stages).filter(mayBeRetried);
  const left = [...open, ...retried, ...waiting.filter(({ state }) => state === 'Pending')];
  if (left.length === 0 && unread.length === 0) abort.delivered = true;
  const rest = [...unread, ...(left.length > 0 ? [listMembers(left)] : [])].join(', ');
  return {
    reason: 'ReleaseAborted',
    message: `Version ${draft.release.spec.version} was aborted in stage ${stage?.spec.name}. ${abort.message}`,
    detail: abort.delivered ? undefined : `Not yet aborted: ${rest}`,
    hint: hintAtOtherVersion(draft),
    ...(out.length > 0 && { detail: `Not ready yet: ${listMembers(out, () => undefined)}` }),
    ...(out.length > 0 &&
      open.some(servesNewDisk) && {
        detail: `${listMembers(out, () => undefined)} must be ready first. Not yet aborted: ${rest}`,
        hint: `go on without them with ${commandFor(draft, 'skip', 'ReleaseAborted')}`,
        verbs: ['skip'],
        skips: out.map(({ id }) => id),
      }),
    ...(awaited !== undefined && {
      detail: `Stage ${awaited} returns first. Not yet aborted: ${rest}`,
      hint: `abort them now with ${commandFor(draft, 'skip', 'ReleaseAborted')}`,
      verbs: ['skip'],
      skips: [skipKey('return', awaited)],
    }),
  };
}

const isOpenStage = ({ status }: StageDraft): boolean => status.startTime !== undefined && status.phase !== 'Passed';

/** Aborts `open`, but a member that has begun only once the later stages have returned. Returns a stage that it waits for. */
export function abortLastFirst(draft: Draft, open: Member[]): StageDraft | undefined {
  const begun = new Set(open.filter((each) => (each.rebuild ? servesNewDisk(each) : each.gate !== 'Waiting')));
  const isReturning = (stage: StageDraft): boolean => {
    // A stage that nobody can read must not delay an abort, unless it may have the version.
    const isOpen = isOpenStage(stage);
    const isBusy = (member: Member): boolean =>
      begun.has(member) ||
      member.remains === 'pods' ||
      (member.remains === 'matches' && waitsForMatches(draft, stage)) ||
      (isOpen && member.state === 'Pending') ||
      (draft.status.fastRollback === true &&
        !stage.status.nothingToUndo &&
        hasVersion(draft, member) &&
        member.gate !== undefined);
    if (draft.skipped.has(skipKey('return', stage.spec.name))) return false;
    const isUnread = stage.clusters.some(({ state }) => state !== 'ready');
    return stage.members.some(isBusy) || (isOpen && (isUnread || listVmsOut(stage).length > 0));
  };
  const last = draft.stages.findLast(isReturning);
  const earlier = draft.stages.slice(0, last?.index ?? 0).flatMap(({ allMembers }) => allMembers);
  const held = new Set(earlier.filter((member) => begun.has(member)));
  const queued = new Set(draft.stages.flatMap((stage) => listQueuedReturns(draft, stage, open)));
  for (const member of open)
    if (!(held.has(member) || queued.has(member))) draft.orders.push({ member, verb: 'abort' });
  return held.size > 0 ? last : undefined;
}

/** The members whose worlds an abort could send back. One that waits may have pods of a superseded version. */
export function nameMembersWithWorlds({ stages }: Draft): string | undefined {
  const mayGoBack = ({ hasWorlds, gate, isAborted }: Member): boolean =>
    hasWorlds !== undefined && !isAborted && (hasWorlds === 'newer' || gate === 'Admitted' || gate === 'Updated');
  const members = stages.flatMap(({ allMembers }) => allMembers.filter(mayGoBack));
  return truncateList(members, 3, ({ id }) => id) || undefined;
}

/** A restart that only changes a VM's machine is not repeated, and cannot be undone. */
const canRetry = (draft: Draft, member: Member): boolean =>
  member.kind !== 'ComputeNode' || member.isAborted || (hasOpenRebuild(draft, member) && !member.isServing);

export function startRetries(draft: Draft, failed: Member[]): void {
  delete draft.status.outages;
  draft.status.retrying = failed
    .filter((member) => canRetry(draft, member))
    .map(({ id, lastCommand }) => ({ member: id, afterCommand: lastCommand?.metadata.uid }));
}

/** Sends `retry` to each member once. Their failures do not count until that has had its effect. */
export function retryMembers(draft: Draft): Wait | undefined {
  if (draft.status.retrying === undefined) return undefined;
  const members = new Map(membersOf(draft.stages).map((member) => [member.id, member]));
  const retrying: Member[] = [];
  draft.status.retrying = draft.status.retrying.filter(({ member: id, afterCommand }) => {
    const member = members.get(id);
    if (member?.state !== 'Failed' && member?.hadFailed !== true) return false;
    const command = member.lastCommand?.metadata.uid === afterCommand ? undefined : member.lastCommand;
    if (command && draft.nowMs > finishedAtMs(command) + RETRY_GRACE_MS) return false;
    const isRestart = member.kind === 'ComputeNode' && !member.isAborted;
    if (command === undefined) draft.orders.push(isRestart ? restartOf(draft, member) : { member, verb: 'retry' });
    retrying.push(member);
    return true;
  });
  if (retrying.length === 0) return undefined;
  return { reason: 'UpdatingMembers', message: `Retrying ${listMembers(retrying)}` };
}
