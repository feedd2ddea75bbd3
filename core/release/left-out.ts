/**
 * Keeps `status.leftOut`: what looks meant for the Release but is not held by it, and the members and servers that its
 * stages have left behind. The list only reports, and never blocks a release.
 */
import { LOCAL_CLUSTER, MAX_LEFT_OUT } from '../../crds/release/constants.ts';
import type { LeftOut } from '../../crds/release/status.ts';
import { formatStatusMessage } from '../util/status-message.ts';
import { truncateList } from '../util/truncate.ts';
import { MEMBER_VERSION_ANNOTATION, RELEASE_LABEL } from '../well-known-keys.ts';
import { listLeftBehind } from './completion.ts';
import { clustersOf, type Draft, hasVersion, type StageDraft, skipKey, type Wait } from './draft.ts';
import { resemblesRelease } from './misconfigured.ts';
import { isRecorded, listAhead } from './revisions.ts';
import { describeVersion } from './text.ts';
import type { ClusterView, Member, NamespaceSurvey, SurveyedMisconfiguration } from './types.ts';

/** A tool applies objects one by one. What the rest of an apply could still put right is reported only after this time. */
export const APPLY_GRACE_MS = 30_000;
/** The GitOps tool of another cluster can be minutes ahead of the one that applies the Release. */
const REMOTE_GRACE_MS = 600_000;
const MAX_NAMED = 3;
const MAX_NAMED_ORDINALS = 10;
/** These are found without a survey of the namespace. */
const MEMBER_REASONS = ['AheadOfStage', 'Skipped', 'Failed', 'NoStage', 'OtherVersion', 'HeldOrdinals', 'OldMatches'];

type Finding = Omit<LeftOut, 'object'>;

/** Nearly every update of a fleet leaves matches behind. They get no Warning, and must not crowd out other entries. */
const isRoutine = ({ reason }: Finding): boolean => reason === 'OldMatches';

interface Search {
  draft: Draft;
  /** By object. An entry that is stored needs no grace period again, so that an edit does not hide it. */
  stored: ReadonlyMap<string, LeftOut>;
  isSameVersion: boolean;
  found: Map<string, Finding>;
  /** How many objects that are not stored cannot be judged now. They may be counted beyond the end of the list. */
  unsure: number;
}

/** Updates the status, adds a Warning for new entries, and returns `wait` with a mention of all of them. */
export function reportLeftOut(draft: Draft, wait: Wait): Wait {
  const { leftOut: before = [], leftOutCount = 0, version } = draft.release.status ?? {};
  const stored = new Map(before.map((entry) => [entry.object, entry]));
  const isSameVersion = version === draft.status.version;
  const search: Search = { draft, stored, isSameVersion, found: new Map(), unsure: 0 };
  findMembers(search);
  for (const cluster of draft.clusters) searchCluster(search, cluster);
  const all = [...search.found].map(([object, { reason, message }]) => ({ object, reason, message }));
  all.sort(
    (left, right) => Number(isRoutine(left)) - Number(isRoutine(right)) || (left.object < right.object ? -1 : 1),
  );
  const listed = all.slice(0, MAX_LEFT_OUT);
  const unlisted = isSameVersion ? Math.min(leftOutCount - before.length, search.unsure) : 0;
  const count = Math.max(all.length, Math.min(leftOutCount, all.length + unlisted));
  Object.assign(draft.status, { leftOut: listed, leftOutCount: count || undefined });
  const added = listed.filter(
    (entry) => !isRoutine(entry) && (!isSameVersion || stored.get(entry.object)?.reason !== entry.reason),
  );
  if (added.length > 0) {
    const text = truncateList(added, MAX_NAMED, ({ object, message }) => `${object} (${message})`);
    draft.events.push({ type: 'Warning', reason: 'LeftOut', message: formatStatusMessage(`Left out: ${text}`) });
  }
  return mention(draft, wait, listed, count);
}

