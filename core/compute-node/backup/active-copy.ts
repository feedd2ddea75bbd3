/**
 * The VM's side of a backup or a restore. A backup offers a copy in its own status once its pod is ready. The VM's
 * workflow admits one at a time as `status.activeCopy`, and keeps it until the backup withdraws the offer.
 */
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { ActiveCopy } from '../../../crds/compute/compute-node-status.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { isCopy } from '../disks/disk.ts';
import { activeMigration } from '../migration/record.ts';
import { type Cause, deliveredSequence, type Instance, type Vm, type VmObservation } from '../observation.ts';
import type { TransferRequest } from '../transfer.ts';
import { isComplete } from './observation.ts';
import { toPeer } from './reports.ts';
import { lacksDisk } from './restored-vm.ts';

/** Returns the new `status.activeCopy`. */
export function recordActiveCopy(vm: Vm, observation: VmObservation): ActiveCopy | undefined {
  const { activeCopy, placement } = vm.status;
  if (placement === undefined) return undefined;
  if (observation.kind !== 'instance') return activeCopy;
  const offers = listOffers(vm, observation.backups?.offering ?? []);
  if (activeCopy !== undefined) return offers.some(({ id }) => id === activeCopy.id) ? activeCopy : undefined;
  return offers.find(({ role }) => findCopyObstacle(vm, observation, role) === undefined);
}

/** The oldest is first. */
function listOffers(vm: Vm, backups: readonly ComputeNodeBackup[]): ActiveCopy[] {
  const order = ({ metadata, status }: ComputeNodeBackup): string => `${status?.transfer?.since} ${metadata.name}`;
  return backups
    .toSorted((a, b) => (order(a) < order(b) ? -1 : 1))
    .flatMap((backup): ActiveCopy[] => {
      const transfer = backup.status?.transfer;
      if (transfer === undefined || transfer.computeNodeUid !== vm.metadata.uid) return [];
      if (transfer.stage === 'Creating' || transfer.stage === 'Starting') return [];
      return [{ id: transfer.id, backup: backup.metadata.name, role: isComplete(backup) ? 'Target' : 'Source' }];
    });
}

/** Why the VM cannot begin a copy now. */
export function findCopyObstacle(
  vm: ComputeNode,
  instance: Instance | undefined,
  role: ActiveCopy['role'],
): Cause | undefined {
  const subject = `ComputeNode ${vm.metadata.name}`;
  const { activeCopy, bootCount, phase = 'Pending', reason } = vm.status ?? {};
  if (role === 'Source' && !bootCount)
    return { reason: 'NeverBooted', message: `${subject} has no disk to back up until it has booted` };
  if ((activeMigration(vm)?.phase ?? 'Pending') !== 'Pending')
    return { reason: 'WaitingForMigration', message: `${subject} is moving to another node` };
  if (activeCopy !== undefined)
    return { reason: 'WaitingForCopy', message: `${subject} is busy with ComputeNodeBackup ${activeCopy.backup}` };
  if (instance === undefined || !isSettled(vm, instance, role))
    return {
      reason: 'ComputeNodeNotReady',
      message: `${subject} must be running or stopped, and is ${phase}${reason ? ` (${reason})` : ''}`,
    };
  if (instance.agent?.canTransfer) return undefined;
  return {
    reason: 'AgentOutdated',
    message: `${subject} has the agent of Holdfast 0.2, which cannot copy a disk. Upgrade the node agent, and see the VM's condition RestartRequired`,
  };
}

/** A power request that is under way would end the copy. */
function isSettled(vm: ComputeNode, { node, pod, agent }: Instance, role: ActiveCopy['role']): boolean {
  if (node !== 'Ready' || pod === undefined || isTerminating(pod) || isTerminating(vm) || isCopy(vm)) return false;
  if (agent === undefined || agent.sequence !== vm.status?.power?.sequence) return false;
  return role === 'Target' ? lacksDisk(agent) : agent.state === 'running' || agent.state === 'stopped';
}

/** `PowerRequest.transfer` for the VM's pod. */
export function copyRequest({ status }: Vm, { backups }: Pick<Instance, 'backups'>): TransferRequest | undefined {
  const { activeCopy: copy } = status;
  return copy && { id: copy.id, role: copy.role, mode: 'Copy', peer: toPeer(backups?.peer, copy.id) };
}

/** True if upgrades and a new pod must wait. They do not once there is a new power request, which ends the copy. */
export const isHeldByCopy = ({ status }: Vm, { pod }: Pick<Instance, 'pod'>): boolean =>
  status.activeCopy !== undefined && deliveredSequence(pod) === status.power.sequence;
