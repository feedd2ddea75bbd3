/** Chooses where the pod of a task runs. A node agent's image is preferred, because its node is known to have it. */
import type { Taint } from '../../../crds/kubernetes.ts';
import type { Cause } from '../../cause.ts';
import type { ResticPodInput } from '../../restic/pod.ts';
import type { RepositoryObservation, ResticNode } from './observation.ts';

export const NO_NODE: Cause = {
  reason: 'NodeAgentNotReady',
  message:
    'No schedulable node has a ready node agent of Holdfast 0.9 or later, and the controller has no --restic-image',
};

/** Limits the size of the pod's affinity. */
const MAX_NODES = 32;

/** The taints of a node that is in trouble, or is being removed. */
const UNHEALTHY = /^(node\.kubernetes\.io\/|karpenter\.sh\/|ToBeDeletedByClusterAutoscaler$)/;

const isHealthy = ({ taints }: ResticNode): boolean => !taints.some(({ key }) => UNHEALTHY.test(key));

/** The pod gets the credentials, so a member cluster that has VMs of the namespace is preferred to other members. */
export function chooseCluster({ clusters, vms, image }: RepositoryObservation): string | undefined {
  const usable = clusters.filter(({ nodes }) => nodes.some(isHealthy));
  if (usable.length === 0 && image !== undefined) return clusters.find(({ isLocal }) => isLocal)?.uid;
  const inUse = new Set(vms.map(({ status }) => status?.placement?.clusterUid));
  return (usable.find(({ isLocal }) => isLocal) ?? usable.find(({ uid }) => inUse.has(uid)) ?? usable[0])?.uid;
}

/** Takes the least tainted node, and lets the scheduler choose among those like it. */
export function chooseNodes(
  nodes: readonly ResticNode[],
): Pick<ResticPodInput, 'runtime' | 'affinity' | 'tolerations'> | undefined {
  const healthy = nodes.filter(isHealthy).sort((a, b) => a.taints.length - b.taints.length);
  if (healthy[0] === undefined) return undefined;
  const { runtime, taints } = healthy[0];
  const isTolerated = ({ key }: Taint): boolean => taints.some((taint) => taint.key === key);
  // `matchFields` takes only one value.
  const nodeSelectorTerms = healthy
    .filter((node) => node.runtime.agentImage === runtime.agentImage && node.taints.every(isTolerated))
    .slice(0, MAX_NODES)
    .map(({ name }) => ({ matchFields: [{ key: 'metadata.name', operator: 'In', values: [name] }] }));
  return {
    runtime,
    affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } },
    tolerations: taints.map(({ key }) => ({ key, operator: 'Exists' })),
  };
}
