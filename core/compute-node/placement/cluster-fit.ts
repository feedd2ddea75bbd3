/** Chooses the best node and NUMA node of one cluster. */
import { findCpuProblem, suggestCpuModel } from './cpu.ts';
import { type ClusterRejection, filterNode } from './filters.ts';
import { type Amount, compareLoads, type Load, loadOf, sumAmounts } from './load.ts';
import { explainNoNode, withNodeFailure } from './messages.ts';
import { type Fit, type FitInput, fitNode } from './node-fit.ts';
import type { ClusterInventory, NodeInventory } from './types.ts';

export interface ClusterFit {
  cluster: ClusterInventory;
  best: Fit;
  disks: FitInput['disks'];
  /** -1 if the best node is not in `status.failedNodes`, and 0 for the oldest entry. The lowest is tried first. */
  failureIndex: number;
  /** Of all nodes that the VM may use, with the VM added. */
  load: Load;
  /** The number of VMs of the same anti-affinity group in the cluster. */
  groupSize: number;
}

export function fitCluster(input: FitInput, cluster: ClusterInventory): ClusterFit | ClusterRejection {
  const { vm, request, policy, reservations } = input;
  const results = cluster.nodes.map((node) => fitNode(input, node));
  const fits = results.filter((result) => typeof result !== 'string').flat();
  const rejections = results.filter((result) => typeof result === 'string');
  if (fits.length === 0) {
    const bridgeFailures = cluster.nodes
      .filter((_, index) => results[index] === 'bridge')
      .map(({ name, bridgeError = '' }) => ({ name, message: bridgeError }));
    const cpuFailures = cluster.nodes
      .filter((_, index) => results[index] === 'cpuModel')
      .map(({ name, cpuSupport }) => ({ name, message: findCpuProblem(vm.spec.cpuModel, cpuSupport) ?? '' }));
    // The owner of the VM can correct its model, but cannot repair a node.
    const failures = cpuFailures.length > 0 ? cpuFailures : [...bridgeFailures, ...(cluster.agentFailures ?? [])];
    const needed = input.migration?.needsRoom ? input.wholeRequest : request;
    const message = withNodeFailure(explainNoNode(rejections, needed), vm, failures);
    const eligible = cluster.nodes.filter((node) => (filterNode(vm, node) ?? 'cpuModel') === 'cpuModel');
    const model = cpuFailures.length > 0 && suggestCpuModel(eligible);
    return { reason: 'NoCapacity', message: model ? `${message}. Try spec.cpuModel: ${model}` : message };
  }

  const oldestFirst = vm.status?.failedNodes?.toReversed() ?? [];
  const clusterIndex = oldestFirst.indexOf(`${cluster.name}/*`);
  const failureIndex = ({ node }: Fit): number =>
    Math.max(clusterIndex, oldestFirst.indexOf(`${cluster.name}/${node}`));
  const hasBackup = ({ node }: Fit): boolean => input.migration?.backupNodes?.includes(node) === true;
  const compare = (a: Fit, b: Fit): number =>
    failureIndex(a) - failureIndex(b) ||
    (a.startRank ?? 0) - (b.startRank ?? 0) ||
    Number(hasBackup(a)) - Number(hasBackup(b)) ||
    Number(a.isSplit === true) - Number(b.isSplit === true) ||
    compareLoads(a.load, b.load, policy.tieBreak) ||
    compareNames(a.node, b.node) ||
    (a.numaNode ?? 0) - (b.numaNode ?? 0);
  const best = fits.reduce((a, b) => (compare(a, b) <= 0 ? a : b));
  const load = clusterLoad(input, cluster);
  return {
    cluster,
    best,
    disks: input.disks,
    failureIndex: failureIndex(best),
    load,
    groupSize: reservations.groupNodes.size,
  };
}

/** Unlike `localeCompare`, this gives the same order on every replica. */
export const compareNames = (a: string, b: string): number => Number(a > b) - Number(a < b);

function clusterLoad({ vm, request, reservations }: FitInput, cluster: ClusterInventory): Load {
  const nodes = cluster.nodes.filter((node) => filterNode(vm, node) === undefined);
  // A node whose allocatable resources have shrunk is full, but takes nothing from the others.
  const usedOn = ({ name, otherPods, allocatable }: NodeInventory): Amount => {
    const { cpuMillis, memoryMiB } = sumAmounts([otherPods, ...(reservations.byNode.get(name) ?? [])]);
    return {
      cpuMillis: Math.min(cpuMillis, allocatable.cpuMillis),
      memoryMiB: Math.min(memoryMiB, allocatable.memoryMiB),
    };
  };
  return loadOf(sumAmounts([...nodes.map(usedOn), request]), sumAmounts(nodes.map(({ allocatable }) => allocatable)));
}
