/** Admits the members of a stage, empty ones first and then by name, inside its windows and up to `maxConcurrent`. */
import type { Slot } from '../../crds/release/status.ts';
import { resolveIntOrPercent } from '../util/int-or-percent.ts';
import { formatRfc3339 } from '../util/timestamps.ts';
import { findOtherVersions } from './blockers.ts';
import {
  type Draft,
  hasVersion,
  type Order,
  type StageDraft,
  skipKey,
  skipsChecks,
  timeOf,
  type Wait,
} from './draft.ts';
import { listResumable, resumeMembers } from './member-steps.ts';
import { finishWithdrawal, sortEmptyFirst, toSlot, withdrawAdmissions } from './occupied-members.ts';
import { restartOf } from './rebuilds.ts';
import { isRecorded } from './revisions.ts';
import { holdServingVms, waitForVmsOut } from './serving-vms.ts';
import { commandFor, listMembers } from './text.ts';
import type { Member } from './types.ts';
import { findWindow, type WindowState } from './windows.ts';

/** A VM that only waits for an upgrade of Holdfast has nothing to roll back, and must not lose its windows. */
const isAdmissible = (draft: Draft, member: Member): boolean =>
  member.state === 'Waiting' && isRecorded(draft, member) && !(draft.status.rollback && member.cause !== undefined);

export const listAdmissible = (draft: Draft, { members }: StageDraft): Member[] =>
  members.filter((member) => isAdmissible(draft, member));

const admissionOf = (draft: Draft, member: Member, notAfterMs?: number): Order =>
  member.kind === 'ComputeNode' ? restartOf(draft, member, notAfterMs) : { member, verb: 'admit', notAfterMs };

/**
 * A slot is stored before its Command is created, and kept until the member is seen to be done. Counting only the members
 * that are seen updating would miss a Command on its way, and trust a cache that may be behind.
 */
export function freeSlots(draft: Draft): void {
  const unread = draft.clusters.filter(({ state }) => state !== 'ready').map(({ name }) => name);
  const isTaken = ({ member: id, cluster, uid, generation, revision }: Slot): boolean => {
    const member = draft.membersById.get(id);
    if (member === undefined) return unread.includes(cluster);
    if (member.uid !== uid) return false;
    if (member.generation < generation || member.state === 'Pending' || member.state === 'Updating') return true;
    return member.state === 'Waiting' && member.revision === revision;
  };
  draft.status.admitted = draft.status.admitted
    ?.filter(isTaken)
    .flatMap((slot) => finishWithdrawal(slot, draft.membersById.get(slot.member)));
}

/** Includes members that a user has let go ahead. */
export function listUpdating({ status }: Draft, { members }: StageDraft): Member[] {
  const slots = new Set(status.admitted?.map(({ member }) => member));
  return members.filter(({ id, state }) => state === 'Updating' || slots.has(id));
}

/** Returns undefined once no member is updating or waiting for it. */
export function admitMembers(draft: Draft, stage: StageDraft): Wait | undefined {
  const waiting = listAdmissible(draft, stage);
  const window = waiting.length > 0 ? findStageWindow(draft, stage) : undefined;
  if (window?.isOpen === false) {
    stage.status.nextWindowTime = formatRfc3339(window.opensAtMs);
    if (!stage.members.some(({ state }) => state === 'Updating')) return waitForWindow(draft, stage, window.opensAtMs);
  } else fillSlots(draft, stage, waiting, window?.closesAtMs);
  return waitForUpdates(draft, stage) ?? waitForVmsOut(draft, stage, waiting);
}

function findStageWindow(draft: Draft, { spec }: StageDraft): WindowState | undefined {
  const isAnyTime =
    spec.windows === undefined || skipsChecks(draft) || draft.skipped.has(skipKey('windows', spec.name));
  return isAnyTime ? undefined : findWindow(spec.windows ?? [], draft.nowMs);
}

/** Its rollout has begun, and has yet to report a gate. It keeps its turn, or the fix of a failed member would be overtaken. */
const isStarting = (draft: Draft, member: Member): boolean =>
  member.state === 'Pending' && member.revision !== undefined && hasVersion(draft, member);

function chooseNext(draft: Draft, stage: StageDraft, waiting: Member[], updating: Set<Member>, free: number): Member[] {
  if (free <= 0) return [];
  const candidates = new Set(waiting);
  const isNext = (member: Member): boolean =>
    !updating.has(member) && (candidates.has(member) || isStarting(draft, member));
  const queue = sortEmptyFirst(stage.members.filter(isNext));
  const held = new Set(holdServingVms(draft, stage, queue).held);
  return queue
    .filter((member) => !held.has(member))
    .slice(0, free)
    .filter((member) => candidates.has(member));
}

