/** Compares the statuses of running VMs with the pods and nodes of their clusters. */
import type { VmPorts } from '../../activities/compute-node/ports.ts';
import type { StaleStatus } from '../../core/outcome/stale-statuses.ts';
import { isActive, isNodeReady } from '../../core/pods/predicates.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';

export function findStaleVmStatuses({
  computeNodes,
  clusters,
}: Pick<VmPorts, 'computeNodes' | 'clusters'>): StaleStatus[] {
  const isContradicted = ({ metadata, status: { phase, placement } = {} }: ComputeNode): boolean => {
    if (phase !== 'Running' || placement === undefined) return false;
    const access = clusters.find(placement);
    if (access.kind !== 'connected') return access.kind === 'unreachable';
    const { nodes, pods } = access.connection.cache;
    const node = nodes.get({ name: placement.node });
    const own = pods.in(metadata.namespace).byIndex('instance', placement.instanceId);
    return node === undefined || !isNodeReady(node) || !own.some(isActive);
  };
  return computeNodes
    .list()
    .filter(isContradicted)
    .map((object) => ({ reason: 'Contradicted', object }));
}
