/** The pods that remove a node-local disk, or what a deleted VM has left beside it. */

import type { Placement } from '../../../crds/compute/allocation.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { LimitRange } from '../../../crds/limit-range.ts';
import { fitToLimitRanges, type Needs } from '../../pods/added-containers.ts';
import { CONTAINER_DEFAULTS, rootContext } from '../../pods/container-defaults.ts';
import { perContainer } from '../../pods/limit-ranges.ts';
import { withMeshOptOut } from '../../pods/mesh.ts';
import { DISK_ROOT, ERASURE_LABEL, KEY_PREFIX, SYSTEM_NAMESPACE, TASK_CONTAINERS } from '../names.ts';
import type { NodeRuntime } from '../protocol.ts';
import { nodeDirectory } from './layout.ts';
import { affinityTo } from './node-affinity.ts';

export type CleanupImage = Pick<NodeRuntime, 'vmImage' | 'imagePullSecrets'>;
type PodRef = { namespace: string; name: string };
type DiskOnNode = { diskId: string; node: string };

export const cleanupPodName = (instanceId: string): string => `disk-cleanup-${instanceId}`;
export const erasePodRef = (diskId: string): PodRef => ({ namespace: SYSTEM_NAMESPACE, name: `disk-erase-${diskId}` });

/**
 * $1 is the disk's directory. No node agent would report one without a disk, so nobody could erase it. Only a
 * listing that succeeds proves that it has none. What an interrupted import, restore or snapshot has left is removed.
 * The config drive is only in the pod's memory.
 */
const KEEP_SCRIPT = `files=$(ls "$1"/data) || exit 0
case "$files" in *root.* | *data-*.qcow2*) ;; *) exec rm -rf "$1" ;; esac
rm -rf "$1"/data/import.* "$1"/data/.holdfast-restore-* "$1"/data/holdfast-snapshot.scratch`;

/** The pod also succeeds if the disk is already gone. */
export function renderCleanupPod(
  { instanceId, diskId = instanceId, node }: Placement,
  image: CleanupImage,
  keepsDisk = false,
): Pod {
  const command = [...(keepsDisk ? ['sh', '-c', KEEP_SCRIPT, 'sh'] : ['rm', '-rf']), nodeDirectory(diskId)];
  const metadata = { name: cleanupPodName(instanceId), namespace: SYSTEM_NAMESPACE };
  return renderPod(metadata, { nodeName: node }, command, image);
}

/** The pod cannot start until its scheduling gate is removed. */
export function renderErasePod({ diskId, node }: DiskOnNode, image: CleanupImage): Pod {
  const metadata = { ...erasePodRef(diskId), labels: { [ERASURE_LABEL]: diskId } };
  const scheduling = { affinity: affinityTo(node), schedulingGates: [{ name: `${KEY_PREFIX}disk-unused` }] };
  return renderPod(metadata, scheduling, ['rm', '-rf', nodeDirectory(diskId)], image);
}

export const isGated = ({ spec }: Pod): boolean =>
  Array.isArray(spec.schedulingGates) && spec.schedulingGates.length > 0;

/** With zero requests, the pod fits on a full node. */
const NEEDS: Needs = {
  cpu: { request: 0, limit: 1000, guaranteed: 100 },
  memory: { request: 0, limit: 256, guaranteed: 64, least: 16 },
};

/** Completes a pod of this file or of hold-pods.ts. Explicit requests and limits satisfy a ResourceQuota. */
export function withCleanupResources(pod: Pod, limitRanges: readonly LimitRange[]): Pod {
  const resources = fitToLimitRanges(NEEDS, { limitRanges: perContainer(limitRanges, 1) });
  return { ...pod, spec: { ...pod.spec, containers: pod.spec.containers.map((each) => ({ ...each, resources })) } };
}

function renderPod(metadata: Pod['metadata'], scheduling: object, command: string[], image: CleanupImage): Pod {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: withMeshOptOut(metadata),
    spec: {
      ...scheduling,
      restartPolicy: 'Never',
      tolerations: [{ operator: 'Exists' }],
      automountServiceAccountToken: false,
      enableServiceLinks: false,
      imagePullSecrets: image.imagePullSecrets.map((name) => ({ name })),
      securityContext: { seccompProfile: { type: 'RuntimeDefault' } },
      containers: [
        {
          ...CONTAINER_DEFAULTS,
          name: TASK_CONTAINERS.cleanup,
          image: image.vmImage,
          command,
          securityContext: rootContext(['DAC_OVERRIDE', 'FOWNER']),
          volumeMounts: [{ name: 'disks', mountPath: DISK_ROOT }],
        },
      ],
      volumes: [{ name: 'disks', hostPath: { path: DISK_ROOT, type: 'DirectoryOrCreate' } }],
    },
  };
}
