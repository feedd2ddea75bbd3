/**
 * The command `recover`, which takes a VM off a dead node. Nothing but its pod is touched until one status write gives it
 * a new placement. Until the restore is complete no guest has run there, so the command can then be repeated without a fence.
 * A recovery that fence.ts has begun takes the same steps.
 */

import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { ComputeNodeStatus } from '../../../crds/compute/compute-node-status.ts';
import type { Recovery } from '../../../crds/compute/recovery.ts';
import type { Cause } from '../../cause.ts';
import { conditionOf, isTerminating } from '../../pods/predicates.ts';
import type { RecoverCommand } from '../commands.ts';
import { pointsAtAnotherVmsDisk } from '../disks/disk.ts';
import { hasMigrationBegun, otherSideOf } from '../migration/record.ts';
import { OUT_OF_SERVICE_TAINT } from '../names.ts';
import { type Instance, isPlaced, type PlacedVm, type StoredVm, type Vm, type VmObservation } from '../observation.ts';
import { isUnusedAttempt } from '../rebuild/record.ts';
import { isImporting } from '../rebuild/source.ts';
import { hasPreparedVolumes } from './advance.ts';
import { pendingCarry } from './carry.ts';
import { findReasonToWait, requestRecovery } from './fence.ts';
import { findLostDisks } from './lost-disks.ts';
import { listReplacedVolumeClaims } from './overrides.ts';
import { activeRestore } from './record.ts';
import { restoreStateOf, staysOnNode } from './state.ts';

export const RECOVERY_STEPS = ['recoverVm', 'replaceVmObjects'] as const;

export const RECOVERING = { phase: 'Provisioning', reason: 'Recovering' } as const;

/** Returns the change of the status, or why the command is refused. Applying a command again changes nothing. */
export function applyRecoverCommand(
  vm: ComputeNode,
  command: RecoverCommand,
  instance: Instance | undefined,
  backup: ComputeNodeBackup | undefined,
): (ComputeNodeStatus & { recovery: Recovery }) | string {
  const last = vm.status?.recovery;
  if (last !== undefined && command.atMs <= Date.parse(last.lastCommandAt)) return { recovery: last };
  if (isTerminating(vm)) return 'The ComputeNode is being deleted';
  if (!isPlaced(vm) || vm.status.placement.state !== 'Bound' || pointsAtAnotherVmsDisk(vm))
    return 'The VM has no disk of its own on any node';
  if (instance === undefined) return `Cluster ${vm.status.placement.cluster} does not respond`;
  const { node, backup: name } = command;
  const lastCommandAt = new Date(command.atMs).toISOString();
  // A script that taints a node and then recovers its VMs must not fail because Holdfast was quicker.
  if (last?.isAutomatic && last.node === node && vm.status.placement.node !== node && last.phase === 'Placed')
    return { recovery: { ...last, lastCommandAt } };
  const isRepeated = last?.node === node && restoreStateOf(vm).cause === 'nodeLost' && activeRestore(vm) !== undefined;
  if (isRepeated && last.phase === 'Placed' && last.backup === name && !isStuck(vm, instance))
    return { recovery: { ...last, lastCommandAt } };
  const refusal = isRepeated ? undefined : findRefusal(vm, instance, command);
  if (refusal !== undefined) return refusal;
  const lost = findLostDisks(vm, instance, { name, backup });
  if ('reason' in lost) return lost.message;
  const recovery = { ...requestRecovery(last, node), backup: name, lastCommandAt };
  // The sender must not take the failure of an earlier attempt for the outcome.
  return { recovery, ...RECOVERING, message: `Leaving node ${vm.status.placement.node}`, stepError: undefined };
}

function isStuck({ status }: StoredVm, { pod, node, restorePod }: Instance): boolean {
  const isUnschedulable = [pod, restorePod?.pod].some(
    (each) => each && conditionOf(each, 'PodScheduled')?.status === 'False',
  );
  return (
    node !== 'Ready' ||
    isUnschedulable ||
    (status.restore?.failure !== undefined && !restorePod?.report?.progress?.diskBytes)
  );
}