/** How many members of the stage may update at once. Unlike a workload, a VM serves nobody meanwhile. */
export function resolveMaxConcurrent({ status }: Draft, { spec, members }: StageDraft): number {
  const isFast =
    status.fastRollback && members.every(({ kind, state }) => kind !== 'ComputeNode' || state === 'Current');
  return resolveIntOrPercent(isFast ? '100%' : (spec.maxConcurrent ?? 1), members.length, 'up') ?? 1;
}

export function fillSlots(draft: Draft, stage: StageDraft, waiting: Member[], notAfterMs?: number): void {
  const updating = new Set(listUpdating(draft, stage));
  const limit = resolveMaxConcurrent(draft, stage);
  const next = chooseNext(draft, stage, waiting, updating, limit - updating.size);
  draft.status.admitted = [...(draft.status.admitted ?? []), ...next.map(toSlot)];
  if (next.length > 0) stage.status.startTime ??= timeOf(draft);
  const leaving = new Set(draft.status.admitted.flatMap(({ member, withdrawing }) => (withdrawing ? member : [])));
  for (const member of [...waiting.filter((each) => updating.has(each) && !leaving.has(each.id)), ...next])
    draft.orders.push(admissionOf(draft, member, notAfterMs));
  withdrawAdmissions(draft, stage.members, waiting, updating.size <= limit);
}

function waitForWindow(draft: Draft, stage: StageDraft, opensAtMs: number): Wait {
  const { name } = stage.spec;
  return {
    reason: 'WaitingForWindow',
    message: withOtherVersions(draft, stage, `The next window of stage ${name} opens at ${formatRfc3339(opensAtMs)}`),
    hint: `update the stage now with ${commandFor(draft, 'skip', 'WaitingForWindow')}`,
    verbs: ['skip'],
    skips: [skipKey('windows', name)],
    untilMs: opensAtMs,
  };
}

export function waitForUpdates(draft: Draft, stage: StageDraft): Wait | undefined {
  const updating = listUpdating(draft, stage);
  if (updating.length === 0) return undefined;
  const isResuming = resumeMembers(draft, stage).length > 0;
  if (!isResuming && updating.every(({ state, cause }) => state === 'Updating' && cause !== undefined))
    return waitForPausedMembers(draft, stage, updating);
  const occupied = stage.members.filter(({ waitsForPlayers }) => waitsForPlayers);
  const players = `for the players of ${listMembers(occupied)}`;
  if (updating.every(({ waitsForPlayers }) => waitsForPlayers))
    return {
      reason: 'WaitingForPlayers',
      message: withOtherVersions(draft, stage, `Stage ${stage.spec.name} waits ${players}`),
    };
  // Those that need a user come first, so that they are named.
  const named = updating
    .filter(({ waitsForPlayers }) => !waitsForPlayers)
    .toSorted((left, right) => Number(right.cause !== undefined) - Number(left.cause !== undefined));
  const rest = occupied.length === 0 ? '' : `, and waits ${players}`;
  const message = withOtherVersions(draft, stage, `Stage ${stage.spec.name} is updating ${listMembers(named)}${rest}`);
  // Without a controller in its cluster, a member keeps its slot for good.
  const skips = updating.every(({ state }) => state === 'Pending') ? updating.map(({ id }) => id) : undefined;
  return { reason: 'UpdatingMembers', message, skips };
}

function waitForPausedMembers(draft: Draft, { spec: { name } }: StageDraft, paused: Member[]): Wait {
  const wait: Wait = {
    reason: 'PausedByMember',
    message: `Stage ${name} waits for a user to go on with ${listMembers(paused)}`,
  };
  if (listResumable(draft, paused).length === 0) return wait;
  const hint = `end their pause steps with ${commandFor(draft, 'resume', 'PausedByMember')}, or those of the whole stage with ${commandFor(draft, 'skip', 'PausedByMember')}`;
  return { ...wait, hint, verbs: ['resume', 'skip'], skips: [skipKey('pauses', name)] };
}

/** A forgotten member should be noticed before the window, and not after all the others. */
function withOtherVersions(draft: Draft, stage: StageDraft, message: string): string {
  const others = findOtherVersions(draft, stage);
  return others === undefined ? message : `${message}. ${others.message}`;
}
