/** Completes a Release's status with its counts and conditions, and announces what has changed. */
import type { Condition } from '../../crds/kubernetes.ts';
import { MAX_MEMBER_RECORDS } from '../../crds/release/constants.ts';
import type { MemberCounts, MemberRecord, ReleaseStatus } from '../../crds/release/status.ts';
import { offerReleaseCommands } from '../outcome/commands.ts';
import { listWaits } from '../outcome/waiting.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { findCondition, stampConditions } from '../util/conditions.ts';
import type { EventNote } from '../util/events.ts';
import { listUpdating } from './admission.ts';
import { judgeAttention } from './attention.ts';
import {
  announce,
  clustersOf,
  type Draft,
  describeWait,
  findCurrentStage,
  hasVersion,
  type StageDraft,
  summarizeWait,
  type Wait,
} from './draft.ts';
import { listFailed, nameMembersWithWorlds } from './failures.ts';
import { PHASE_BY_REASON, type ReleaseReason } from './reasons.ts';
import { isReverted } from './revisions.ts';
import type { Member } from './types.ts';

/** A tool applies a Release and its members one by one, and kstatus would take a moment's gap for a failure. */
const STALLED_AFTER_MS = 60_000;
/** Pods can take minutes to start, and GitOps tools in other clusters minutes to apply a commit. */
const DELAYS_MS: Partial<Record<ReleaseReason, number>> = {
  InvalidSpec: 0,
  MemberUnavailable: 600_000,
  VersionMismatch: 600_000,
};

const EVENT_TYPES: Partial<Record<ReleaseReason, EventNote['type']>> = {
  PausedByUser: 'Normal',
  PausedByStage: 'Normal',
  PausedByMember: 'Normal',
  WaitingForWindow: 'Normal',
  WaitingForMatches: 'Normal',
  ReleaseCompleted: 'Normal',
};

export function finishStatus(draft: Draft, wait: Wait): ReleaseStatus {
  const { status, release, nowMs } = draft;
  const previous = release.status ?? {};
  for (const stage of draft.stages) countMembers(draft, stage);
  status.observedGeneration = release.metadata.generation;
  status.phase = PHASE_BY_REASON[wait.reason];
  status.currentStage = findCurrentStage(draft)?.spec.name;
  status.unavailableClusters = draft.clusters.flatMap((cluster) => {
    if (cluster.state === 'failed') return { name: cluster.name, reason: cluster.reason, message: cluster.message };
    const stored = previous.unavailableClusters?.find(({ name }) => name === cluster.name);
    return cluster.state === 'connecting' && stored ? stored : [];
  });
  const knownHosts = (release.spec.clusters ?? []).flatMap(({ name, kubeconfigSecret: secret }) => {
    const hosts = draft.clusters.find((each) => each.name === name)?.hosts;
    return hosts ? { secret, hosts } : (previous.knownHosts?.find((each) => each.secret === secret) ?? []);
  });
  status.membersWithWorlds = nameMembersWithWorlds(draft);
  status.knownHosts = knownHosts.length > 0 ? knownHosts : undefined;
  // A new version has the whole time again.
  const carried = previous.version === status.version ? (previous.conditions ?? []) : [];
  const conditions = listConditions(wait, carried, nowMs);
  status.conditions = stampConditions(
    { metadata: release.metadata, status: { conditions: carried } },
    conditions,
    nowMs,
  );
  status.waiting = listWaits(status.conditions, () => ({ summary: summarizeWait(wait), verbs: wait.verbs }));
  status.commands = offerReleaseCommands(status);
  announceWait(draft, wait, carried);
  status.conditions.push(...judgeAttention(draft, wait, carried));
  const revisions = listRecords(draft);
  return { ...omitEmptyLists(status), ...(revisions && { revisions }) };
}

/**
 * Returns the stored list itself if it is up to date. Only the records that the plan has replaced are serialized,
 * because doing that for a thousand would take most of its time.
 */
export function listRecords({ records, release }: Draft): MemberRecord[] | undefined {
  const stored = release.status?.revisions ?? [];
  const next = [...records.values()].slice(-MAX_MEMBER_RECORDS).map((record, index) => {
    const old = stored[index];
    if (record === old) return old;
    const written = omitEmptyLists(record);
    return old !== undefined && canonicalJson(written) === canonicalJson(old) ? old : written;
  });
  if (next.length === 0) return undefined;
  return next.length === stored.length && next.every((record, index) => record === stored[index]) ? stored : next;
}

