/**
 * Explains why no node fits. The text has node counts but no free amounts, because those change with every pod in the
 * cluster and each change would be a status write.
 */
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Amount } from './load.ts';
import type { NodeFailure } from './types.ts';

const describeRejections = ({ cpuMillis, memoryMiB }: Amount) => ({
  source: 'had the VM already',
  nodeName: 'did not match spec.placement.nodeName',
  nodeSelector: 'did not match spec.placement.nodeSelector',
  unschedulable: 'not ready or cordoned',
  taint: 'had a taint that is not in spec.placement.tolerations',
  bridge: 'passed the node check only for spec.network.mode User',
  oldAgent: 'had a node agent that is too old for a data disk with sizeGiB',
  oldAgentForCards: 'had a node agent that is too old for address, allowedMACs and extra in spec.network',
  cpuModel: 'could not run spec.cpuModel',
  otherCpu: 'had another CPU or accelerator than the running guest (spec.cpuModel)',
  migrations: 'had too many moves under way',
  rootDisk: 'could not reach the disk of spec.root',
  dataDisk:
    'could not reach a claim of spec.dataDisks (a disk with sizeGiB instead of claimName moves with its VM: add one, copy the data in the guest, and remove the claim from the spec)',
  antiAffinity: 'had a VM of the same spec.placement.antiAffinityGroup',
  cpuCount: 'had fewer CPUs than spec.resources.vcpus',
  memory: `had insufficient memory for spec.resources.memoryMiB (${memoryMiB} MiB with overhead)`,
  cpu: `had insufficient CPU for spec.resources.vcpus (a request of ${cpuMillis}m)`,
  pods: 'had too many pods',
  numa: 'had no single NUMA node with room for spec.resources (spec.numa.policy)',
  pinning: 'had no NUMA node with enough unpinned CPUs for spec.numa.pinCPUs',
});

export type NodeRejection = keyof ReturnType<typeof describeRejections>;

/** `rejections` has one entry per node. */
export function explainNoNode(rejections: readonly NodeRejection[], request: Amount): string {
  const parts = Object.entries(describeRejections(request)).flatMap(([rejection, text]) => {
    const count = rejections.filter((each) => each === rejection).length;
    return count === 0 ? [] : [`${count} ${text}`];
  });
  return `0/${rejections.length} nodes are available: ${parts.join(', ')}`;
}

/** Adds the failure of one node that the VM might have used. Nodes tend to fail alike. */
export function withNodeFailure(message: string, { spec }: ComputeNode, failures: readonly NodeFailure[] = []): string {
  const relevant = failures.filter(({ name }) => name === (spec.placement?.nodeName ?? name));
  if (relevant.length === 0) return message;
  const first = relevant.reduce((a, b) => (a.name <= b.name ? a : b));
  const count = relevant.length > 1 ? `, one of ${relevant.length} that failed` : '';
  return `${message}. Node ${first.name}${count}: ${first.message}`;
}