function findRefusal(vm: StoredVm, instance: Instance, { node, force }: RecoverCommand): string | undefined {
  const { placement } = vm.status;
  if (placement.node !== node) return `node: the VM is on node ${placement.node}, not on ${node}`;
  if (instance.node === 'Missing' && !instance.isOutOfService && !force)
    return `force: Node ${node} is deleted, but that does not stop its guests. Make sure that the machine is off, and then use --force`;
  if (!instance.isFenced)
    return `node: ${node} may still be running the VM. Power it off, wait until it is not ready, and have an administrator run: kubectl taint node ${node} ${OUT_OF_SERVICE_TAINT}=nodeshutdown:NoExecute`;
  const { cause, stage } = restoreStateOf(vm);
  return cause === 'newVm' && stage === 'copying'
    ? 'The VM has never booted. Delete it, and restore its backup again'
    : undefined;
}

/** Returns the new `status.recovery`. */
export function advanceRecovery(vm: Vm, observation: VmObservation): Recovery | undefined {
  const { recovery, placement } = vm.status;
  if (recovery === undefined) return undefined;
  const { ignoredNodeName: ignored } = recovery;
  const replacedClaims = listReplacedVolumeClaims(vm);
  return {
    ...recovery,
    ...advanceRequest(vm, recovery, observation),
    ignoredNodeName: ignored === vm.spec.placement?.nodeName && ignored !== placement?.node ? ignored : undefined,
    replacedClaims: replacedClaims.length === 0 ? undefined : replacedClaims,
  };
}

function advanceRequest(vm: Vm, recovery: Recovery, observation: VmObservation): Partial<Recovery> | undefined {
  const { request, stage } = restoreStateOf(vm);
  // The deletion policy is meant for the disks with the VM's data, and not for a restore's unused volumes.
  if (isTerminating(vm) && isUnusedAttempt(vm)) return { cause: 'Rebuild', isChecked: true, phase: 'Pending' };
  if (isTerminating(vm) && stage === 'copyingInPlace' && !isImporting(vm))
    return { cause: 'Undo', backup: undefined, phase: 'Pending' };
  if (request === 'none') return undefined;
  const isStillFenced =
    vm.status.placement?.node === recovery.node && (observation.kind !== 'instance' || observation.isFenced);
  const isWanted = request === 'stopping' || isStillFenced || activeRestore(vm) !== undefined;
  return isWanted && !isTerminating(vm) ? undefined : { phase: 'Cancelled' };
}

/** The target of a migration may have the newest data, so the migration's own steps go first until its other side is gone. */
export function isLeavingPlacement(vm: PlacedVm): boolean {
  if (otherSideOf(vm.status.migration) !== undefined) return false;
  switch (restoreStateOf(vm).request) {
    case 'none':
      return false;
    case 'leavingNode':
      return true;
    case 'stopping':
      return !isBusy(vm);
  }
}

/** On a node that works, a backup or a migration can end properly. */
const isBusy = (vm: Vm): boolean => vm.status.activeCopy?.role === 'Source' || hasMigrationBegun(vm);

/** The same step also gives up the placement that a recovery has left. */
export function nextEarlierDisksStep(vm: PlacedVm, instance: Instance): 'replaceVmObjects' | undefined {
  const isDue = pendingCarry(vm) ? hasPreparedVolumes(vm, instance) : restoreStateOf(vm).stage === 'releasingOldDisks';
  return isDue && instance.node === 'Ready' && instance.runtime ? 'replaceVmObjects' : undefined;
}

/** Kubernetes removes a terminating pod from a fenced node. A kubelet that returns then has no pod to run. */
export function nextRecoveryStep(vm: Vm, { pod, restorePod }: Instance): 'deleteVmPod' | 'recoverVm' | undefined {
  if (vm.status.recovery?.cause === 'Rebuild' && !vm.status.recovery.isChecked) return 'recoverVm';
  if (pod !== undefined) return isTerminating(pod) ? undefined : 'deleteVmPod';
  return restorePod === undefined ? 'recoverVm' : undefined;
}

