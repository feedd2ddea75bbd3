/** The constraints on clusters and nodes that do not depend on free capacity. */

import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Candidate } from '../../../crds/compute/compute-node-status.ts';
import { matchesLabelSelector } from '../../util/label-selector.ts';
import { CARDS_PROTOCOL, DATA_FILES_PROTOCOL } from '../agent-protocol.ts';
import { hasCardSettings } from '../cards.ts';
import { networkModeOf } from '../defaults.ts';
import { listBesideRoot } from '../disks/data-disk-kinds.ts';
import { DISK_REJECTIONS } from '../disks/disk.ts';
import { hasAnyTap } from '../pod-network.ts';
import { wantedNodeOf } from '../restore/overrides.ts';
import { ADDRESS_IN_USE } from '../static-addresses.ts';
import { findCpuProblem } from './cpu.ts';
import { type NodeRejection, withNodeFailure } from './messages.ts';
import type { ClusterInventory, NodeInventory } from './types.ts';

/** In the order of `status.candidates`: the clusters that came closest are first. */
export const CLUSTER_REJECTIONS = [
  'NoCapacity',
  ...DISK_REJECTIONS,
  ADDRESS_IN_USE,
  'NoNodes',
  'Unreachable',
  'Cordoned',
  'UntoleratedTaint',
  'SelectorMismatch',
  'BackupElsewhere',
  'ZoneMismatch',
] as const;

export interface ClusterRejection extends Pick<Candidate, 'message'> {
  reason: (typeof CLUSTER_REJECTIONS)[number];
}

/** Health is checked last, so that a cluster that the VM cannot use anyway never changes the VM's status. */
export function filterCluster(vm: ComputeNode, cluster: ClusterInventory): ClusterRejection | undefined {
  const rejection = vm.status?.placement === undefined ? filterForNewVm(vm, cluster) : undefined;
  if (rejection !== undefined) return rejection;
  if (!cluster.isReachable) return { reason: 'Unreachable', message: 'the cluster is unreachable' };
  if (cluster.nodes.length === 0)
    return { reason: 'NoNodes', message: withNodeFailure('no node has a ready node agent', vm, cluster.agentFailures) };
  return undefined;
}

function filterForNewVm(vm: ComputeNode, cluster: ClusterInventory): ClusterRejection | undefined {
  const { availabilityZone: zone, placement } = vm.spec;
  if (zone !== undefined && cluster.availabilityZone !== undefined && cluster.availabilityZone !== zone)
    return { reason: 'ZoneMismatch', message: `zone ${cluster.availabilityZone} does not match spec.availabilityZone` };
  if (!matchesLabelSelector(placement?.clusterSelector ?? {}, cluster.labels))
    return { reason: 'SelectorMismatch', message: 'the labels do not match spec.placement.clusterSelector' };
  const taint = cluster.taints?.find((each) => !tolerates(vm, each));
  if (taint !== undefined) {
    const text = taint.value ? `${taint.key}=${taint.value}` : taint.key;
    return { reason: 'UntoleratedTaint', message: `taint ${text} is not in spec.placement.tolerations` };
  }
  return cluster.cordoned ? { reason: 'Cordoned', message: 'the ComputeCluster has spec.cordoned set' } : undefined;
}

export function filterForBackup(
  cluster: ClusterInventory,
  backupClusterUid = cluster.uid,
): ClusterRejection | undefined {
  if (cluster.uid === backupClusterUid) return undefined;
  return { reason: 'BackupElsewhere', message: 'the backup of spec.image.backup is in another cluster' };
}

export function filterNode(vm: ComputeNode, node: NodeInventory): NodeRejection | undefined {
  const [nodeName, nodeSelector] = [wantedNodeOf(vm), vm.spec.placement?.nodeSelector];
  if (nodeName !== undefined && nodeName !== node.name) return 'nodeName';
  if (!matchesLabelSelector({ matchLabels: nodeSelector }, node.labels)) return 'nodeSelector';
  if (!node.isSchedulable) return 'unschedulable';
  if (node.taints.some((taint) => taint.effect !== 'PreferNoSchedule' && !tolerates(vm, taint))) return 'taint';
  if (node.bridgeError !== undefined && hasAnyTap({ ...vm.spec.network, mode: networkModeOf(vm) })) return 'bridge';
  const hasDataFiles = listBesideRoot(vm.spec).length > 0 || vm.status?.dataDiskFiles !== undefined;
  if (hasDataFiles && (node.protocol ?? 0) < DATA_FILES_PROTOCOL) return 'oldAgent';
  if (hasCardSettings(vm.spec) && (node.protocol ?? 0) < CARDS_PROTOCOL) return 'oldAgentForCards';
  return findCpuProblem(vm.spec.cpuModel, node.cpuSupport) === undefined ? undefined : 'cpuModel';
}

const tolerates = ({ spec }: ComputeNode, taint: { key: string; value?: string }): boolean =>
  (spec.placement?.tolerations ?? []).some(
    ({ key, value }) => key === taint.key && (value === undefined || value === (taint.value ?? '')),
  );
