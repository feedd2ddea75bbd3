/** The conditions of a ComputeNode. */

import type { Condition } from '../../crds/kubernetes.ts';
import { findCondition } from '../util/conditions.ts';
import { findOutdatedAgent } from './agent-protocol.ts';
import { isNodeLocal } from './disks/disk.ts';
import { isGuestFault } from './guest-faults.ts';
import { GUEST_NOT_READY } from './guest-readiness.ts';
import { needsPodForProbe } from './liveness.ts';
import { isPodOutdated, listChangedFields, needsSameAddress } from './machine-change.ts';
import { liveMigratable } from './migration/summary.ts';
import { type Instance, isPlaced, type Vm, type VmObservation } from './observation.ts';
import { findUnreachable, type Summary } from './phase.ts';
import { wantsOtherNode } from './pod-replacement.ts';
import { hasOutdatedQemu, keepsReplacedAgent } from './pod-updates.ts';
import { describePendingRebuild, rebuildStateOf } from './rebuild/state.ts';
import { halted } from './restore/halted.ts';
import { addressNotApplied } from './static-addresses.ts';
import { listWarnings } from './warnings.ts';

export function listConditions(vm: Vm, observation: VmObservation, summary: Summary): Condition[] {
  const stored = (type: string): Condition | undefined => findCondition(vm.status.conditions, type);
  const isRuntimeKnown = observation.kind === 'instance' && observation.runtime !== undefined;
  const isAgentKnown =
    observation.kind === 'instance' && (isRuntimeKnown || findOutdatedAgent(vm, observation) !== undefined);
  return [
    ready(summary),
    placed(vm),
    observation.kind === 'stale' ? stored('Reachable') : reachable(vm, observation),
    rebuildRequired(vm) ?? (isRuntimeKnown ? restartRequired(vm, observation) : stored('RestartRequired')),
    isAgentKnown && isPlaced(vm) ? liveMigratable(vm, observation) : stored('LiveMigratable'),
    addressMayChange(vm),
    addressNotApplied(vm),
    halted(vm, observation),
    ...listWarnings(vm, observation),
  ].filter((condition) => condition !== undefined);
}

function ready({ phase, reason = phase, message }: Summary): Condition {
  const isReady = phase === 'Running' && reason !== GUEST_NOT_READY && !isGuestFault(reason);
  const notReady = phase === 'Unknown' ? 'Unknown' : 'False';
  return { type: 'Ready', status: isReady ? 'True' : notReady, reason, message };
}

function placed(vm: Vm): Condition {
  const type = 'Placed';
  const { stepError } = vm.status;
  if (!isPlaced(vm))
    return { type, status: 'False', reason: stepError?.reason ?? 'Pending', message: stepError?.message };
  const { cluster, node, state } = vm.status.placement;
  const ignored = vm.status.recovery?.ignoredNodeName;
  if (ignored !== undefined) {
    const message = `Node ${node} of cluster ${cluster}. spec.placement.nodeName is ignored: the VM was recovered from node ${ignored}`;
    return { type, status: 'True', reason: 'Recovered', message };
  }
  if (!wantsOtherNode(vm))
    return { type, status: 'True', reason: state, message: `Node ${node} of cluster ${cluster}` };
  return isNodeLocal(vm, vm.status.placement)
    ? {
        type,
        status: 'True',
        reason: 'CannotMove',
        message: `spec.placement.nodeName is ignored: the disk is on node ${node}. Run holdfast vm migrate to copy it`,
      }
    : {
        type,
        status: 'True',
        reason: 'MovePending',
        message: 'spec.placement.nodeName applies once the VM is stopped or its pod is gone',
      };
}

function reachable(vm: Vm, observation: VmObservation): Condition | undefined {
  if (observation.kind === 'unplaced') return undefined;
  const cause = findUnreachable(vm, observation);
  return { type: 'Reachable', status: cause === undefined ? 'True' : 'False', reason: 'Reachable', ...cause };
}

function rebuildRequired(vm: Vm): Condition | undefined {
  if (rebuildStateOf(vm) !== 'pending') return undefined;
  const message = `spec.image or spec.userDataSecretRef has changed, so the next start or restart ${describePendingRebuild(vm)}`;
  return { type: 'RestartRequired', status: 'True', reason: 'SpecChanged', message };
}

function restartRequired(vm: Vm, instance: Instance): Condition | undefined {
  const required = { type: 'RestartRequired', status: 'True' } as const;
  // The causes that need a new pod come first, because that gets the new qemu too.
  if (
    isPlaced(vm) &&
    instance.pod !== undefined &&
    !vm.status.placement.isDiskOnly &&
    isPodOutdated(vm, instance.pod)
  ) {
    const fields = listChangedFields(vm, vm.status.placement).join(', ') || 'the spec';
    const isOnlyDrive = fields === 'spec.cdrom' && vm.spec.cdrom === undefined;
    const message = isOnlyDrive
      ? 'spec.cdrom is removed, which ejects the CD at once. Its drive goes at the next start or restart, in a new pod'
      : `A change of ${fields} applies at the next start or restart, in a new pod`;
    return { ...required, reason: 'SpecChanged', message };
  }
  if (keepsReplacedAgent(instance)) {
    const message = `Kubelet ${instance.kubeletVersion} does not restart the agent for its new image. Stop the VM, delete pod ${instance.pod?.metadata.name}, then start the VM`;
    return { ...required, reason: 'AgentUpgrade', message };
  }
  if (needsPodForProbe(vm, instance)) {
    const message = 'spec.livenessProbe applies after the next restart or migration, in a new pod';
    return { ...required, reason: 'SpecChanged', message };
  }
  const message = 'The node has a new qemu image. Stop the VM, then start it, to use that image';
  return hasOutdatedQemu(instance) ? { ...required, reason: 'RuntimeUpgrade', message } : undefined;
}

function addressMayChange(vm: Vm): Condition | undefined {
  if (!needsSameAddress(vm)) return undefined;
  const message =
    'spec.network.addressing is Static, but spec.network.podAnnotations requests no fixed address. The guest loses its network if the pod gets another one';
  return { type: 'AddressMayChange', status: 'True', reason: 'NoFixedAddress', message };
}
