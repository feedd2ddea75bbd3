/** What repositories and schedules need to know of VMs. */
import type { ResticNode } from '../../../core/backups/repository/observation.ts';
import { isNodeReady } from '../../../core/pods/predicates.ts';
import type { ResticCluster, VmSources } from '../../backups/ports.ts';
import type { ClusterCache } from '../clusters/cache.ts';
import type { VmPorts } from '../ports.ts';

export const toVmSources = ({ computeNodes, clusters }: VmPorts): VmSources => ({
  computeNodes,
  listClusters() {
    const all = clusters.listAccess();
    // Two ComputeClusters can refer to one cluster.
    const connected = new Map<string, ResticCluster>();
    for (const access of all) {
      if (access.kind !== 'connected') continue;
      const { uid = '', restic: pods, cache } = access.connection;
      connected.getOrInsert(uid, { uid, isLocal: access === all[0], pods, listNodes: () => listNodes(cache) });
    }
    return {
      // All replicas must choose the same cluster.
      clusters: [...connected.values()].sort((a, b) => a.uid.localeCompare(b.uid)),
      hasUnreachableCluster: all.some(({ kind }) => kind === 'unreachable'),
      isKnown: all[0]?.kind === 'connected' && all.every(({ kind }) => kind !== 'stale'),
    };
  },
});

const listNodes = (cache: ClusterCache): ResticNode[] =>
  cache.listVmNodes().flatMap((name) => {
    const [node, runtime] = [cache.nodes.get({ name }), cache.runtimeOf(name)];
    if (runtime === undefined || node === undefined || !isNodeReady(node) || node.spec?.unschedulable) return [];
    return { name, runtime, taints: node.spec?.taints ?? [] };
  });
