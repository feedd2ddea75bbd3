/** Lists the nodes that failed the node agent's check, or whose VMs can fill the kubelet's file system. */
import { AGENT_OUTDATED, isOutdated } from '../../../core/compute-node/agent-protocol.ts';
import { keyOf } from '../../../core/compute-node/disks/compute-disks.ts';
import { describeFullNode, FREE_SPACE } from '../../../core/compute-node/disks/full-node.ts';
import {
  DISK_ROOT,
  NODE_AGENT_LABEL,
  NODE_REPORT_ANNOTATION,
  SYSTEM_NAMESPACE,
} from '../../../core/compute-node/names.ts';
import { nodeAgentFailure } from '../../../core/compute-node/node-failure.ts';
import type { NodeReport } from '../../../core/compute-node/protocol.ts';
import { isReady } from '../../../core/pods/predicates.ts';
import type { ComputeDisk } from '../../../crds/compute/compute-disk.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { computeDisks, pods } from '../../../kubernetes/resource-types.ts';
import type { DoctorContext } from './context.ts';
import { type Finding, listSome, orOk, warning } from './findings.ts';
import { ignoreForbidden, listAll } from './resources.ts';

const EXCLUDE = 'or exclude them with vm.nodeSelector (--vm-node-selector).';

export async function checkNodeAgents({ client }: DoctorContext): Promise<Finding[]> {
  const { items } = await client.list(pods, { namespace: SYSTEM_NAMESPACE, labelSelector: NODE_AGENT_LABEL });
  const full = items.filter((pod) => reportOf(pod).isShortOfSpace);
  const disks = full.length === 0 ? [] : ((await listAll(client, computeDisks).catch(ignoreForbidden)) ?? []);
  return judgeNodeAgents(items, disks);
}

/** Only warnings, because the other nodes still run VMs. */
export function judgeNodeAgents(agents: readonly Pod[], disks: readonly ComputeDisk[] = []): Finding[] {
  const warn = (reasonOf: (pod: Pod) => string | undefined, consequence: string, fix: string): Finding[] =>
    [...Map.groupBy(agents, reasonOf)].flatMap(([reason, group]) =>
      reason === undefined ? [] : warning(`${consequence} on ${listNodes(group)}: ${reason}`, fix),
    );
  const findings = [
    ...warn(nodeAgentFailure, 'No VM can be placed', `Fix the nodes, ${EXCLUDE}`),
    ...warn(explainOutdated, 'No VM can be placed', 'Upgrade Holdfast in this cluster, with its VM images.'),
    ...warn(
      (pod) => reportOf(pod).bridgeError,
      'Only VMs in User mode can be placed',
      `Fix the nodes and delete their agent pods, ${EXCLUDE}`,
    ),
    ...judgeFileSystems(agents),
    ...agents.flatMap((agent) => judgeSpace(agent, disks)),
  ];
  return orOk(
    findings,
    `${agents.filter(isReady).length} of ${agents.length} node agents are ready, and none has failed`,
  );
}

const explainOutdated = (pod: Pod): string | undefined =>
  isReady(pod) && isOutdated(reportOf(pod).protocol ?? 0) ? AGENT_OUTDATED.message : undefined;

/** Only nodes that have a disk count, because a cluster whose VMs all use claims needs no further file system. */
function judgeFileSystems(agents: readonly Pod[]): Finding[] {
  const sharing = agents.filter((pod) => {
    const { sharesKubeletFileSystem, disks = [] } = reportOf(pod);
    return sharesKubeletFileSystem && disks.length > 0;
  });
  if (sharing.length === 0) return [];
  return [
    warning(
      `Node-local disks share the kubelet's file system on ${listNodes(sharing)}. If VMs fill it, the kubelet evicts pods`,
      `Drain each node, move ${DISK_ROOT} to a file system of its own that is mounted at that path, and reboot the node.`,
    ),
  ];
}

function judgeSpace(agent: Pod, listed: readonly ComputeDisk[]): Finding[] {
  const { isShortOfSpace, disks = [] } = reportOf(agent);
  const kept = listed
    .filter(({ metadata }) => disks.some(({ id }) => id === metadata.name))
    .map((disk) => ({ name: keyOf(disk), sizeMiB: disk.spec.sizeMiB }));
  return isShortOfSpace && kept.length > 0
    ? [warning(describeFullNode(agent.spec.nodeName ?? '', kept), FREE_SPACE)]
    : [];
}

const listNodes = (agents: readonly Pod[]): string => listSome(agents.map(({ spec }) => spec.nodeName ?? ''));

export const reportOf = ({ metadata }: Pod): Partial<NodeReport> =>
  JSON.parse(metadata.annotations?.[NODE_REPORT_ANNOTATION] ?? '{}');
