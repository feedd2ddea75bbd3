/**
 * Keeps `status.revisions`: which revision of each member belongs to the version, and which ones it had before. Only a
 * recorded revision is admitted. See docs/adr/0036-release-position-in-the-status.md.
 */
import { MAX_EARLIER_REVISIONS, MAX_STAGE_IMAGES } from '../../crds/release/constants.ts';
import type { MemberRecord } from '../../crds/release/status.ts';
import { shortHash } from '../util/hash.ts';
import { announce, type Draft, hasVersion, reopenStage, type StageDraft, timeOf } from './draft.ts';
import { hashSource } from './rebuilds.ts';
import { findLastCompleted, judgeRollback } from './rollback.ts';
import { listMembers } from './text.ts';
import type { Member } from './types.ts';

/** Its template is the one that the version has for it. */
export const isRecorded = (draft: Draft, member: Member): boolean =>
  hasVersion(draft, member) &&
  member.template !== undefined &&
  draft.records.get(member.id)?.revision === member.template;

export const changeOf = ({ records }: Draft, { id }: Member): MemberRecord['change'] => records.get(id)?.change;

export const hasChange = ({ records }: Draft, wanted: MemberRecord['change']): boolean =>
  [...records.values()].some(({ change }) => change === wanted);

function updateRecord({ records }: Draft, id: string, fields: Partial<MemberRecord>): void {
  records.set(id, { ...records.get(id), ...fields, member: id });
}

/** The version changed it, and it has an earlier template again, whatever its annotation says. */
export function isReverted({ records }: Draft, { id, template }: Member): boolean {
  const record = records.get(id);
  if (record?.change === undefined || template === undefined || template === record.revision) return false;
  return [record.released, record.previous, ...(record.earlier ?? [])].includes(template);
}

/** It got another new template under the same version. */
export const isEdited = (draft: Draft, member: Member): boolean =>
  hasVersion(draft, member) &&
  member.template !== undefined &&
  !isRecorded(draft, member) &&
  !draft.records.get(member.id)?.reverted;

export const staysReleased = ({ change, revision, released }: MemberRecord): boolean =>
  change !== 'Back' || revision === released;

/** The version is a rollback to the last one that completed, and not from it. */
export const isUndoingUnfinished = ({ status, records }: Draft): boolean =>
  status.rollback === true && [...records.values()].every(staysReleased);

/** The members that run the version although their stage has not begun, because they are new or a user let them. */
export function listAhead(draft: Draft): Member[] {
  if (!hasChange(draft, 'Forward')) return [];
  const isAhead = (member: Member): boolean => {
    const { change = 'Back', revision = '', earlier } = draft.records.get(member.id) ?? {};
    const isRunning = member.stable === revision || (member.template === revision && member.gate === 'Passed');
    return change !== 'Back' && isRunning && !earlier?.includes(revision);
  };
  const ahead = draft.stages.filter(({ index, status }) => index > 0 && status.phase === 'Pending');
  return ahead.flatMap(({ allMembers }) => allMembers.filter(isAhead));
}

/** The content of a versioned ConfigMap needs the same evidence as an image, so it counts as one. */
export function hashImages(members: Member[]): string[] {
  const distinct = new Set<string>();
  for (const { images } of members) for (const image of images) distinct.add(image);
  for (const { contents = [] } of members) for (const { hash } of contents) if (hash) distinct.add(hash);
  return [...distinct].slice(0, MAX_STAGE_IMAGES).map(shortHash);
}

/** Call first in each plan. */
export function recordRevisions(draft: Draft): void {
  for (const stage of draft.stages) {
    for (const member of stage.allMembers) recordMember(draft, member);
    const edited = stage.members.filter((member) => isEdited(draft, member) && mayJoinVersion(draft, stage, member));
    acceptEdits(draft, stage, edited);
    recordRebuilds(draft, stage);
    const images = hashImages(stage.allMembers.filter((member) => isRecorded(draft, member)));
    stage.status.images = [...new Set([...(stage.status.images ?? []), ...images])].slice(-MAX_STAGE_IMAGES);
  }
  if (draft.status.completionTime === undefined) decideRollback(draft);
}

