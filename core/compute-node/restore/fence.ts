/**
 * Decides whether a VM leaves a fenced node without a command. Such a recovery has no backup, so its steps can only give
 * the VM the disks that it has.
 */

import type { Placement } from '../../../crds/compute/allocation.ts';
import type { Recovery } from '../../../crds/compute/recovery.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { pointsAtAnotherVmsDisk } from '../disks/disk.ts';
import { otherSideOf } from '../migration/record.ts';
import { type Instance, isPlaced, type StoredVm, type Vm, type VmObservation } from '../observation.ts';
import { listLostDisks } from './lost-disks.ts';
import { wantedNodeOf } from './overrides.ts';
import { fieldOf } from './record.ts';
import { restoreStateOf } from './state.ts';

/** The field is required, and a command that is older than its value would be ignored. */
export const NO_COMMAND_YET = new Date(0).toISOString();

/** Returns `status.recovery`, with a new recovery if one is due. */
export function followFence(vm: Vm, observation: VmObservation): Recovery | undefined {
  const last = vm.status.recovery;
  if (!isPlaced(vm) || observation.kind !== 'instance') return last;
  if (last?.phase === 'Pending') {
    // A new controller may not have listed the claims yet, and the Node may be gone before the recovery could begin again.
    const obstacle = last.isAutomatic && observation.claims && findReasonToWait(vm, observation);
    return obstacle ? { ...last, phase: 'Cancelled', message: obstacle } : last;
  }
  if (!observation.isOutOfService || !isSettled(vm) || findReasonToWait(vm, observation) !== undefined) return last;
  return {
    ...requestRecovery(last, vm.status.placement.node),
    isAutomatic: true,
    lastCommandAt: last?.lastCommandAt ?? NO_COMMAND_YET,
  };
}

/**
 * Returns `status.fencedNode`, which outlasts the Node and the controller's cache. While the pod exists, the node could
 * still return and start it unseen.
 */
export const recordFence = ({ node }: Placement, instance: Instance): string | undefined =>
  instance.isOutOfService && (instance.node === 'Missing' || instance.pod === undefined) ? node : undefined;

/** A deleted Node that the status records as fenced is out of service, as if the controller had seen it go. */
export const withRecordedFence = ({ status }: StoredVm, instance: Instance): Instance =>
  instance.node === 'Missing' && status.fencedNode === status.placement.node
    ? { ...instance, isOutOfService: true }
    : instance;

/** Keeps what earlier recoveries have recorded about the VM's disks. */
export const requestRecovery = (last: Recovery | undefined, node: string): Omit<Recovery, 'lastCommandAt'> => ({
  ...last,
  sequence: (last?.sequence ?? 0) + 1,
  node,
  phase: 'Pending',
  cause: undefined,
  isAutomatic: undefined,
  backup: undefined,
  powerSequence: undefined,
  message: undefined,
});

/** False while it is open which disks are the VM's. The other side of a migration may have the newest data. */
function isSettled(vm: StoredVm): boolean {
  const { placement, migration, recovery } = vm.status;
  const hasOtherPlacement = (otherSideOf(migration) ?? recovery?.previous) !== undefined;
  return placement.state === 'Bound' && !hasOtherPlacement && !isTerminating(vm) && !pointsAtAnotherVmsDisk(vm);
}

/** Why the VM would wait for a person if its node were fenced. The result continues a sentence after "because". */
export function findReasonToWait(vm: StoredVm, instance: Instance): string | undefined {
  const { request, stage } = restoreStateOf(vm);
  if (request === 'stopping' || stage === 'copying' || stage === 'copyingInPlace') return 'a restore has not ended';
  const lost = listLostDisks(vm, instance);
  if (lost === undefined) return 'the controller has not listed its claims';
  if (lost.length > 0) return `no other node has the data of ${lost.map(fieldOf).join(', ')}`;
  if (vm.spec.recoveryPolicy === 'Manual') return 'spec.recoveryPolicy is Manual';
  return wantedNodeOf(vm) === vm.status.placement.node ? 'spec.placement.nodeName names that node' : undefined;
}
