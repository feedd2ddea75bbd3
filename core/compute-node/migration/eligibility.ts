/** Why a VM cannot migrate at all, cannot migrate live, or cannot migrate yet. */

import type { AttachedDisk } from '../../../crds/compute/allocation.ts';
import type { ComputeNode, ComputeNodeSpec } from '../../../crds/compute/compute-node.ts';
import type { CordonPolicy } from '../../../crds/compute/migration.ts';
import type { Cause } from '../../cause.ts';
import { restartsSidecars } from '../../pods/kubelet-features.ts';
import { findOutdatedAgent } from '../agent-protocol.ts';
import { isEjecting } from '../cdrom.ts';
import { networkModeOf } from '../defaults.ts';
import { listInClaims } from '../disks/data-disk-kinds.ts';
import { hasNoDiskYet } from '../disks/disk.ts';
import { type Instance, isPoweredOff, type PlacedVm, type Vm } from '../observation.ts';
import { usesHostCpu } from '../placement/cpu.ts';
import { adviseUndo } from '../restore/earlier-disks.ts';
import { restoreStateOf } from '../restore/state.ts';
import { deliverablePower } from './disk-only.ts';
import { hasNodeDisks, isMeantToBeOff } from './node-disks.ts';
import { isAlive } from './peer.ts';
import { keepsVolumeClaim } from './record.ts';

export function cordonPolicyOf(
  vm: PlacedVm,
  instance: Pick<Instance, 'isBeingRemoved' | 'isDrained' | 'agent' | 'claims' | 'pod'>,
): CordonPolicy {
  const chosen = vm.spec.migration?.onCordon;
  if (chosen !== undefined) return chosen;
  if (isMeantToBeOff(vm, instance) && !instance.isBeingRemoved && !hasNodeDisks(vm, instance)) return 'Stay';
  // A cordon may be lifted again, which is no reason for a reboot. A drained node may be deleted with its disks.
  return instance.isDrained || instance.isBeingRemoved ? 'LiveOrRestart' : 'Live';
}

export function findMigrationBlocker(vm: Vm): Cause | undefined {
  if (vm.status.power.state === 'Stopped' && hasNoDiskYet(vm))
    return { reason: 'NoDisk', message: 'The VM has never booted, so it has no disk to move' };
  return undefined;
}

/** What rules out a live migration to any node. The running guest can have another mode and other disks than the spec. */
export function findMachineBlocker(
  vm: ComputeNode,
  networkMode: ComputeNodeSpec['network']['mode'],
  dataDisks: readonly AttachedDisk[] = [],
): Cause | undefined {
  const { network } = vm.spec;
  if (keepsVolumeClaim(vm))
    return {
      reason: 'ExistingClaim',
      message: "Only one pod at a time can use spec.root.claimName, which also has the VM's state",
    };
  if (networkMode === 'Bridge')
    return {
      reason: 'NetworkMode',
      message: `In spec.network.mode Bridge the guest would keep its old pod's address${network.addressing === 'DHCP' ? '. Change to Nat, and restart' : ''}`,
    };
  if (network.podAnnotations !== undefined)
    return { reason: 'FixedAddress', message: 'Two pods cannot both have the address of spec.network.podAnnotations' };
  const exclusive = listInClaims({ dataDisks }).find(({ isShared }) => !isShared);
  return (
    exclusive && {
      reason: 'DataDisks',
      message: `PersistentVolumeClaim ${exclusive.claimName} of spec.dataDisks is not ReadWriteMany, so two pods cannot both have it`,
    }
  );
}

export function findLiveBlocker(vm: PlacedVm, instance: Instance): Cause | undefined {
  const { machine, node } = vm.status.placement;
  const blocker = findMachineBlocker(vm, machine?.networkMode ?? networkModeOf(vm), machine?.dataDisks);
  if (blocker !== undefined) return blocker;
  if (instance.hasUniqueCpu && usesHostCpu(machine?.cpuModel))
    return {
      reason: 'HostCpu',
      message: `The guest uses the CPU of node ${node}, which no other node has. Set spec.cpuModel, and restart`,
    };
  return instance.agent?.liveBlocker;
}

export interface Obstacle extends Cause {
  /** It is unlikely to pass without a user's help. */
  isLasting?: boolean;
}

/** Undefined once the guest either runs or is off, and no request is under way. */
export function findObstacle(vm: PlacedVm, instance: Instance): Obstacle | undefined {
  const { status } = vm;
  const { node, runtime, pod, agent } = instance;
  const source = status.placement.node;
  if (node !== 'Ready')
    return { reason: 'NodeUnreachable', message: `Node ${source}, which has the disk, is not ready`, isLasting: true };
  const outdated = findOutdatedAgent(vm, instance);
  // On a node with new images, the kubelet is about to replace the VM's agent.
  if (outdated !== undefined)
    return { ...outdated, isLasting: runtime === undefined || !restartsSidecars(instance.kubeletVersion) };
  if (runtime === undefined)
    return { reason: 'NodeAgentNotReady', message: `The node agent on ${source} is not ready` };
  const { phase, activeCopy } = status;
  const power = deliverablePower(vm);
  if (activeCopy !== undefined)
    return {
      reason: 'WaitingForCopy',
      message: `The migration begins once the copy of ComputeNodeBackup ${activeCopy.backup} has ended`,
    };
  if (restoreStateOf(vm).stage === 'copyingInPlace')
    return {
      reason: phase === 'Failed' ? 'GuestNotRunning' : 'WaitingForGuest',
      message: `The migration begins once the VM has its new disks. ${adviseUndo(vm)}`,
      isLasting: phase === 'Failed',
    };
  if (isEjecting(vm, instance))
    return { reason: 'WaitingForGuest', message: 'The migration begins once the CD is ejected' };
  const isCurrent = isAlive(pod) && agent?.sequence === power.sequence && power.restart?.result !== 'Pending';
  if (isCurrent && (agent.state === 'running' ? power.state === 'Running' : isPoweredOff(instance))) return undefined;
  const isBroken = (phase === 'Failed' || phase === 'Lost') && power.state === 'Running';
  return isBroken
    ? { reason: 'GuestNotRunning', message: `The VM is ${phase}. Stop it, and then move it`, isLasting: true }
    : { reason: 'WaitingForGuest', message: 'The migration begins once the VM is running or stopped' };
}
