/** Decides whether a VM fits on one node, and on which of its NUMA nodes. */

import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ResolvedDisks } from '../disks/resolve.ts';
import type { NumaNode } from '../protocol.ts';
import { hasSameCpu } from './cpu.ts';
import { filterNode } from './filters.ts';
import { type Amount, type Load, loadOf, sumAmounts } from './load.ts';
import type { NodeRejection } from './messages.ts';
import { type ClusterReservations, MAX_MIGRATIONS_PER_NODE } from './reservations.ts';
import type { MigrationConstraints, NodeInventory, PlacementPolicy } from './types.ts';

export interface FitInput {
  vm: ComputeNode;
  migration?: MigrationConstraints;
  request: Amount;
  /** What the VM needs to run. More than `request` if only its disk moves. */
  wholeRequest: Amount;
  policy: PlacementPolicy;
  reservations: ClusterReservations;
  disks: ResolvedDisks;
}

export interface Fit {
  node: string;
  numaNode?: number;
  /** The CPUs of the NUMA node that no VM is pinned to. Set only with `spec.numa.pinCPUs`. */
  unpinnedCPUs?: number[];
  /** The VM would run across NUMA nodes, although policy `Auto` prefers one. */
  isSplit?: boolean;
  /** For a disk alone: 0 if the VM could start here now, 1 once other pods have left, and 2 if never. */
  startRank?: number;
  /** Of the NUMA node, or else of the node, with the VM added. */
  load: Load;
}

/** Returns at least one fit, or the first check that failed. */
export function fitNode(input: FitInput, node: NodeInventory): Fit[] | NodeRejection {
  const { vm, migration, reservations, disks } = input;
  if (node.name === migration?.sourceNode) return 'source';
  const unreachable = disks.found.find(({ reaches }) => !reaches(node));
  if (unreachable !== undefined) return unreachable.field.startsWith('spec.root') ? 'rootDisk' : 'dataDisk';
  const rejection = filterNode(vm, node) ?? (migration && filterTarget(migration, node, reservations));
  if (rejection !== undefined) return rejection;
  if (reservations.groupNodes.has(node.name)) return 'antiAffinity';
  if (!migration?.isDiskOnly) return fitGuest(input, node);
  const fits = fitRequest(input, node);
  if (typeof fits === 'string') return fits;
  const whole = { ...input, request: input.wholeRequest };
  const guestFits = fitGuest(whole, node);
  if (migration.needsRoom && typeof guestFits === 'string') return guestFits;
  const emptied = { ...node, otherPods: { cpuMillis: 0, memoryMiB: 0, pods: 0 } };
  const alone = { ...whole, reservations: { ...reservations, byNode: new Map(), boundByNode: new Map() } };
  const startRank = [guestFits, fitGuest(alone, emptied)].filter((each) => typeof each === 'string').length;
  return [{ ...fits, startRank }];
}

function fitRequest({ request, reservations }: FitInput, node: NodeInventory): Fit | NodeRejection {
  const allocations = reservations.byNode.get(node.name) ?? [];
  const used = sumAmounts([node.otherPods, ...allocations, request]);
  if (used.memoryMiB > node.allocatable.memoryMiB) return 'memory';
  if (used.cpuMillis > node.allocatable.cpuMillis) return 'cpu';
  if (node.otherPods.pods + allocations.length >= node.allocatable.pods) return 'pods';
  return { node: node.name, load: loadOf(used, node.allocatable) };
}

function fitGuest(input: FitInput, node: NodeInventory): Fit[] | NodeRejection {
  const { vm } = input;
  // Overcommit shares CPUs between VMs. The vCPUs of one VM would only wait for each other.
  if (vm.spec.resources.vcpus > node.numaNodes.reduce((sum, { cpus }) => sum + cpus.length, 0)) return 'cpuCount';
  const unbound = fitRequest(input, node);
  if (typeof unbound === 'string') return unbound;
  const { policy } = vm.spec.numa;
  if (policy === 'SingleNode') return fitNumaNodes(input, node);
  // With one NUMA node there is nothing to bind, and the node's own load also has its other pods.
  if (policy === 'None' || node.numaNodes.filter(({ cpus }) => cpus.length > 0).length < 2) return [unbound];
  const bound = fitNumaNodes(input, node);
  return [...(typeof bound === 'string' ? [] : bound), { ...unbound, isSplit: true }];
}

function filterTarget(
  migration: MigrationConstraints,
  node: NodeInventory,
  { migrations }: ClusterReservations,
): NodeRejection | undefined {
  if (!hasSameCpu(migration.sameCpu ?? {}, node)) return 'otherCpu';
  const isBusy = [migration.sourceNode, node.name].some(
    (name) => (migrations.get(name) ?? 0) >= MAX_MIGRATIONS_PER_NODE,
  );
  return isBusy && !migration.ignoresLimit ? 'migrations' : undefined;
}

function fitNumaNodes({ vm, request, policy, reservations }: FitInput, node: NodeInventory): Fit[] | NodeRejection {
  const allocations = reservations.boundByNode.get(node.name) ?? [];
  const { pinCPUs } = vm.spec.numa;
  const pinned = new Set(pinCPUs ? allocations.flatMap(({ pinnedCPUs = [] }) => pinnedCPUs) : []);
  const withEnoughCPUs = node.numaNodes
    .map((numa) => ({ numa, cpus: pinCPUs ? numa.cpus.filter((cpu) => !pinned.has(cpu)) : numa.cpus }))
    .filter(({ cpus }) => cpus.length >= vm.spec.resources.vcpus);
  if (pinCPUs && withEnoughCPUs.length === 0) return 'pinning';
  const fits = withEnoughCPUs.flatMap(({ numa, cpus }): Fit[] => {
    const used = sumAmounts([...allocations.filter(({ numaNode }) => numaNode === numa.id), request]);
    const capacity = numaCapacity(numa, node);
    const exceeds = (key: keyof Amount): boolean => used[key] * 100 > capacity[key] * policy.numaThresholdPercent;
    if (exceeds('cpuMillis') || exceeds('memoryMiB')) return [];
    const unpinnedCPUs = pinCPUs ? cpus : undefined;
    return [{ node: node.name, numaNode: numa.id, unpinnedCPUs, load: loadOf(used, capacity) }];
  });
  return fits.length === 0 ? 'numa' : fits;
}

/**
 * Each NUMA node bears its share of the memory that the kubelet reserves for the system. With `SingleNode`, memory
 * is bound strictly, so a full NUMA node causes an OOM kill even if the others have room.
 */
function numaCapacity({ cpus, memoryMiB }: NumaNode, { numaNodes, allocatable }: NodeInventory): Amount {
  const totalMiB = numaNodes.reduce((sum, each) => sum + each.memoryMiB, 0);
  return {
    cpuMillis: cpus.length * 1000,
    memoryMiB:
      totalMiB > allocatable.memoryMiB ? Math.floor((memoryMiB * allocatable.memoryMiB) / totalMiB) : memoryMiB,
  };
}
