/**
 * The two idle pods of a node with VMs or disks. A drain waits only for the pods that it finds at its start, so they
 * exist before any cordon.
 *
 *   hold       has a PodDisruptionBudget, so no drain ends while it exists, even while Holdfast is down
 *   detector   has none. A refused eviction leaves no trace, so only the eviction of this pod tells a drain from a cordon
 */
import type { Pod } from '../../../crds/kubernetes.ts';
import { CONTAINER_DEFAULTS, restrictedContext } from '../../pods/container-defaults.ts';
import { withMeshOptOut } from '../../pods/mesh.ts';
import { shortHash } from '../../util/hash.ts';
import { HOLD_LABEL, PROTECTED_LABEL, SYSTEM_NAMESPACE } from '../names.ts';
import type { CleanupImage } from './cleanup-pod.ts';
import { VM_USER } from './layout.ts';

/** In the order of their creation. A hold without a detector means a drain. */
export const HOLD_ROLES = ['detector', 'hold'] as const;
export type HoldRole = (typeof HOLD_ROLES)[number];

/** A kubelet that is short of disk space evicts and refuses all other pods, and such a node is likely to be replaced. */
export const HOLD_PRIORITY_CLASS = 'system-node-critical';

/** Also that of the budget. A node's name can be too long for a pod's. */
export const holdPodRef = (node: string, role: HoldRole): { namespace: string; name: string } => ({
  namespace: SYSTEM_NAMESPACE,
  name: `${role === 'hold' ? 'wait-for-vm-disks' : 'detect-drain'}-${shortHash(node)}`,
});

const labelsOf = (node: string, role: HoldRole): Record<string, string> => ({
  [HOLD_LABEL]: holdPodRef(node, role).name,
  ...(role === 'hold' && { [PROTECTED_LABEL]: 'true' }),
});

export const renderHoldBudget = (node: string): { metadata: Pod['metadata']; spec: object } => ({
  metadata: holdPodRef(node, 'hold'),
  spec: { minAvailable: 1, selector: { matchLabels: labelsOf(node, 'hold') } },
});

export function renderHoldPod(node: string, role: HoldRole, image: CleanupImage): Pod {
  const annotations = {
    'cluster-autoscaler.kubernetes.io/safe-to-evict': 'false',
    'karpenter.sh/do-not-disrupt': 'true',
  };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: withMeshOptOut({
      ...holdPodRef(node, role),
      labels: labelsOf(node, role),
      ...(role === 'hold' && { annotations }),
    }),
    spec: {
      // The kubelet ignores NoSchedule taints. Karpenter would not wait for a pod that tolerates its own.
      nodeName: node,
      tolerations: [{ operator: 'Exists', effect: 'NoExecute' }],
      priorityClassName: HOLD_PRIORITY_CLASS,
      terminationGracePeriodSeconds: 0,
      automountServiceAccountToken: false,
      enableServiceLinks: false,
      imagePullSecrets: image.imagePullSecrets.map((name) => ({ name })),
      securityContext: { runAsNonRoot: true, runAsUser: VM_USER, seccompProfile: { type: 'RuntimeDefault' } },
      containers: [
        {
          ...CONTAINER_DEFAULTS,
          name: 'idle',
          image: image.vmImage,
          command: ['sleep', 'infinity'],
          securityContext: restrictedContext(),
        },
      ],
    },
  };
}
