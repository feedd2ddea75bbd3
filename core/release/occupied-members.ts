/**
 * Passes the slot of a member that only waits for players to one that can update. The first could go on at any moment,
 * so it keeps the slot until its own status shows that it waits for admission again.
 */
import type { Slot } from '../../crds/release/status.ts';
import type { Draft } from './draft.ts';
import type { Member } from './types.ts';

/** As within a workload. One that has begun leads its group, so that few have begun at a time. A VM that is down is first. */
export function sortEmptyFirst(members: Member[]): Member[] {
  const rank = ({ waitsForPlayers, gate, kind, isAvailable }: Member): number =>
    kind === 'ComputeNode' && !isAvailable ? -1 : 2 * Number(waitsForPlayers === true) + Number(gate !== 'Admitted');
  return members.toSorted((left, right) => rank(left) - rank(right));
}

/** A cache can still show the member as it was before the last decision about its slot. */
const isNewer = ({ sequence = 0 }: Member, slot: Slot): boolean => sequence > (slot.sequence ?? 0);

/** Pods that have yet to pass the member's canary steps keep its slot, or a bad version would reach one more member. */
const needsNoSlot = ({ waitsForPlayers, hasUpdatedPods, step }: Member): boolean =>
  waitsForPlayers === true && (!hasUpdatedPods || step === undefined);

/** Ends a withdrawal that has taken effect. Players may have left in the meantime, so the member is judged again. */
export function finishWithdrawal(slot: Slot, member: Member | undefined): Slot[] {
  if (!slot.withdrawing || member?.state !== 'Waiting' || !isNewer(member, slot)) return [slot];
  return needsNoSlot(member) ? [] : [{ ...slot, sequence: member.sequence, withdrawing: undefined }];
}

export const toSlot = ({ id, cluster, uid, generation, revision, sequence }: Member): Slot => ({
  member: id,
  cluster,
  uid,
  generation,
  revision,
  sequence,
});

/**
 * Withdraws one admission for each of `waiting` that could update, but has no slot. A member that has recovered from a
 * failure updates without a slot, and gets one for this only `isWithinLimit`.
 */
export function withdrawAdmissions(draft: Draft, members: Member[], waiting: Member[], isWithinLimit: boolean): void {
  const slots = new Map(draft.status.admitted?.map((slot) => [slot.member, slot]));
  const needed = waiting.filter(({ id, waitsForPlayers }) => !waitsForPlayers && !slots.has(id)).length;
  const isAsked = ({ id }: Member): boolean => slots.get(id)?.withdrawing === true;
  const mayBeAsked = (member: Member): boolean => {
    const slot = slots.get(member.id);
    return slot === undefined ? isWithinLimit : !slot.withdrawing && isNewer(member, slot);
  };
  const holders = members.filter((each) => each.state === 'Updating' && each.gate === 'Admitted' && needsNoSlot(each));
  for (const member of [...holders.filter(isAsked), ...holders.filter(mayBeAsked)].slice(0, needed)) {
    if (!isAsked(member)) slots.set(member.id, { ...toSlot(member), withdrawing: true });
    draft.orders.push({ member, verb: 'admit', withdraw: true, isLate: true });
  }
  draft.status.admitted = [...slots.values()];
}
