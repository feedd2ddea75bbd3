/**
 * The VM's side of a backup or a restore. A backup offers a copy in its own status once its pod is ready. The VM's
 * workflow admits one at a time as `status.activeCopy`, and keeps it until the backup withdraws the offer.
 */

import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { ActiveCopy } from '../../../crds/compute/compute-node-status.ts';
import type { Cause } from '../../cause.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { isComplete } from '../../restic/backup.ts';
import { findOutdatedAgent } from '../agent-protocol.ts';
import { pointsAtAnotherVmsDisk } from '../disks/disk.ts';
import { activeMigration, hasMigrationBegun } from '../migration/record.ts';
import { TOO_MANY_MIGRATIONS } from '../migration/target.ts';
import { deliveredSequence, type Instance, type Vm, type VmObservation } from '../observation.ts';
import type { PowerRequest } from '../protocol.ts';
import { isImporting } from '../rebuild/source.ts';
import { listExcludedDisks } from './disks.ts';
import { precedesDeletion } from './last-backup.ts';
import { toPeer } from './reports.ts';
import { lacksDisk } from './restored-vm.ts';

/** The reason of a backup whose claim has the whole disk. It frees the VM. */
export const READING_BACK = 'ReadingBack';

/** Returns the new `status.activeCopy`. */
export function recordActiveCopy(vm: Vm, observation: VmObservation): ActiveCopy | undefined {
  const { activeCopy, placement } = vm.status;
  if (placement === undefined) return undefined;
  if (observation.kind !== 'instance') return activeCopy;
  const offers = listOffers(vm, observation.backups?.offering ?? []);
  if (activeCopy !== undefined) return offers.some(({ copy }) => copy.id === activeCopy.id) ? activeCopy : undefined;
  return offers.find(({ copy, backup }) => findCopyObstacle(vm, observation, copy.role, backup) === undefined)?.copy;
}

interface Offer {
  copy: ActiveCopy;
  backup: ComputeNodeBackup;
}

/** The oldest is first. */
function listOffers(vm: Vm, backups: readonly ComputeNodeBackup[]): Offer[] {
  const order = ({ metadata, status }: ComputeNodeBackup): string => `${status?.transfer?.since} ${metadata.name}`;
  return backups
    .toSorted((a, b) => (order(a) < order(b) ? -1 : 1))
    .flatMap((backup): Offer[] => {
      const transfer = backup.status?.transfer;
      if (transfer === undefined || transfer.computeNodeUid !== vm.metadata.uid) return [];
      if (transfer.stage === 'Creating' || transfer.stage === 'Starting' || transfer.reason === READING_BACK) return [];
      if (backup.spec.repository !== undefined && (transfer.stage === 'Sent' || isComplete(backup))) return [];
      const role = isComplete(backup) ? 'Target' : 'Source';
      return [{ backup, copy: { id: transfer.id, backup: backup.metadata.name, role } }];
    });
}

/** Why the VM cannot begin a copy now. One that is being deleted serves only a `backup` that was requested before. */
export function findCopyObstacle(
  vm: ComputeNode,
  instance: Instance | undefined,
  role: ActiveCopy['role'],
  backup?: ComputeNodeBackup,
): Cause | undefined {
  const subject = `ComputeNode ${vm.metadata.name}`;
  const { activeCopy, bootCount, phase = 'Pending', reason, restore } = vm.status ?? {};
  if (role === 'Source' && !bootCount)
    return { reason: 'NeverBooted', message: `${subject} has no disk to back up until it has booted` };
  if (restore !== undefined && restore.completedAt === undefined)
    return { reason: 'ComputeNodeNotReady', message: `${subject} is being restored` };
  if (isImporting(vm)) return { reason: 'ComputeNodeNotReady', message: `${subject} is being rebuilt` };
  if (hasMigrationBegun(vm) || (role === 'Source' && isQueuedUnderCap(vm, instance)))
    return { reason: 'WaitingForMigration', message: `${subject} is moving to another node` };
  if (activeCopy !== undefined)
    return { reason: 'WaitingForCopy', message: `${subject} is busy with ComputeNodeBackup ${activeCopy.backup}` };
  const outdated = instance && findOutdatedAgent(vm, instance);
  if (outdated !== undefined) return { ...outdated, message: `${subject}: ${outdated.message}` };
  const isLeaving = isTerminating(vm) && !(backup !== undefined && precedesDeletion(backup, vm));
  if (instance === undefined || isLeaving || !isSettled(vm, instance, role))
    return {
      reason: 'ComputeNodeNotReady',
      message: `${subject} must be running or stopped, and is ${phase}${reason ? ` (${reason})` : ''}`,
    };
  return undefined;
}

/** A copy would make the migration miss its turn, and the cap on drains could then shut the guest down. */
export const isQueuedUnderCap = (vm: ComputeNode, instance: Instance | undefined): boolean =>
  instance?.drainDeadline !== undefined && activeMigration(vm)?.reason === TOO_MANY_MIGRATIONS.reason;

/** A power request that is under way would end the copy. */
export function isSettled(vm: ComputeNode, { node, pod, agent }: Instance, role: ActiveCopy['role']): boolean {
  if (node !== 'Ready' || pod === undefined || isTerminating(pod) || pointsAtAnotherVmsDisk(vm)) return false;
  if (agent === undefined || agent.sequence !== vm.status?.power?.sequence) return false;
  return role === 'Target' ? lacksDisk(agent) : agent.state === 'running' || agent.state === 'stopped';
}

/** What the active copy adds to the power request of the VM's pod. */
export function copyRequest(
  vm: Vm,
  { backups }: Pick<Instance, 'backups'>,
): Pick<PowerRequest, 'transfer' | 'snapshot'> | undefined {
  if (vm.status.activeCopy === undefined) return undefined;
  const { id, role } = vm.status.activeCopy;
  const readerKey = backups?.offering.find(({ status }) => status?.transfer?.id === id)?.status?.transfer?.readerKey;
  if (readerKey !== undefined) return { snapshot: { id, readerKey, skippedDataDisks: listExcludedDisks(vm) } };
  return { transfer: { id, role, mode: 'Copy', peer: toPeer(backups?.peer, id) } };
}

/** True if upgrades and a new pod must wait. They do not once there is a new power request, which ends the copy. */
export const isBlockedByBackup = ({ status }: Vm, { pod }: Pick<Instance, 'pod'>): boolean =>
  status.activeCopy !== undefined && deliveredSequence(pod) === status.power.sequence;
