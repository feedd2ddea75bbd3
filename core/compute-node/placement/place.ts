/** Chooses the cluster, node and NUMA node of a VM. The result does not depend on the order of any input list. */

import type { Allocation } from '../../../crds/compute/allocation.ts';
import type { ComputeNode, ComputeNodeSpec } from '../../../crds/compute/compute-node.ts';
import { truncateText } from '../../util/truncate.ts';
import { toMachineCards } from '../cards.ts';
import { toMachineCdrom } from '../cdrom.ts';
import { chooseRootStorage, networkModeOf } from '../defaults.ts';
import { DISK_REJECTIONS, type FindHolder, indexHolders } from '../disks/disk.ts';
import { resolveDisks } from '../disks/resolve.ts';
import { emulatedDevicesOf } from '../emulated-devices.ts';
import { DISK_ONLY_SIZE } from '../migration/disk-only.ts';
import { podMemoryMiB } from '../overhead.ts';
import { ADDRESS_IN_USE, findAddressConflict } from '../static-addresses.ts';
import { type ClusterFit, compareNames, fitCluster } from './cluster-fit.ts';
import { CLUSTER_REJECTIONS, type ClusterRejection, filterCluster, filterForBackup } from './filters.ts';
import type { Amount } from './load.ts';
import { type FitInput, fitNode } from './node-fit.ts';
import { indexReservations } from './reservations.ts';
import { rankClusters, toCandidate } from './scores.ts';
import type { ClusterInventory, PlacementInput, PlacementResult } from './types.ts';

/** The limit of `status.candidates` in the schema. */
const MAX_CANDIDATES = 32;
const MAX_CLUSTERS_IN_MESSAGE = 3;
/** The message also goes into an Event, which has this limit. */
const MAX_MESSAGE_LENGTH = 1024;
const CLASSES_UNKNOWN =
  'the controller has not listed the StorageClasses, which decide the default of spec.root.storage. Set that field, or see holdfast doctor';

type RejectedCluster = ClusterRejection & { cluster: string };

export function place(input: PlacementInput): PlacementResult {
  const { vm } = input;
  const request = requestOf(input, input.migration?.isDiskOnly ? DISK_ONLY_SIZE : vm.spec.resources);
  const prepare = prepareFit(input, request);
  const fits: ClusterFit[] = [];
  const rejected: RejectedCluster[] = [];
  for (const cluster of clustersToConsider(input)) {
    const prepared = prepare(cluster);
    const result = 'reason' in prepared ? prepared : fitCluster(prepared, cluster);
    if ('reason' in result) rejected.push({ cluster: cluster.name, ...result });
    else fits.push(result);
  }
  rejected.sort((a, b) => CLUSTER_REJECTIONS.indexOf(a.reason) - CLUSTER_REJECTIONS.indexOf(b.reason));
  const ranked = rankClusters(vm, fits);
  const [selected] = ranked;
  const candidates = [...ranked.map((each) => toCandidate(each, each === selected)), ...rejected].slice(
    0,
    MAX_CANDIDATES,
  );
  if (selected !== undefined) {
    const { cluster, disks } = selected;
    const rootStorage = chooseRootStorage(vm, disks.root, cluster.storage.hasDefaultClass());
    return { candidates, allocation: toAllocation(input, selected, request), diskOwner: disks.owner, rootStorage };
  }
  const ownReason = ([...DISK_REJECTIONS, ADDRESS_IN_USE] as const).find((reason) => reason === rejected[0]?.reason);
  const hasMatch = rejected.some(({ reason }) => reason === 'NoCapacity' || reason === 'NoNodes');
  const reason = ownReason ?? (hasMatch ? 'NoCapacity' : 'NoMatchingCluster');
  return { candidates, reason, message: explainFailure(vm, rejected) };
}

/** Returns a function that applies the checks of a whole cluster. */
function prepareFit(
  input: PlacementInput,
  request: Amount,
): (cluster: ClusterInventory) => FitInput | ClusterRejection {
  const { vm, policy, others, migration } = input;
  const reservationsIn = indexReservations(input);
  const wholeRequest = requestOf(input, vm.spec.resources);
  // Most VMs name no disk, and do not pay for the index.
  let holders: FindHolder | undefined;
  const findHolder: FindHolder = (clusterUid, disk) => {
    holders ??= indexHolders(others);
    return holders(clusterUid, disk);
  };
  return (cluster) => {
    const disks =
      filterForBackup(cluster, input.backupClusterUid) ??
      filterCluster(vm, cluster) ??
      resolveDisks({ vm, cluster, findHolder, isMigrating: migration !== undefined, keptDisk: input.keptDisk });
    if ('reason' in disks) return disks;
    const conflict = findAddressConflict(vm, cluster.uid, others, disks.owner?.addresses);
    if (conflict !== undefined) return conflict;
    if (vm.status?.placement === undefined && !chooseRootStorage(vm, disks.root, cluster.storage.hasDefaultClass()))
      return { reason: 'ClaimsUnknown', message: CLASSES_UNKNOWN };
    return { vm, policy, migration, request, wholeRequest, disks, reservations: reservationsIn(cluster.uid) };
  };
}