function recordMember(draft: Draft, member: Member): void {
  const { id, template, stable, state } = member;
  if (template === undefined) return;
  if (!draft.records.has(id)) updateRecord(draft, id, { released: isNew(draft, member) ? undefined : stable });
  const record = draft.records.get(id)!;
  recordReturn(draft, record, member);
  if (!hasVersion(draft, member)) return;
  // A return to the stable revision looks like no change until its rollout reports.
  const isUnclassified = record.revision === template && state === 'Waiting' && record.change === undefined;
  if (record.revision === undefined || isUnclassified)
    updateRecord(draft, id, { revision: template, change: classify(record, member) });
}

/** Call it again when the stage passes, which ends the rebuilds that have succeeded. */
export function recordRebuilds(draft: Draft, { allMembers, status }: StageDraft): void {
  for (const member of allMembers) {
    if (member.kind !== 'ComputeNode') continue;
    const stored: Partial<MemberRecord> = draft.records.get(member.id) ?? {};
    // A VM does not record when its import ended.
    const unreadySince = member.deadline?.afterMs === undefined ? undefined : (stored.unreadySince ?? timeOf(draft));
    const overdueSince = member.isOverdue ? (stored.overdueSince ?? timeOf(draft)) : undefined;
    const isDue = member.rebuild === 'pending' || member.rebuild === 'rebuilding';
    const isOver = !isDue && member.state === 'Current' && status.phase === 'Passed';
    const rebuild = isDue && isRecorded(draft, member) ? hashSource(member) : isOver ? undefined : stored.rebuild;
    const fields = { rebuild, testedDisk: rebuild && (stored.testedDisk ?? member.disk), unreadySince, overdueSince };
    if (Object.entries(fields).some(([key, value]) => stored[key as keyof typeof fields] !== value))
      updateRecord(draft, member.id, fields);
  }
}

/** A return is stored, so that the halt lasts when the member is then scaled, edited, deleted or unreachable. */
function recordReturn(draft: Draft, { reverted, revision }: MemberRecord, member: Member): void {
  const { id, generation, template } = member;
  if (isReverted(draft, member)) {
    const sameVersion = reverted?.sameVersion || hasVersion(draft, member);
    updateRecord(draft, id, { reverted: { generation, ...reverted, sameVersion } });
    return;
  }
  if (!reverted || template !== revision) return;
  // An edit of a ConfigMap raises no generation.
  const firstGeneration = reverted.generation + (member.contents ? 0 : 1);
  // An earlier generation comes from a cache that is behind, unless the member was created again.
  if (generation >= firstGeneration || generation === 1) updateRecord(draft, id, { reverted: undefined });
}

/** No version has completed with it, and it has no revision of an earlier one. */
function isNew(draft: Draft, member: Member): boolean {
  const { status } = draft;
  const isOfPastVersion =
    !hasVersion(draft, member) && status.history?.some(({ version }) => version === member.version);
  const sinceMs = Date.parse(
    status.completionTime ?? findLastCompleted(status.history)?.endTime ?? status.startTime ?? '',
  );
  return member.stable === member.template && !isOfPastVersion && member.createdAtMs >= sinceMs;
}

function classify({ released, previous }: MemberRecord, member: Member): MemberRecord['change'] {
  const { template, stable, gate } = member;
  if (template === released) return template === stable && gate === undefined ? undefined : 'Back';
  if (template === previous || (member.isRevert && previous !== undefined)) return 'Back';
  return released === undefined && template === stable ? 'Created' : 'Forward';
}

/**
 * The first stage tests its own edits. That of a later stage joins the version only while the first stage can still
 * test it. A return needs no test in a rollback. Any other edit waits for a user.
 */
