/** The pods that remove a node-local disk, set its expiry, or cancel that. */

import type { Placement } from '../../../crds/compute/allocation.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { LimitRange } from '../../../crds/limit-range.ts';
import { fitToLimitRanges, type Needs } from '../../pods/added-containers.ts';
import { perContainer } from '../../pods/limit-ranges.ts';
import { withMeshOptOut } from '../../pods/mesh.ts';
import { fieldsOf, itemsOf } from '../../util/plain-json.ts';
import { DISK_ROOT, EXPIRING_DISK_LABEL, KEY_PREFIX, SYSTEM_NAMESPACE, TASK_CONTAINERS } from '../names.ts';
import type { NodeRuntime } from '../protocol.ts';
import { CONTAINER_DEFAULTS, rootContext } from './container-defaults.ts';
import { EXPIRY_LINK, nodeDirectory } from './layout.ts';
import { affinityTo } from './node-affinity.ts';
import { ownTaskPod } from './own-pod.ts';

export type CleanupImage = Pick<NodeRuntime, 'vmImage' | 'imagePullSecrets'>;
type PodRef = { namespace: string; name: string };
type DiskOnNode = { diskId: string; node: string };

export const cleanupPodName = (instanceId: string): string => `disk-cleanup-${instanceId}`;
export const erasePodRef = (diskId: string): PodRef => ({ namespace: SYSTEM_NAMESPACE, name: `disk-erase-${diskId}` });
export const retainPodRef = (diskId: string): PodRef => ({
  namespace: SYSTEM_NAMESPACE,
  name: `disk-retain-${diskId}`,
});

/**
 * In both scripts, $1 is the disk's directory and $2 its expiry. No node agent would report a directory without a disk.
 * What an interrupted import, restore or snapshot has left is removed. The config drive is only in the pod's memory.
 */
const KEEP_SCRIPT = `set -e
ls "$1"/data/root.* >/dev/null 2>&1 || exec rm -rf "$1"
rm -rf "$1"/data/import.* "$1"/data/.holdfast-restore-* "$1"/data/holdfast-snapshot.scratch
ln -sfn "$2" "$1/${EXPIRY_LINK}"`;

/** Whoever removes the link decides, so a pod that starts after a VM has taken the disk does nothing. */
const ERASE_SCRIPT = `[ "$(readlink "$1/${EXPIRY_LINK}")" = "$2" ] || exit 0
rm "$1/${EXPIRY_LINK}" && rm -rf "$1"`;

const runScript = (script: string, diskId: string, expiresAt: string): string[] => [
  ...['sh', '-c', script, 'sh'],
  nodeDirectory(diskId),
  expiresAt,
];

/** Removes the disk, or keeps it until `expiresAt`. The pod also succeeds if the disk is already gone. */
export function renderCleanupPod(
  { instanceId, diskId = instanceId, node }: Placement,
  image: CleanupImage,
  expiresAt?: string,
): Pod {
  const command =
    expiresAt === undefined ? ['rm', '-rf', nodeDirectory(diskId)] : runScript(KEEP_SCRIPT, diskId, expiresAt);
  const metadata = { name: cleanupPodName(instanceId), namespace: SYSTEM_NAMESPACE };
  return renderPod(metadata, { nodeName: node }, command, image);
}

/** The `expiresAt` of a pod from `renderCleanupPod`. */
export function expiryOf(pod: Pod): string | undefined {
  const command = ownTaskPod(pod).spec.containers[0]?.command;
  return Array.isArray(command) && command.includes(KEEP_SCRIPT) ? command.at(-1) : undefined;
}

/** The pod cannot start until its scheduling gate is removed. */
export function renderErasePod(
  { diskId, node, expiresAt }: DiskOnNode & { expiresAt: string },
  image: CleanupImage,
): Pod {
  const metadata = { ...erasePodRef(diskId), labels: { [EXPIRING_DISK_LABEL]: diskId } };
  const scheduling = { affinity: affinityTo(node), schedulingGates: [{ name: `${KEY_PREFIX}disk-unused` }] };
  return renderPod(metadata, scheduling, runScript(ERASE_SCRIPT, diskId, expiresAt), image);
}

export const isGated = ({ spec }: Pod): boolean =>
  Array.isArray(spec.schedulingGates) && spec.schedulingGates.length > 0;

/** Cancels the expiry. */
export function renderRetainPod({ diskId, node }: DiskOnNode, image: CleanupImage): Pod {
  const metadata = { ...retainPodRef(diskId), labels: { [EXPIRING_DISK_LABEL]: diskId } };
  return renderPod(metadata, { nodeName: node }, ['rm', '-f', `${nodeDirectory(diskId)}/${EXPIRY_LINK}`], image);
}

/** Repeats a pod from `renderRetainPod`. A copy of its spec would have the injected containers twice. */
export function repeatRetainPod(pod: Pod): Pod {
  const { metadata, spec } = ownTaskPod(pod);
  const imagePullSecrets = itemsOf(spec.imagePullSecrets).map((secret) => String(fieldsOf(secret).name));
  const disk = { diskId: metadata.labels?.[EXPIRING_DISK_LABEL] ?? '', node: spec.nodeName ?? '' };
  return renderRetainPod(disk, { vmImage: spec.containers[0]?.image ?? '', imagePullSecrets });
}

/** With zero requests, the pod fits on a full node. */
const NEEDS: Needs = {
  cpu: { request: 0, limit: 1000, guaranteed: 100 },
  memory: { request: 0, limit: 256, guaranteed: 64, least: 16 },
};

/** Completes a pod of this file. Explicit requests and limits satisfy a ResourceQuota. */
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