/**
 * Checks one allocation with the rules of `place`. The controller stores a proposal, then calls this with `others` that
 * include every earlier write. Of two conflicting proposals, the later one therefore always fails.
 */
export function stillFits(input: PlacementInput, allocation: Allocation): boolean {
  const cluster = input.clusters.find(({ name, uid }) => name === allocation.cluster && uid === allocation.clusterUid);
  const node = cluster?.nodes.find(({ name }) => name === allocation.node);
  if (cluster === undefined || node === undefined) return false;
  const prepared = prepareFit(input, allocation)(cluster);
  if ('reason' in prepared) return false;
  const fits = fitNode(prepared, node);
  if (typeof fits === 'string') return false;
  const fit = fits.find(({ numaNode }) => numaNode === allocation.numaNode);
  return fit !== undefined && (allocation.pinnedCPUs ?? []).every((cpu) => fit.unpinnedCPUs?.includes(cpu));
}

/** CPU is rounded down, so that three vCPUs fit on one CPU at an overcommit of 3. */
function requestOf({ vm: { spec }, policy }: PlacementInput, size: ComputeNodeSpec['resources']): Amount {
  const overcommitMillis = spec.numa.pinCPUs ? 1000 : Math.round(policy.cpuOvercommit * 1000);
  return {
    cpuMillis: Math.max(1, Math.floor((size.vcpus * 1_000_000) / overcommitMillis)),
    memoryMiB: podMemoryMiB(size),
  };
}

/** Sorted by name. A VM that is being moved stays in its cluster, even if that now has another name. */
function clustersToConsider({ vm, clusters, restoreTo }: PlacementInput): ClusterInventory[] {
  const sorted = clusters.toSorted((a, b) => compareNames(a.name, b.name));
  const current = vm.status?.placement;
  if (current === undefined) return sorted;
  const aliases = sorted.filter(({ uid }) => uid === (restoreTo ?? current.clusterUid));
  const sameName = aliases.find(({ name }) => name === current.cluster);
  return sameName === undefined ? aliases : [sameName];
}

function toAllocation(
  { vm, migration }: PlacementInput,
  { cluster, best, disks }: ClusterFit,
  request: Amount,
): Allocation {
  const { resources, cpuModel, readinessProbe } = vm.spec;
  const dataDisks = disks.dataDisks.length > 0 ? disks.dataDisks : undefined;
  const cdrom = toMachineCdrom(vm.spec.cdrom);
  // The highest CPUs are taken first, because hosts usually keep the lowest for interrupts and system daemons.
  const pinnedCPUs = best.unpinnedCPUs?.toSorted((a, b) => a - b).slice(-vm.spec.resources.vcpus);
  return {
    cluster: cluster.name,
    clusterUid: cluster.uid,
    node: best.node,
    ...(best.numaNode !== undefined && { numaNode: best.numaNode }),
    ...(pinnedCPUs !== undefined && { pinnedCPUs }),
    ...request,
    ...(migration?.isDiskOnly && { isDiskOnly: true }),
    ...disks.root,
    machine: {
      ...resources,
      ...emulatedDevicesOf(vm.spec),
      ...toMachineCards(vm),
      cpuModel,
      networkMode: networkModeOf(vm),
      dataDisks,
      cdrom,
      readinessProbe,
    },
  };
}

function explainFailure(vm: ComputeNode, rejected: readonly RejectedCluster[]): string {
  const inZone = rejected.filter(({ reason }) => reason !== 'ZoneMismatch');
  if (inZone.length === 0) return explainNoCluster(vm);
  const parts = inZone
    .slice(0, MAX_CLUSTERS_IN_MESSAGE)
    .map(({ cluster, message }) => `Cluster ${cluster}: ${message}`);
  if (inZone.length > parts.length) parts.push(`${inZone.length - parts.length} more: see status.candidates`);
  return truncateText(parts.join('. '), MAX_MESSAGE_LENGTH);
}

function explainNoCluster({ spec, status }: ComputeNode): string {
  if (status?.placement !== undefined)
    return `spec.placement.nodeName can only move the VM within cluster ${status.placement.cluster}, which is unavailable`;
  if (spec.availabilityZone === undefined) return 'No cluster is available';
  return `No ComputeCluster is in zone ${spec.availabilityZone} (spec.availabilityZone)`;
}