/**
 * Keeps the last counts while a cluster cannot be read. A member is `Pending` for a moment after each edit, so it keeps
 * its place in the counts: otherwise an autoscaler would add history to a release that only waits.
 */
function countMembers(draft: Draft, stage: StageDraft): void {
  const { status, clusters, spec } = stage;
  if (clusters.every(({ state }) => state === 'ready')) Object.assign(status, count(draft, stage, status));
  const names = clustersOf(spec);
  if (names.length === 1) {
    delete status.clusters;
    return;
  }
  status.clusters = names.flatMap((name) => {
    const last = status.clusters?.find((each) => each.name === name);
    if (!clusters.some((each) => each.name === name && each.state === 'ready')) return last ?? [];
    const isHere = ({ cluster }: Member): boolean => cluster === name;
    const part = { ...stage, allMembers: stage.allMembers.filter(isHere), members: stage.members.filter(isHere) };
    return { name, ...count(draft, part, last) };
  });
}

function count(draft: Draft, stage: StageDraft, last: MemberCounts | undefined): MemberCounts {
  const { allMembers } = stage;
  const atVersion = allMembers.filter((member) => hasVersion(draft, member));
  // Nothing waits for a skipped member, so its pods may never have come up.
  const isLeftDown = ({ id, isDown }: Member): boolean => isDown === true && draft.skipped.has(id);
  const done = atVersion.filter(
    (member) =>
      (member.state === 'Updated' || member.state === 'Current') && !isReverted(draft, member) && !isLeftDown(member),
  );
  const pending = atVersion.filter(({ state }) => state === 'Pending');
  const recount = (before: number, certain: Member[], unsure: Member[]): number =>
    Math.max(certain.length, Math.min(before, certain.length + unsure.length));
  return {
    members: allMembers.length,
    updated: recount(last?.updated ?? 0, done, pending),
    updating: listUpdating(draft, stage).length,
    failed: recount(
      last?.failed ?? 0,
      // An abort also reaches the VMs of stages that never began.
      listFailed(draft, allMembers).filter(({ rebuild }) => rebuild !== 'aborted' || stage.status.phase !== 'Pending'),
      pending.filter(({ hadFailed }) => hadFailed),
    ),
  };
}

function listConditions(wait: Wait, previous: Condition[], nowMs: number): Condition[] {
  const phase = PHASE_BY_REASON[wait.reason];
  const cause = { reason: wait.reason, message: describeWait(wait) };
  const blockedSince = findCondition(previous, 'Blocked')?.lastTransitionTime;
  const blockedMs = blockedSince ? nowMs - Date.parse(blockedSince) : 0;
  const isStuck = blockedMs >= (DELAYS_MS[wait.reason] ?? STALLED_AFTER_MS);
  const isStalled = phase === 'Halted' || phase === 'Aborted' || (phase === 'Blocked' && isStuck);
  const whenTrue = (type: string, isTrue: boolean): Condition[] => (isTrue ? [{ type, status: 'True', ...cause }] : []);
  return [
    { type: 'Ready', status: phase === 'Completed' ? 'True' : 'False', ...cause },
    phase === 'Paused'
      ? { type: 'Paused', status: 'True', ...cause }
      : { type: 'Paused', status: 'False', reason: 'NotPaused', message: 'Nothing is paused.' },
    ...whenTrue('Blocked', phase === 'Blocked'),
    ...whenTrue('Stalled', isStalled),
  ];
}

function announceWait(draft: Draft, wait: Wait, previous: Condition[]): void {
  const { status, release } = draft;
  const isStalled = status.conditions?.some(({ type }) => type === 'Stalled');
  const eventType = isStalled ? 'Warning' : EVENT_TYPES[wait.reason];
  const before = previous.find(({ type }) => type === (isStalled ? 'Stalled' : 'Ready'));
  const isNew = before?.reason !== wait.reason || release.status?.currentStage !== status.currentStage;
  const isRepeated =
    wait.reason === 'ReleaseCompleted' && before !== undefined && release.status?.completionTime !== undefined;
  if (eventType !== undefined && isNew && !isRepeated) announce(draft, eventType, wait.reason, wait.message, wait.hint);
}

/** The JSON round trip drops undefined fields, so that the result equals what the API server returns. */
const omitEmptyLists = <T>(status: T): T =>
  JSON.parse(
    JSON.stringify(status, (_, value: unknown) => (Array.isArray(value) && value.length === 0 ? undefined : value)),
  ) as T;
