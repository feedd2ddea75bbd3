/** Lists the nodes that failed the node agent's check. */
import { NODE_AGENT_LABEL, NODE_REPORT_ANNOTATION, SYSTEM_NAMESPACE } from '../../core/compute-node/names.ts';
import { nodeAgentFailure } from '../../core/compute-node/node-failure.ts';
import type { NodeReport } from '../../core/compute-node/protocol.ts';
import { isReady } from '../../core/pods/predicates.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import type { DoctorContext } from './context.ts';
import { type Finding, listSome, orOk, warning } from './findings.ts';

const EXCLUDE = 'or exclude them with vm.nodeSelector (--vm-node-selector).';

export async function checkNodeAgents({ client }: DoctorContext): Promise<Finding[]> {
  const { items } = await client.list(pods, { namespace: SYSTEM_NAMESPACE, labelSelector: NODE_AGENT_LABEL });
  return judgeNodeAgents(items);
}

/** Only warnings, because the other nodes still run VMs. */
export function judgeNodeAgents(agents: readonly Pod[]): Finding[] {
  const warn = (reasonOf: (pod: Pod) => string | undefined, consequence: string, fix: string): Finding[] =>
    [...Map.groupBy(agents, reasonOf)].flatMap(([reason, group]) => {
      const nodes = listSome(group.map(({ spec }) => spec.nodeName ?? ''));
      return reason === undefined ? [] : warning(`${consequence} on ${nodes}: ${reason}`, fix);
    });
  const findings = [
    ...warn(nodeAgentFailure, 'No VM can be placed', `Fix the nodes, ${EXCLUDE}`),
    ...warn(
      bridgeErrorOf,
      'Only VMs in User mode can be placed',
      `Fix the nodes and delete their agent pods, ${EXCLUDE}`,
    ),
  ];
  return orOk(
    findings,
    `${agents.filter(isReady).length} of ${agents.length} node agents are ready, and none has failed`,
  );
}

function bridgeErrorOf({ metadata }: Pod): string | undefined {
  const report: Partial<NodeReport> = JSON.parse(metadata.annotations?.[NODE_REPORT_ANNOTATION] ?? '{}');
  return report.bridgeError;
}
