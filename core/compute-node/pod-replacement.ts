/** Decides when a VM's pod is replaced: to apply a change, or because it has ended or is lost. */

import type { Pod } from '../../crds/kubernetes.ts';
import { hasReleaseLabel } from '../release-label.ts';
import { isBlockedByBackup } from './backup/active-copy.ts';
import { isNodeLocal } from './disks/disk.ts';
import { findTerminatingVolumeClaim } from './disks/protection.ts';
import { needsPodForProbe } from './liveness.ts';
import { isPodOutdated, listChangedFields, needsSameAddress } from './machine-change.ts';
import { isReplacingReceiver } from './migration/peer.ts';
import { activeMigration, isReattaching } from './migration/record.ts';
import { deliveredSequence, type Instance, isPoweredOff, type PlacedVm, type Vm } from './observation.ts';
import { ownVmPod } from './pod/own-pod.ts';
import { hasOutdatedQemu, keepsReplacedAgent } from './pod-updates.ts';
import { wantedNodeOf } from './restore/overrides.ts';

interface Situation {
  vm: PlacedVm;
  pod: Pod;
  instance: Instance;
}

interface ReplaceRule {
  name: string;
  when(situation: Situation): boolean;
  replace: boolean;
}

/** The first rule that applies decides. If none does, the pod stays. */
const REPLACE_RULES: readonly ReplaceRule[] = [
  {
    name: 'a claim is being deleted',
    when: ({ vm, instance }) => findTerminatingVolumeClaim(vm, instance) !== undefined,
    replace: false,
  },
  { name: 'a backup holds the pod', when: ({ vm, instance }) => isBlockedByBackup(vm, instance), replace: false },
  {
    name: 'a stopped VM changes node',
    when: ({ vm, instance }) => isChangingNode(vm) && isOff(instance),
    replace: true,
  },
  // The autoscaler would delete the node between the two pods.
  { name: 'the node is being removed', when: ({ instance }) => instance.isBeingRemoved === true, replace: false },
  {
    name: 'a restart upgrades a member of a Release',
    when: ({ vm, pod, instance }) =>
      !isPodOutdated(vm, pod) && isUpgradedByRestart(vm, instance) && isRestarting(vm, pod),
    replace: true,
  },
  {
    name: 'a restart applies a liveness probe',
    when: ({ vm, pod, instance }) =>
      !isPodOutdated(vm, pod) &&
      needsPodForProbe(vm, instance) &&
      canCreatePod(vm, instance) &&
      !isChangingNode(vm) &&
      isRestarting(vm, pod),
    replace: true,
  },
  { name: 'the pod is up to date', when: ({ vm, pod }) => !isPodOutdated(vm, pod), replace: false },
  {
    name: 'the pod never got a power request',
    when: ({ pod, instance }) => deliveredSequence(pod) === undefined && !isRunning(instance),
    replace: true,
  },
  {
    name: 'the change is not confirmed',
    when: ({ vm, instance }) => vm.status.nextPlacement !== undefined && instance.change === undefined,
    replace: false,
  },
  { name: 'no new pod could follow', when: ({ vm, instance }) => !canCreatePod(vm, instance), replace: false },
  { name: 'the VM is off', when: ({ instance }) => isOff(instance) && !isRunning(instance), replace: true },
  // Without a pod the VM would also be moved, which only a stop may cause.
  { name: 'a running VM wants another node', when: ({ vm }) => isChangingNode(vm), replace: false },
  {
    name: 'the boot waits for a CD that the spec no longer has',
    when: ({ vm, instance }) =>
      instance.agent?.cdrom?.isAwaited === true && listChangedFields(vm, vm.status.placement).includes('spec.cdrom'),
    replace: true,
  },
  { name: 'no start or restart is due', when: ({ vm, pod }) => !hasUndeliveredStart(vm, pod), replace: false },
  { name: 'the VM restarts', when: ({ vm, pod }) => isRestarting(vm, pod), replace: true },
  { name: 'a failed VM starts again', when: ({ instance }) => instance.agent?.state === 'failed', replace: true },
];

export function shouldReplacePod(vm: PlacedVm, instance: Instance): boolean {
  const { pod } = instance;
  return pod !== undefined && REPLACE_RULES.find((rule) => rule.when({ vm, pod, instance }))?.replace === true;
}

export const canCreatePod = (vm: PlacedVm, { node, runtime }: Instance): boolean =>
  node === 'Ready' && runtime !== undefined && !awaitsRecovery(vm);

/** A Pending pod has no qemu container, for example because its volume cannot be attached on this node. */
const isOff = (instance: Instance): boolean =>
  isPoweredOff(instance) || (instance.pod && ownVmPod(instance.pod))?.status?.phase === 'Pending';

const isRunning = ({ agent }: Instance): boolean => agent?.state === 'running';

const hasUndeliveredStart = ({ status: { power } }: PlacedVm, pod: Pod): boolean =>
  power.state === 'Running' && power.sequence > (deliveredSequence(pod) ?? 0);

/** The kubelet always cuts the power in the end, which a restart with fallback None does not allow. */
function isRestarting({ status: { power } }: PlacedVm, pod: Pod): boolean {
  const { state, restart } = power;
  const isPending = restart?.result === 'Pending' && restart.sequence > (deliveredSequence(pod) ?? 0);
  return state === 'Running' && isPending && restart.fallback === 'Hard';
}

/**
 * A restart is all that a Release can ask for, so that of a member also applies a new qemu or agent. Other VMs keep their
 * pod, and with it their address.
 */
function isUpgradedByRestart(vm: PlacedVm, instance: Instance): boolean {
  const isOutdated = hasOutdatedQemu(instance) || keepsReplacedAgent(instance);
  const isMember = hasReleaseLabel(vm);
  return isMember && isOutdated && canCreatePod(vm, instance) && !isChangingNode(vm) && !needsSameAddress(vm);
}

export const wantsOtherNode = (vm: PlacedVm): boolean =>
  (wantedNodeOf(vm) ?? vm.status.placement.node) !== vm.status.placement.node;

/** A VM on a claim follows `nodeName` without a copy. A migration that has no second pod must not keep it on a dead node. */
export const isChangingNode = (vm: PlacedVm): boolean =>
  wantsOtherNode(vm) &&
  !isNodeLocal(vm, vm.status.placement) &&
  vm.status.migration?.peer === undefined &&
  !isReattaching(vm);

/** A pod that has ended is kept until this age, so that a kubelet that rejects every pod causes no hot loop. */
const MIN_POD_AGE_MS = 20_000;

export const isTooYoungToReplace = ({ metadata }: Pod, nowMs: number): boolean =>
  nowMs - Date.parse(metadata.creationTimestamp ?? '') < MIN_POD_AGE_MS;

/** With recovery policy Manual, a lost pod is replaced only for a request that it never saw. */
export function awaitsRecovery(vm: Vm): boolean {
  const { bootCount, power } = vm.status;
  const isNeededForMigration =
    isReplacingReceiver(vm) || isReattaching(vm) || (activeMigration(vm) !== undefined && power.state === 'Stopped');
  return (
    vm.spec.recoveryPolicy === 'Manual' &&
    bootCount > 0 &&
    power.observedSequence === power.sequence &&
    !isNeededForMigration
  );
}
