/** The claim of a backup, and the pod that fills it or reads it. The pod has a VM's containers, and never runs a guest. */

import type { ComputeNode } from '../../../../crds/compute/compute-node.ts';
import type { KubernetesObject, Pod } from '../../../../crds/kubernetes.ts';
import type { LimitRange } from '../../../../crds/limit-range.ts';
import { annotationFile } from '../../../pods/agent-pod.ts';
import { withMeshOptOut } from '../../../pods/mesh.ts';
import { isTerminating } from '../../../pods/predicates.ts';
import { type Backup, isComplete } from '../../../restic/backup.ts';
import { AGENT_ACCOUNT, BACKUP_LABEL, TRANSFER_ANNOTATION } from '../../../restic/names.ts';
import { canonicalJson } from '../../../util/canonical-json.ts';
import { volumeClaimGiBFor } from '../../disks/volume-claim-size.ts';
import {
  AGENT_CONTAINER,
  AGENT_IMAGE_ANNOTATION,
  DEFINITION_ANNOTATION,
  GUEST_CONFIG_KEY,
  POWER_REQUEST_ANNOTATION,
} from '../../names.ts';
import type { StoredVm } from '../../observation.ts';
import { podMemoryMiB } from '../../overhead.ts';
import { type ContainerInput, initContainers, vmContainer } from '../../pod/containers.ts';
import { qemuResources } from '../../pod/resources.ts';
import { securityContext, userTolerations } from '../../pod/vm-pod.ts';
import { commonVolumes, MOUNTS, rootVolumes } from '../../pod/volumes.ts';
import type { PodPatch } from '../../pod-updates.ts';
import type { GuestConfig, NodeRuntime, PowerRequest, VmDefinition } from '../../protocol.ts';
import { backupPodName, GUEST_CONFIG_ANNOTATION } from '../names.ts';
import { findTransferVm, isPodOfTransfer, type ObservedVm } from '../observation.ts';
import { toPeer } from '../reports.ts';

const STOPPED: PowerRequest = { state: 'Stopped', sequence: 1, mode: 'Hard', gracePeriodSeconds: 0 };
/** A definition must have a size, although no guest gets it. */
const MACHINE = { vcpus: 1, memoryMiB: 64 };
const CPU_MILLIS = 200;

export interface BackupPodInput {
  backup: Backup;
  /** The other end of the copy, and the images of its node. */
  vm: StoredVm;
  runtime: NodeRuntime;
  limitRanges: readonly LimitRange[];
}

/** It has room for a size that the disk may reach before the copy begins. */
export function renderBackupVolumeClaim(
  { metadata, spec, status }: Backup,
  vm: ComputeNode,
): KubernetesObject & { spec: object } {
  const sizeGiB = volumeClaimGiBFor(Math.max(status.sizeGiB ?? 0, vm.spec.root.sizeGiB ?? 0));
  return {
    metadata: {
      namespace: metadata.namespace,
      name: status.claimName ?? '',
      labels: { [BACKUP_LABEL]: metadata.name },
    },
    spec: {
      accessModes: ['ReadWriteOnce'],
      storageClassName: spec.storageClassName,
      resources: { requests: { storage: `${sizeGiB}Gi` } },
    },
  };
}

export function renderBackupPod({ backup, vm, runtime, limitRanges }: BackupPodInput): Pod {
  const { namespace = '', name } = backup.metadata;
  const { claimName = '', transfer } = backup.status;
  const definition = toDefinition(backup);
  const guest: GuestConfig = { uuid: definition.uuid, name, namespace, hostname: name, sshKeys: [], metadata: {} };
  const placement = { ...vm.status.placement, cpuMillis: CPU_MILLIS, memoryMiB: podMemoryMiB(MACHINE) };
  const containers: ContainerInput = {
    resources: { placement, limitRanges },
    runtime: { ...runtime, accelerator: 'tcg' },
    definition,
    isNodeLocal: false,
  };
  // Only nodes with a ready node agent offer the devices, and those have the images.
  const resources = qemuResources(containers.resources, MACHINE.vcpus, true);
  return {
    metadata: withMeshOptOut({
      namespace,
      name: backupPodName(name),
      // A mesh could refuse the traffic of the VM's pod, which is usually outside it.
      labels: { [BACKUP_LABEL]: name },
      annotations: {
        'cluster-autoscaler.kubernetes.io/safe-to-evict': 'false',
        'karpenter.sh/do-not-disrupt': 'true',
        'kubectl.kubernetes.io/default-container': AGENT_CONTAINER,
        [TRANSFER_ANNOTATION]: transfer?.id ?? '',
        [AGENT_IMAGE_ANNOTATION]: runtime.agentImage,
        [GUEST_CONFIG_ANNOTATION]: JSON.stringify(guest),
        [DEFINITION_ANNOTATION]: JSON.stringify(definition),
        [POWER_REQUEST_ANNOTATION]: canonicalJson(STOPPED),
      },
    }),
    spec: {
      affinity: isComplete(backup) ? undefined : awayFrom(placement.node),
      tolerations: userTolerations(vm),
      restartPolicy: 'Always',
      terminationGracePeriodSeconds: 1,
      serviceAccountName: AGENT_ACCOUNT,
      automountServiceAccountToken: false,
      enableServiceLinks: false,
      imagePullSecrets: runtime.imagePullSecrets.map((secret) => ({ name: secret })),
      securityContext: securityContext(definition),
      initContainers: initContainers(containers),
      containers: [{ ...vmContainer(containers), resources, readinessProbe: undefined }],
      volumes: [...rootVolumes({ namespace, claimName }), ...commonVolumes(GUEST_CONFIG_VOLUME)],
    },
  };
}

const GUEST_CONFIG_VOLUME = {
  name: MOUNTS.secret.name,
  downwardAPI: { items: [annotationFile(GUEST_CONFIG_KEY, GUEST_CONFIG_ANNOTATION)] },
};

const toDefinition = ({ metadata, status }: Backup): VmDefinition => ({
  name: metadata.name,
  uuid: status.source?.uuid ?? '',
  ...MACHINE,
  image: {},
  requireDisk: true,
  network: { mode: 'User', addressing: 'DHCP', mac: status.source?.mac ?? '' },
  onGuestShutdown: 'Stop',
  onCrash: 'Stop',
});

/** With a node-local StorageClass, a backup on the VM's own node would be lost together with the VM. */
function awayFrom(node: string): object {
  const preference = { matchFields: [{ key: 'metadata.name', operator: 'NotIn', values: [node] }] };
  return { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, preference }] } };
}

/** The agent hears of the copy only once the VM has admitted it. Returns undefined if nothing differs. */
export function requestPatch(backup: Backup, pod: Pod, vms: readonly ObservedVm[]): PodPatch | undefined {
  const { transfer } = backup.status;
  if (transfer === undefined || !['Admitted', 'Copying', 'Sent'].includes(transfer.stage)) return undefined;
  if (!isPodOfTransfer(backup, pod) || isTerminating(pod)) return undefined;
  const { id } = transfer;
  const peer = toPeer(findTransferVm(backup, vms)?.instance, id);
  const role = isComplete(backup) ? 'Source' : 'Target';
  const check = { checksum: backup.status.checksum };
  const request = canonicalJson({
    ...STOPPED,
    transfer: { id, role, mode: 'Copy', check, peer },
  } satisfies PowerRequest);
  if (pod.metadata.annotations?.[POWER_REQUEST_ANNOTATION] === request) return undefined;
  return { metadata: { annotations: { [POWER_REQUEST_ANNOTATION]: request } } };
}
