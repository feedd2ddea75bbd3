/** What begins a rebuild: a requested start or restart, or an abort. It then takes the steps of a restore in place. */

import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeStatus, Power } from '../../../crds/compute/compute-node-status.ts';
import type { Cause } from '../../cause.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { pointsAtAnotherVmsDisk } from '../disks/disk.ts';
import { type Instance, isPlaced, type PlacedVm, type Vm } from '../observation.ts';
import { undoableDisks } from '../restore/earlier-disks.ts';
import { NO_COMMAND_YET, requestRecovery } from '../restore/fence.ts';
import { findRefusal } from '../restore/in-place.ts';
import { nextPower } from '../restore/new-placement.ts';
import { describeShutdown, RECOVERING } from '../restore/recover.ts';
import { restoreStateOf } from '../restore/state.ts';
import { allowsRebuild, buildOf, describeImage, idOf, isFilling, isImporting } from './source.ts';
import { isReturnDeferred, isStoppingForRebuild, needsOtherDisk, rebuildStateOf, wantedBuild } from './state.ts';

/** A string says why the rebuild cannot begin. */
type Result = ComputeNodeStatus | string;

/** Takes the VM from before the request `power`, which must come from a command or the spec. */
export function rebuildForRequest(vm: ComputeNode, power: Power, isUntested?: boolean): Result {
  const { power: before, phase, placement } = vm.status ?? {};
  if (before === undefined || power.sequence === before.sequence || power.state !== 'Running') return {};
  const hasFailed = phase === 'Failed' || phase === 'Lost';
  const restart = power.restart?.sequence === power.sequence ? power.restart : undefined;
  // A CD is for rescuing the present disk. And the kubelet would cut the power, which fallback None does not allow.
  const boots = restart
    ? !restart.cd && restart.fallback === 'Hard'
    : before.state === 'Stopped' || phase === 'Stopped' || hasFailed;
  const isDue = needsOtherDisk(vm) || (allowsRebuild(vm) && isImporting(vm) && hasFailed);
  return boots && isDue && placement?.state === 'Bound' ? begin(vm, isUntested) : {};
}

/** An import that needs more room than Holdfast has guessed starts over, with a larger claim. */
export const rebuildForRoom = (vm: ComputeNode, roomBefore: number | undefined): Result =>
  isImporting(vm) && vm.status?.imageSizeGiB !== roomBefore ? begin(vm) : {};

/** The step that follows checks the rest while the guest still runs, and otherwise cancels the rebuild. */
function begin(stored: ComputeNode, isUntested?: boolean): Result {
  if (!isPlaced(stored) || isTerminating(stored) || pointsAtAnotherVmsDisk(stored)) return 'The VM has no disk to keep';
  const vm = stored as PlacedVm;
  const { placement, recovery: last, root } = vm.status;
  const target = idOf(wantedBuild(vm));
  if (isStoppingForRebuild(vm) && last?.target === target) return {};
  const { request, stage } = restoreStateOf(vm);
  const isRestoring = request !== 'none' ? !isStoppingForRebuild(vm) : stage === 'copyingInPlace' && !isImporting(vm);
  if (isRestoring) return 'The VM is being restored';
  const recovery = {
    ...requestRecovery(last, placement.node),
    cause: 'Rebuild' as const,
    target,
    isChecked: undefined,
    lastCommandAt: last?.lastCommandAt ?? NO_COMMAND_YET,
  };
  const summary = { ...RECOVERING, message: describeShutdown(recovery), stepError: undefined };
  return { recovery, root: root && { ...root, current: { ...root.current, isUntested } }, ...summary };
}

export const findRebuildObstacle = (vm: PlacedVm, instance: Instance): string | undefined =>
  findRefusal(vm, instance, isFilling(vm));

/** An abort waits for an obstacle to pass, because nobody repeats it. */
export function beginReturn(vm: ComputeNode, instance: Instance | undefined): Result {
  if (instance === undefined) return `Cluster ${vm.status?.placement?.cluster} does not respond`;
  if (instance.node === 'Ready' && instance.runtime === undefined) return 'The node agent is not ready';
  return findRebuildObstacle(vm as PlacedVm, instance) ?? begin(vm);
}

