/** The pod that removes a node-local disk. */
import type { Placement } from '../../../crds/compute/allocation.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { DISK_ROOT, SYSTEM_NAMESPACE } from '../names.ts';
import type { NodeRuntime } from '../protocol.ts';
import { CONTAINER_DEFAULTS, rootContext } from './container-defaults.ts';
import { nodeDirectory } from './layout.ts';

export const cleanupPodName = (instanceId: string): string => `disk-cleanup-${instanceId}`;

/** The pod also succeeds if the disk is already gone. It requests no resources, so that it fits on a full node. */
export function renderCleanupPod(
  { instanceId, diskId = instanceId, node }: Placement,
  runtime: Pick<NodeRuntime, 'vmImage' | 'imagePullSecrets'>,
): Pod {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: cleanupPodName(instanceId), namespace: SYSTEM_NAMESPACE },
    spec: {
      nodeName: node,
      restartPolicy: 'Never',
      tolerations: [{ operator: 'Exists' }],
      automountServiceAccountToken: false,
      enableServiceLinks: false,
      imagePullSecrets: runtime.imagePullSecrets.map((name) => ({ name })),
      securityContext: { seccompProfile: { type: 'RuntimeDefault' } },
      containers: [
        {
          ...CONTAINER_DEFAULTS,
          name: 'cleanup',
          image: runtime.vmImage,
          command: ['rm', '-rf', nodeDirectory(diskId)],
          securityContext: rootContext(['DAC_OVERRIDE', 'FOWNER']),
          volumeMounts: [{ name: 'disks', mountPath: DISK_ROOT }],
        },
      ],
      volumes: [{ name: 'disks', hostPath: { path: DISK_ROOT, type: 'DirectoryOrCreate' } }],
    },
  };
}