function mention(draft: Draft, wait: Wait, listed: LeftOut[], count: number): Wait {
  if (listed.length === 0) return wait;
  const isCompleted = wait.reason === 'ReleaseCompleted';
  // The message of a completed release names these itself, and the skipped clusters too.
  const behind = new Set(draft.stages.flatMap((stage) => listLeftBehind(draft, stage)).map(({ id }) => id));
  const isNamed = ({ object, reason }: LeftOut): boolean => behind.has(object) || reason === 'SkippedCluster';
  if (listed.every((entry) => isCompleted && isNamed(entry))) return wait;
  const names = listed.slice(0, MAX_NAMED).map(({ object, reason }) => `${object} (${reason})`);
  const text = `Left out: ${names.join(', ')}${count > names.length ? ` and ${count - names.length} more` : ''}`;
  // Events, and so notifications, have only the message.
  if (isCompleted) return { ...wait, message: `${wait.message}. ${text}` };
  return { ...wait, detail: wait.detail === undefined ? text : `${wait.detail}. ${text}` };
}

const prefixOf = (cluster: string): string => (cluster === LOCAL_CLUSTER ? '' : `${cluster}/`);

/** Returns `<kind>/<name>`, or undefined unless `id` is that of an object in the cluster. */
function idWithin(cluster: string, id: string): string | undefined {
  const rest = id.slice(prefixOf(cluster).length);
  return id.startsWith(prefixOf(cluster)) && rest.split('/').length === 2 ? rest : undefined;
}

const isSettled = ({ nowMs }: Draft, cluster: string, editedAtMs: number): boolean =>
  nowMs - editedAtMs >= (cluster === LOCAL_CLUSTER ? APPLY_GRACE_MS : REMOTE_GRACE_MS);

function findMembers(search: Search): void {
  const { draft, found } = search;
  const ahead = new Set(listAhead(draft));
  const check = (member: Member, stage: StageDraft | undefined): void => {
    if (ahead.has(member)) {
      const message = `It runs the version before its stage ${stage?.spec.name}, because it is new or a user let it`;
      found.set(member.id, { reason: 'AheadOfStage', message });
    }
    const stored = search.isSameVersion ? search.stored.get(member.id) : undefined;
    // Each edit, also that of an autoscaler, makes a member `Pending` for a moment.
    const isUnsure = member.state === 'Pending' && draft.records.has(member.id);
    const finding = isUnsure
      ? stored
      : (judgeMember(draft, member, stage, stored !== undefined) ?? findOldServers(draft, member, stage));
    if (finding !== undefined) found.set(member.id, finding);
    else if (isUnsure) search.unsure += 1;
  };
  for (const stage of draft.stages) for (const member of stage.allMembers) check(member, stage);
  for (const member of draft.allUnmatched) check(member, undefined);
}

/** Until its stage has passed, a member with one of these problems blocks the release, which names it. */
function judgeMember(
  draft: Draft,
  member: Member,
  stage: StageDraft | undefined,
  isStored: boolean,
): Finding | undefined {
  if (stage === undefined ? !draft.status.completionTime : stage.status.phase !== 'Passed') return undefined;
  const { id, cluster, state, gate, cause, stable } = member;
  // Such a member may have the annotation or the labels of the next version already.
  const isReleased =
    stable !== undefined && draft.records.get(id)?.revision === stable && !hasOpenUpdate(draft, member);
  const isDone = isReleased || (hasVersion(draft, member) && (state === 'Current' || state === 'Updated'));
  if (!isDone && (draft.skipped.has(id) || draft.skipped.has(skipKey('cluster', cluster))))
    return { reason: 'Skipped', message: 'It was skipped, and is not updated to this version' };
  if (!isDone && state === 'Failed' && (gate !== undefined || member.kind === 'ComputeNode'))
    return { reason: 'Failed', message: `Its update has failed: ${cause}` };
  if (state !== 'Unmanaged' && (isReleased || (stage !== undefined && hasVersion(draft, member)))) return undefined;
  if (!isStored && !isSettled(draft, cluster, findEditTime(draft, member))) return undefined;
  if (state === 'Unmanaged') return { reason: 'Unmanaged', message: `Holdfast cannot update it: ${cause}` };
  if (stage === undefined) return { reason: 'NoStage', message: 'No entry of spec.stages matches it' };
  const message = `Stage ${stage.spec.name} has passed without it: its ${MEMBER_VERSION_ANNOTATION} is ${describeVersion(member)}`;
  return { reason: 'OtherVersion', message };
}