/** The request that began a rebuild is still open, unless an agent has answered it. A Release follows it by its number. */
export const powerForNewPod = ({ status: { power } }: Vm): Power =>
  power.observedSequence === power.sequence ? { ...power, sequence: power.sequence + 1 } : power;

export const cancelRebuild = (vm: PlacedVm, message?: string): ComputeNodeStatus => ({
  recovery: { ...vm.status.recovery!, phase: 'Cancelled', message },
  power: vm.status.power.observedSequence === vm.status.power.sequence ? nextPower(vm) : vm.status.power,
});

/** Begins the return of an abort once that is possible, and cancels a rebuild to what is no longer wanted. */
export function followRebuild(vm: Vm, instance: Instance | undefined): ComputeNodeStatus {
  const { root, recovery } = vm.status;
  if (!isPlaced(vm) || root === undefined || isTerminating(vm)) return {};
  const target = idOf(wantedBuild(vm));
  const isReturning = root.returnsTo === target && needsOtherDisk(vm);
  const result = isReturning && !isReturnDeferred(vm) ? beginReturn(vm, instance) : '';
  if (typeof result !== 'string') return result;
  const isStale = isStoppingForRebuild(vm) && recovery?.target !== target;
  return { ...(isStale && cancelRebuild(vm)), root: isReturning ? root : { ...root, returnsTo: undefined } };
}

export const RETURN_BLOCKED = 'ReturnBlocked';

export function explainAbort(vm: PlacedVm, instance: Instance): Cause | undefined {
  const [state, image] = [rebuildStateOf(vm), describeImage(wantedBuild(vm))];
  const { metadata, status } = vm;
  const { cause, message } = status.recovery ?? {};
  const hasBegun = status.root?.returnsTo === undefined || isStoppingForRebuild(vm);
  const refusal = status.stepError?.reason === RETURN_BLOCKED ? status.stepError.message : message;
  const obstacle = isReturnDeferred(vm) ? refusal : !hasBegun && beginReturn(vm, instance);
  const wait = hasBegun ? cause === 'Rebuild' && message : obstacle;
  const reason = typeof obstacle === 'string' ? RETURN_BLOCKED : 'Returning';
  const detail = typeof wait === 'string' ? `. ${wait}` : '';
  if (state === 'returning') return { reason, message: `After an abort, the VM returns to ${image}${detail}` };
  if (state !== 'aborted') return undefined;
  return {
    reason: 'Aborted',
    message: `After an abort, the VM stays on ${image}, and declines the image and user data of its spec. Change them, or run holdfast vm retry ${metadata.name} -n ${metadata.namespace}${detail}`,
  };
}

/** With `mayWait`, an abort is never refused. */
export function applyAbort(vm: ComputeNode, instance: Instance | undefined, mayWait = true): Result {
  const { root: before } = vm.status ?? {};
  if (before === undefined || rebuildStateOf(vm) === 'none') return {};
  const abortedId = idOf(buildOf(vm.spec));
  // During an import, the way back can lead to the very image that a revert has named.
  const isNamed = idOf(wantedBuild({ ...vm, status: { ...vm.status, root: { ...before, abortedId } } })) === abortedId;
  const root = isNamed ? before : { ...before, abortedId };
  const aborted = { ...vm, status: { ...vm.status, root } };
  if (!needsOtherDisk(aborted)) return { root };
  const accepted = { root: { ...root, returnsTo: idOf(wantedBuild(aborted)) } };
  const result = beginReturn({ ...vm, status: { ...vm.status, ...accepted } }, instance);
  if (typeof result !== 'string') return { ...accepted, ...result };
  return mayWait ? accepted : result;
}

export const applyRetry = ({ status }: ComputeNode): ComputeNodeStatus => ({
  root: status?.root && { ...status.root, abortedId: undefined, returnsTo: undefined },
});

/** True if `undoRestore` means an abort, because no restore has come after the rebuild. */
export function undoesRebuild(vm: ComputeNode): boolean {
  if (isStoppingForRebuild(vm) || isImporting(vm)) return allowsRebuild(vm);
  const isRestored = undoableDisks(vm) !== undefined || restoreStateOf(vm).request !== 'none';
  return !isRestored && ['rebuilding', 'rebuilt', 'returning'].includes(rebuildStateOf(vm));
}
