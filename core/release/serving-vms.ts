/** Keeps a Release from restarting a VM that serves while it has others out of service. Slots count only one stage. */
import { type Draft, membersOf, type StageDraft, skipKey, type Wait } from './draft.ts';
import { listFailed, resolveMaxFailed } from './failures.ts';
import { changeOf } from './revisions.ts';
import { commandFor, listMembers } from './text.ts';
import type { Member } from './types.ts';

const isServingVm = ({ kind, isServing }: Member): boolean => kind === 'ComputeNode' && isServing;

/**
 * Returns the VMs of `queue` that must wait, and those that they wait for. A VM that is down and has yet to get the version
 * holds only the last one that serves, because the version may be its fix.
 */
export function holdServingVms(draft: Draft, stage: StageDraft, queue: Member[]): { held: Member[]; out: Member[] } {
  const queued = queue.filter(isServingVm);
  if (queued.length === 0) return { held: [], out: [] };
  const counts = ({ kind, id }: Member): boolean => kind === 'ComputeNode' && !draft.skipped.has(skipKey('down', id));
  const isDown = (vm: Member): boolean => !vm.isAvailable && (changeOf(draft, vm) ?? 'Created') !== 'Created';
  const out = draft.stages.flatMap((each) => {
    const failed = listFailed(draft, each.members);
    const excess = new Set(failed.length > resolveMaxFailed(each) ? failed : []);
    const isOut = (vm: Member): boolean =>
      vm.state === 'Updating' ? each !== stage : isDown(vm) && (vm.state === 'Current' || excess.has(vm));
    return each.members.filter((vm) => counts(vm) && isOut(vm));
  });
  if (out.length > 0) return { held: queued, out };
  const vms = membersOf(draft.stages);
  const down = vms.filter((vm) => counts(vm) && isDown(vm));
  const admitted = new Set(draft.status.admitted?.map(({ member }) => member));
  const serving = vms.filter((vm) => isServingVm(vm) && vm.state !== 'Updating' && !admitted.has(vm.id));
  return { held: down.length > 0 ? queued.slice(Math.max(0, serving.length - 1)) : [], out: down };
}

export function waitForVmsOut(draft: Draft, stage: StageDraft, waiting: Member[]): Wait | undefined {
  const { held, out } = holdServingVms(draft, stage, waiting);
  if (held.length === 0) return undefined;
  const reason = out.every(({ state }) => state === 'Updating') ? 'UpdatingMembers' : 'MemberUnavailable';
  return {
    reason,
    message: `Stage ${stage.spec.name} waits for ${listMembers(out)} to be ready before it restarts ${listMembers(held, () => undefined)}`,
    hint: `go on regardless with ${commandFor(draft, 'skip', reason)}`,
    verbs: ['skip'],
    skips: out.map(({ id }) => skipKey('down', id)),
  };
}
