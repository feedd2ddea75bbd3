/** The VMs to which a version gives a new root disk, and the order in which an abort returns them to their previous ones. */
import { shortHash } from '../util/hash.ts';
import { resolveIntOrPercent } from '../util/int-or-percent.ts';
import type { Draft, Order, StageDraft } from './draft.ts';
import type { Member } from './types.ts';

export const hashSource = ({ images }: Member): string => shortHash(images.join());

/**
 * Like a workload's rollout, a rebuild is open until its stage has passed. The VM cannot tell that: an abort would also
 * return it to a disk that it left months ago.
 */
export const hasOpenRebuild = ({ records }: Draft, member: Member): boolean =>
  member.rebuild !== undefined && records.get(member.id)?.rebuild === hashSource(member);

/** A guest that was ready has not passed its hook or its pause yet. Its disk must not displace the one that an abort needs. */
export function restartOf({ records }: Draft, member: Member, notAfterMs?: number): Order {
  const { testedDisk = member.disk } = records.get(member.id) ?? {};
  return { member, verb: 'restart', notAfterMs, untested: testedDisk !== member.disk || undefined };
}

/** An abort takes back no change of a VM but a rebuild. */
export const canUndoStage = (draft: Draft, { members }: StageDraft): boolean =>
  members.length === 0 || members.some((member) => member.kind !== 'ComputeNode' || hasOpenRebuild(draft, member));

/** It is out of service, or about to be. */
const isOut = ({ rebuild, state, isAvailable, isServing }: Member): boolean =>
  rebuild !== undefined && (state === 'Updating' || !isAvailable || (rebuild === 'returning' && isServing));

export const listVmsOut = ({ members }: StageDraft): Member[] => members.filter(isOut);

/** Whether an abort would take it out of service. */
export const servesNewDisk = (member: Member): boolean =>
  member.rebuild === 'rebuilt' && member.isServing && !isOut(member);

/** The VMs of `open` that must wait for their turn. One that is down costs the pool nothing, so it never waits. */
export function listQueuedReturns({ status }: Draft, stage: StageDraft, open: Member[]): Member[] {
  const running = stage.members.filter((each) => each.rebuild !== undefined && (each.isServing || isOut(each)));
  const maxConcurrent = resolveIntOrPercent(stage.spec.maxConcurrent ?? 1, stage.members.length, 'up') ?? 1;
  // A restart that is on its way can arrive before the abort.
  const isAdmitted = (vm: Member): boolean =>
    vm.rebuild === 'pending' && open.includes(vm) && status.admitted?.some(({ member }) => member === vm.id) === true;
  const out = stage.members.filter((each) => isOut(each) || isAdmitted(each));
  const free = Math.max(1, Math.min(maxConcurrent, running.length - 1)) - out.length;
  // One whose Command is on its way keeps its turn.
  const rank = ({ lastCommand }: Member): number => Number(lastCommand?.spec.verb !== 'abort');
  const healthy = stage.allMembers.filter((member) => servesNewDisk(member) && open.includes(member));
  return healthy.toSorted((left, right) => rank(left) - rank(right)).slice(Math.max(0, free));
}