function mayJoinVersion({ status, stages, records }: Draft, { index }: StageDraft, member: Member): boolean {
  if (status.completionTime !== undefined || status.abort !== undefined) return false;
  if (status.rollback && classify(records.get(member.id)!, member) === 'Back') return true;
  if (index === 0 || stages.every((each) => each.status.startTime === undefined)) return true;
  const known = stages.slice(0, index + 1).flatMap((each) => each.status.images ?? []);
  return stages[0]?.status.phase === 'Updating' && hashImages([member]).every((image) => known.includes(image));
}

/** Makes the members' templates a part of the version. No hook or pause up to their stage has seen them. */
export function acceptEdits(draft: Draft, { index }: StageDraft, edited: Member[]): void {
  if (edited.length === 0) return;
  for (const member of edited) {
    const record = draft.records.get(member.id)!;
    const earlier = [...new Set([...(record.earlier ?? []), record.revision!])].slice(-MAX_EARLIER_REVISIONS);
    updateRecord(draft, member.id, { revision: member.template, change: classify(record, member), earlier });
  }
  for (const stage of draft.stages.slice(0, index + 1)) repeatStage(draft, stage, edited);
}

/** Does nothing unless the stage has reached its hook. */
export function repeatStage(draft: Draft, stage: StageDraft, causes: Member[]): void {
  if (causes.length === 0 || stage.status.phase === 'Pending' || stage.status.phase === 'Updating') return;
  reopenStage(stage);
  announce(draft, 'Normal', 'StageStarted', `Stage ${stage.spec.name} begins again for ${listMembers(causes)}`);
}

/** If a new revision arrives after all, the stages that passed unchecked begin again. */
function decideRollback(draft: Draft): void {
  const { status, stages, records } = draft;
  const isKnown = ({ clusters, members }: StageDraft): boolean =>
    clusters.every(({ state }) => state !== 'connecting') && members.every(({ id }) => records.get(id)?.revision);
  const { confirmed } = judgeRollback({ ...status, revisions: [...records.values()] }, stages.every(isKnown));
  if (!confirmed) delete status.rollback;
  if (!confirmed || status.rollback) return;
  status.rollback = true;
  // The first stage may have begun before that was known.
  for (const each of stages)
    if (each.status.phase === 'Updating' && !each.status.startTime) each.status.phase = 'Pending';
  announce(
    draft,
    'Normal',
    'RollbackStarted',
    `Version ${status.version} is a rollback: the last stage goes first, without hooks, pauses and windows`,
  );
}

/** Call when the last stage has passed. */
export function forgetOldRecords(draft: Draft): void {
  const { records, clusters, membersById } = draft;
  if (hasChange(draft, 'Forward')) for (const id of records.keys()) updateRecord(draft, id, { previous: undefined });
  if (clusters.some(({ state }) => state !== 'ready')) return;
  for (const id of records.keys()) if (!membersById.has(id)) records.delete(id);
}

/** Call in each plan of a completed version. A revision counts as released only while it is the member's stable one. */
export function markReleased(draft: Draft): void {
  const { stages, records, status } = draft;
  for (const member of stages.flatMap(({ allMembers }) => allMembers)) {
    const { id, stable, template } = member;
    const record = records.get(id);
    if (record === undefined || stable === undefined || stable === record.released) continue;
    // A rollback must not make the version that it has left the target of the next one.
    const previous = stable === record.revision && !status.rollback ? record.released : undefined;
    if (stable === record.revision || stable === record.previous)
      updateRecord(draft, id, { released: stable, previous });
    // A user has let this edit through, so the next version's rollback must return to it.
    else if (stable === template && isEdited(draft, member))
      updateRecord(draft, id, { revision: stable, released: stable });
  }
}

/** Call when a completed version runs again. */
export function unmarkReleased(draft: Draft): void {
  if (draft.status.rollback) return;
  for (const record of draft.records.values())
    if (record.change !== undefined && record.previous !== undefined && record.released === record.revision)
      updateRecord(draft, record.member, { released: record.previous, previous: undefined });
}
