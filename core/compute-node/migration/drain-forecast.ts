/** Tells from a ComputeNode alone whether it would hold up a drain until a person acts. It knows no nodes or volumes. */

import type { AttachedDisk } from '../../../crds/compute/allocation.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { findCondition } from '../../util/conditions.ts';
import { AGENT_OUTDATED } from '../agent-protocol.ts';
import { networkModeOf } from '../defaults.ts';
import { listInClaims } from '../disks/data-disk-kinds.ts';
import { isPlaced, type Vm } from '../observation.ts';
import { withoutChange } from '../placement/change.ts';
import { usesHostCpu } from '../placement/cpu.ts';
import { applySpec } from '../power.ts';
import { volumeClaimInUse, wantedNodeOf } from '../restore/overrides.ts';
import { cordonPolicyOf, findMachineBlocker, findMigrationBlocker } from './eligibility.ts';
import { hasNodeDiskToCopy, isMeantToBeOff } from './node-disks.ts';

/** Neither text names the VM, so that VMs can be grouped by them. */
export interface DrainBlocker {
  /** Continues a sentence whose subject is one or more VMs. */
  problem: string;
  fix: string;
}

const ALLOW_MOVE = 'Set spec.migration.onCordon: LiveOrRestart';

const AGENT_REASONS: readonly string[] = ['RestartRequired', 'NoDirectIo'];

const PINNED: DrainBlocker = {
  problem: 'would block a drain, because spec.placement allows no other node',
  fix: 'Remove its nodeName, or the hostname from its nodeSelector.',
};

const OLD_AGENT: DrainBlocker = {
  problem: 'would block a drain, because an agent older than Holdfast 0.9 cannot migrate',
  fix: 'Upgrade the VM images, and follow the condition RestartRequired if the VM has it.',
};

const HOST_CPU: DrainBlocker = {
  problem: "would block a drain to nodes with another CPU, because the guest uses its node's CPU",
  fix: `${ALLOW_MOVE}, which allows a reboot. Or set spec.cpuModel to a model that all nodes support, and restart the VM.`,
};

const UNKNOWN_CLAIMS: DrainBlocker = {
  problem: 'would block a drain unless every claim of spec.dataDisks is ReadWriteMany',
  fix: `${ALLOW_MOVE}, which allows a reboot. Or check the access modes of the claims.`,
};

/** With `isBooting`, the guest is about to get the machine of its spec. */
export function forecastDrain(stored: ComputeNode, nowMs: number, isBooting = false): DrainBlocker[] {
  const vm = withPowerOfSpec(stored, nowMs);
  const policy = isPlaced(vm)
    ? cordonPolicyOf(vm, { isDrained: true })
    : (vm.spec.migration?.onCordon ?? 'LiveOrRestart');
  const isOff = isMeantToBeOff(vm, {});
  const isEvictable = isOff && (policy === 'Stay' || findMigrationBlocker(vm) !== undefined);
  if (isEvictable || isTerminating(vm)) return [];
  const reported = findCondition(vm.status.conditions, 'LiveMigratable', 'False');
  const running = isBooting ? vm : withoutChange(vm);
  // Only the agent knows these causes. The condition's others may be those of an earlier spec.
  const ofAgent = !isBooting && AGENT_REASONS.includes(reported?.reason ?? '') ? reported?.message : undefined;
  const whyNotLive = explainMachine(running) ?? ofAgent;
  return [
    ...(policy === 'Stay' ? [stays(whyNotLive)] : []),
    ...(policy === 'Live' && !isOff ? listLiveBlockers(running, whyNotLive) : []),
    ...(isPinned(vm) ? [PINNED] : []),
    ...(reported?.reason === AGENT_OUTDATED.reason ? [OLD_AGENT] : []),
  ];
}

/** True if a drain would pass the stopped VM, although its node has the only copy of its disk. */
export function leavesDiskBehind(stored: ComputeNode, nowMs: number): boolean {
  const vm = withPowerOfSpec(stored, nowMs);
  return vm.spec.migration?.onCordon === 'Stay' && isPlaced(vm) && isMeantToBeOff(vm, {}) && hasNodeDiskToCopy(vm, {});
}

const withPowerOfSpec = (stored: ComputeNode, nowMs: number): Vm =>
  ({ ...stored, status: { ...stored.status, power: applySpec(stored, nowMs) } }) as Vm;

/** The data disks of the spec as the status has them. An entry is undefined until its claim has been placed. */
function listAttachedDisks(vm: ComputeNode): (AttachedDisk | undefined)[] {
  const attached = [vm.status?.placement, vm.status?.nextPlacement].flatMap((each) => each?.machine?.dataDisks ?? []);
  return listInClaims(vm.spec).map((disk) =>
    attached.find(({ claimName }) => claimName === volumeClaimInUse(vm, disk.claimName)),
  );
}

function explainMachine(vm: ComputeNode): string | undefined {
  const dataDisks = listAttachedDisks(vm).filter((disk) => disk !== undefined);
  return findMachineBlocker(vm, networkModeOf(vm), dataDisks)?.message;
}

const stays = (whyNotLive: string | undefined): DrainBlocker => ({
  problem: 'would block a drain, because spec.migration.onCordon is Stay',
  fix: `${ALLOW_MOVE}.${whyNotLive === undefined ? '' : ` A drain then reboots the VM, because it cannot migrate live: ${whyNotLive}.`}`,
});

function listLiveBlockers(vm: ComputeNode, whyNotLive: string | undefined): DrainBlocker[] {
  if (whyNotLive === undefined)
    return [
      // A node with the same CPU does not help if the whole pool is replaced.
      ...(usesHostCpu(vm.spec.cpuModel) ? [HOST_CPU] : []),
      ...(listAttachedDisks(vm).includes(undefined) ? [UNKNOWN_CLAIMS] : []),
    ];
  const problem = 'would block a drain, because spec.migration.onCordon is Live and the guest cannot migrate live';
  return [{ problem, fix: `${ALLOW_MOVE}, which allows a reboot. Or remove the cause: ${whyNotLive}.` }];
}

/** A VM that names another node than its own can still go there. */
function isPinned(vm: Vm): boolean {
  if (vm.spec.placement?.nodeSelector?.['kubernetes.io/hostname'] !== undefined) return true;
  const wanted = wantedNodeOf(vm);
  return wanted !== undefined && wanted === (vm.status.placement?.node ?? wanted);
}