export function summarizeRecovery(
  vm: Vm,
  observation: VmObservation,
): (Cause & { phase: 'Provisioning' | 'Failed' }) | undefined {
  const { request } = restoreStateOf(vm);
  if (request === 'none' || observation.kind !== 'instance') return undefined;
  const { stepError, migration, placement, recovery } = vm.status;
  if (request === 'stopping' && (observation.node !== 'Ready' || isBusy(vm))) return undefined;
  if (stepError !== undefined) return { phase: 'Failed', reason: stepError.reason, message: stepError.message };
  if (request === 'stopping') return { ...RECOVERING, message: describeShutdown(recovery!) };
  if (migration?.peer !== undefined) return { ...RECOVERING, message: describeWaitForPeer(migration.peer.node) };
  if (observation.node === 'NotReady' && !observation.isFenced)
    return {
      ...RECOVERING,
      message: `Waiting for node ${placement?.node}. If it is dead too, give it the taint ${OUT_OF_SERVICE_TAINT}`,
    };
  const pod = observation.pod ?? observation.restorePod?.pod;
  return {
    ...RECOVERING,
    message: `Leaving node ${placement?.node}${pod ? `, once Kubernetes has removed pod ${pod.metadata.name}` : ''}`,
  };
}

const describeWaitForPeer = (node: string): string =>
  `Waiting for node ${node} to end a migration. If it is dead too, give it the taint ${OUT_OF_SERVICE_TAINT}, and run holdfast vm migrate --abort --force. If it is back, remove that taint`;

export const describeShutdown = ({ cause, backup }: Recovery): string =>
  cause === 'Rebuild'
    ? 'Shutting down, to replace the root disk'
    : `Shutting down, to return to ${cause === 'Undo' ? 'the disks from before the restore' : `ComputeNodeBackup ${backup}`}`;

/** Names the namespace, so that it works whichever one the reader's kubeconfig has. */
export const formatRecoverCommand = ({ metadata }: ComputeNode, node: string): string =>
  `holdfast vm recover ${metadata.name} -n ${metadata.namespace} --node ${node}`;

export function withRecoveryAdvice(vm: Vm, observation: VmObservation, cause: Cause): Cause {
  if (observation.kind !== 'instance' || !isPlaced(vm) || vm.status.placement.state !== 'Bound') return cause;
  return { ...cause, message: `${cause.message}. ${adviseRecovery(vm, observation)}` };
}

/** Follows a sentence about the VM's node, which is not ready. */
export function adviseRecovery(vm: StoredVm, instance: Instance): string {
  const { placement, migration } = vm.status;
  const command = formatRecoverCommand(vm, placement.node);
  const reason = findReasonToWait(vm, instance);
  if (!instance.isOutOfService)
    return reason === undefined && instance.node === 'NotReady'
      ? `If it is lost, power it off and give it the taint ${OUT_OF_SERVICE_TAINT}. The VM then leaves it by itself`
      : `If it is lost, see ${command}`;
  if (reason !== undefined) return `The VM does not leave it by itself, because ${reason}. See ${command}`;
  return migration?.peer ? describeWaitForPeer(migration.peer.node) : 'The VM is about to leave it';
}

export function explainReplacedVolumeClaims(vm: Vm): Cause | undefined {
  const pairs = listReplacedVolumeClaims(vm).map(({ name, replacement }) => `${replacement} instead of ${name}`);
  if (pairs.length === 0) return undefined;
  return {
    reason: staysOnNode(restoreStateOf(vm).cause) ? 'Restored' : 'NodeLost',
    message: `Since a backup was restored, the VM uses PersistentVolumeClaim ${pairs.join(', ')}. This VM needs no edit, and spec.root.claimName is immutable. Use the new name when you next create the VM`,
  };
}