function findOldServers(draft: Draft, member: Member, stage: StageDraft | undefined): Finding | undefined {
  if (stage?.status.phase !== 'Passed' || !isRecorded(draft, member)) return undefined;
  if (member.heldOrdinals) {
    const message = `These ordinals are held at another version: ${truncateList(member.heldOrdinals, MAX_NAMED_ORDINALS, String)}`;
    return { reason: 'HeldOrdinals', message };
  }
  return member.oldServers ? { reason: 'OldMatches', message: 'Matches of another version still run' } : undefined;
}

/** The restart of a VM can be due, or can fail, while its revision is the recorded one. */
const hasOpenUpdate = (draft: Draft, member: Member): boolean =>
  hasVersion(draft, member) && member.state !== 'Current';

function findEditTime({ clusters }: Draft, { id, cluster, createdAtMs }: Member): number {
  const survey = clusters.find(({ name }) => name === cluster)?.survey;
  return survey?.find(idWithin(cluster, id) ?? '')?.editedAtMs ?? createdAtMs;
}

function searchCluster(search: Search, { name, state, survey }: ClusterView): void {
  const { draft, stored, found } = search;
  const key = skipKey('cluster', name);
  if (name !== LOCAL_CLUSTER && !draft.stages.some(({ spec }) => clustersOf(spec).includes(name)))
    found.set(key, { reason: 'UnusedCluster', message: 'No entry of spec.stages names it in its clusters' });
  else if (draft.skipped.has(key) && (state === 'failed' || (state === 'connecting' && stored.has(key))))
    found.set(key, { reason: 'SkippedCluster', message: 'It was skipped, and its members cannot be read' });
  if (survey !== undefined) {
    findFormerMembers(search, name, survey);
    for (const misconfiguration of survey.misconfigured)
      if (isMeantForRelease(search, name, survey, misconfiguration))
        found.set(`${prefixOf(name)}${misconfiguration.id}`, misconfiguration);
  } else if (search.isSameVersion) {
    // Neither a lost watch nor a restart of the controller may change the list.
    search.unsure = Number.POSITIVE_INFINITY;
    const isUnknown = ({ object, reason }: LeftOut): boolean =>
      idWithin(name, object) !== undefined && (state !== 'ready' || !MEMBER_REASONS.includes(reason));
    for (const entry of [...stored.values()].filter(isUnknown)) found.set(entry.object, entry);
  }
}

/** To remove the label and the version between two releases is the way to leave for good. */
function findFormerMembers(search: Search, cluster: string, survey: NamespaceSurvey): void {
  const { draft, stored, isSameVersion, found } = search;
  const { revisions = [], completionTime } = draft.release.status ?? {};
  const known = [...stored.values()].filter(({ reason }) => isSameVersion && reason === 'LabelRemoved');
  const recorded = isSameVersion && completionTime !== undefined ? [] : revisions.map(({ member }) => member);
  const sinceMs = Date.parse(draft.status.startTime ?? '') - APPLY_GRACE_MS;
  const message = `Its label ${RELEASE_LABEL} was removed during this version, so its updates no longer wait`;
  for (const id of [...recorded, ...known.map(({ object }) => object)]) {
    if (draft.membersById.has(id)) continue;
    const workload = survey.find(idWithin(cluster, id) ?? '');
    if (workload?.hasLabel !== false) continue;
    const hadVersion = draft.records.get(id)?.revision !== undefined;
    if (hadVersion || workload.editedAtMs >= sinceMs || known.some(({ object }) => object === id))
      found.set(id, { reason: 'LabelRemoved', message });
  }
}

function isMeantForRelease(
  search: Search,
  cluster: string,
  survey: NamespaceSurvey,
  misconfiguration: SurveyedMisconfiguration,
): boolean {
  const { draft } = search;
  const {
    metadata: { name },
    spec,
  } = draft.release;
  const id = `${prefixOf(cluster)}${misconfiguration.id}`;
  const { release: written } = misconfiguration;
  const isStored = search.stored.has(id);
  const wasMember = draft.records.has(id);
  const hasSameVersion = misconfiguration.version === spec.version;
  if (written === undefined)
    return isStored || wasMember || hasSameVersion || survey.releases?.every((each) => each === name) === true;
  if (written.toLowerCase() === name) return true;
  if (survey.releases === undefined || survey.releases.includes(written)) return false;
  // Any other name may be that of a Release in another cluster.
  const isAlike = resemblesRelease(written, name, hasSameVersion);
  return isStored || ((isAlike || wasMember) && isSettled(draft, cluster, misconfiguration.editedAtMs));
}
