/** The pod that runs one restic task. It has no qemu, and is the only kind of pod that gets a repository's credentials. */

import type { AttachedDisk } from '../../../crds/compute/allocation.ts';
import type { ComputeBackupRepository } from '../../../crds/compute/compute-backup-repository.ts';
import type { Container, Pod } from '../../../crds/kubernetes.ts';
import type { LimitRange, ResourceName } from '../../../crds/limit-range.ts';
import { fitToLimitRanges, type Needs } from '../../pods/added-containers.ts';
import { perContainer } from '../../pods/limit-ranges.ts';
import { withMeshOptOut } from '../../pods/mesh.ts';
import { TRANSFER_ANNOTATION } from '../backup/names.ts';
import type { DiskRef } from '../disks/disk.ts';
import { AGENT_ACCOUNT, RESTIC_ACCOUNT, TASK_CONTAINERS } from '../names.ts';
import { CONTAINER_DEFAULTS, restrictedContext } from '../pod/container-defaults.ts';
import { OWN_POD_VARIABLES } from '../pod/containers.ts';
import { userContext } from '../pod/vm-pod.ts';
import {
  annotationFile,
  dataDiskDevices,
  dataDiskMounts,
  dataDiskVolumes,
  MOUNTS,
  rootVolumes,
  secretVolume,
  TOKEN_VOLUME,
} from '../pod/volumes.ts';
import type { NodeRuntime } from '../protocol.ts';
import {
  REPOSITORY_LABEL,
  RESTIC_DIRECTORIES,
  type ResticTask,
  SNAPSHOT_SOURCE_ANNOTATION,
  SOURCE_FILE,
} from './protocol.ts';
import { STAGE_VOLUME } from './stage.ts';

export interface ResticPodInput {
  repository: ComputeBackupRepository;
  /** Of the pod, which is in the repository's namespace. */
  name: string;
  labels?: Record<string, string>;
  task: ResticTask;
  runtime: Pick<NodeRuntime, 'agentImage' | 'imagePullSecrets'>;
  affinity?: object;
  /** Bypasses the scheduler, and with it the taint of an autoscaler. */
  nodeName?: string;
  tolerations?: object[];
  stage?: { sizeGiB: number; storageClassName?: string };
  /** The volumes to restore. */
  root?: DiskRef;
  dataDisks?: AttachedDisk[];
}

const STAGE = { name: STAGE_VOLUME, mountPath: RESTIC_DIRECTORIES.stage };
const TEMPORARY = { name: 'temporary', mountPath: RESTIC_DIRECTORIES.temporary };

/** restic holds the index of the whole repository in memory. */
const NEEDS: Needs = {
  cpu: { request: 100, limit: 2000, guaranteed: 100, least: 100 },
  memory: { request: 256, limit: 2048, guaranteed: 256, least: 256 },
};

/** restic writes the host name into its locks. The UID sets them apart from those of another cluster. */
export const hostPrefixOf = ({ metadata: { uid = '' } }: ComputeBackupRepository): string =>
  `holdfast-${uid.slice(0, 8)}-`;

export const hostNameOf = (repository: ComputeBackupRepository, taskId: string): string =>
  hostPrefixOf(repository) + taskId.slice(0, 8);

/** What every task needs to reach the repository. */
export const locationOf = ({
  spec,
  status,
}: ComputeBackupRepository): Pick<ResticTask, 'url' | 'virtualHostedStyle' | 'workloadIdentity' | 'repositoryId'> => ({
  url: spec.url,
  virtualHostedStyle: spec.virtualHostedStyle,
  workloadIdentity: spec.workloadIdentity,
  repositoryId: status?.repositoryId,
});

/** Pod names can repeat, and a pod must never get the task of an earlier one. */
export const taskSecretName = (taskId: string): string => `restic-${taskId}`;

export const taskIdOf = (pod: Pod | undefined): string | undefined => pod?.metadata.annotations?.[TRANSFER_ANNOTATION];

export function renderResticPod(input: ResticPodInput, limitRanges: readonly LimitRange[]): Pod {
  const { repository, name, task, runtime, stage, root, dataDisks } = input;
  return {
    metadata: withMeshOptOut({
      namespace: repository.metadata.namespace,
      name,
      // A mesh could refuse the traffic of the VM's pod, and its proxy would keep this pod from ending.
      labels: { ...input.labels, [REPOSITORY_LABEL]: repository.metadata.name },
      annotations: {
        'cluster-autoscaler.kubernetes.io/safe-to-evict': 'false',
        'karpenter.sh/do-not-disrupt': 'true',
        [TRANSFER_ANNOTATION]: task.id,
      },
    }),
    spec: {
      hostname: hostNameOf(repository, task.id),
      // The agent image is built only for this platform.
      nodeSelector: { 'kubernetes.io/os': 'linux', 'kubernetes.io/arch': 'amd64' },
      affinity: input.affinity,
      nodeName: input.nodeName,
      tolerations: input.tolerations,
      restartPolicy: 'Never',
      // Time for restic to remove its lock.
      terminationGracePeriodSeconds: 10,
      serviceAccountName: repository.spec.workloadIdentity ? RESTIC_ACCOUNT : AGENT_ACCOUNT,
      automountServiceAccountToken: false,
      enableServiceLinks: false,
      imagePullSecrets: runtime.imagePullSecrets.map((secret) => ({ name: secret })),
      securityContext: userContext(dataDisks),
      containers: [resticContainer(input, perContainer(limitRanges, 1))],
      volumes: [
        secretVolume(taskSecretName(task.id)),
        TOKEN_VOLUME,
        {
          name: MOUNTS.podInfo.name,
          downwardAPI: { items: [annotationFile(SOURCE_FILE, SNAPSHOT_SOURCE_ANNOTATION)] },
        },
        { name: TEMPORARY.name, emptyDir: {} },
        ...(stage ? [stageVolume(stage)] : []),
        ...(root ? rootVolumes(root) : []),
        ...dataDiskVolumes(dataDisks),
      ],
    },
  };
}

function resticContainer(input: ResticPodInput, limitRanges: readonly LimitRange[]): Container {
  const resources = fitToLimitRanges(NEEDS, { limitRanges });
  // The VM may fill its node, and what is reserved for its guest is idle. An omitted request would default to the limit.
  if (input.task.kind === 'Restore' || input.task.kind === 'UserData') {
    if (allowsZeroRequest(limitRanges, 'cpu')) resources.requests.cpu = '0m';
    if (allowsZeroRequest(limitRanges, 'memory')) resources.requests.memory = '0Mi';
  }
  return {
    ...CONTAINER_DEFAULTS,
    name: TASK_CONTAINERS.restic,
    image: input.runtime.agentImage,
    args: ['restic-task'],
    env: OWN_POD_VARIABLES,
    resources,
    securityContext: restrictedContext(),
    volumeMounts: [
      MOUNTS.secret,
      MOUNTS.token,
      MOUNTS.podInfo,
      TEMPORARY,
      ...(input.stage ? [STAGE] : []),
      ...(input.root ? [MOUNTS.state] : []),
      ...dataDiskMounts(input),
    ],
    volumeDevices: dataDiskDevices(input),
  };
}

const allowsZeroRequest = (limitRanges: readonly LimitRange[], name: ResourceName): boolean =>
  limitRanges
    .flatMap(({ spec }) => spec?.limits ?? [])
    .every(({ min, maxLimitRequestRatio }) => (min?.[name] ?? maxLimitRequestRatio?.[name]) === undefined);

/** Kubernetes deletes the claim of an ephemeral volume with its pod. */
function stageVolume({ sizeGiB, storageClassName }: NonNullable<ResticPodInput['stage']>): object {
  const spec = {
    accessModes: ['ReadWriteOnce'],
    storageClassName,
    resources: { requests: { storage: `${sizeGiB}Gi` } },
  };
  return { name: STAGE.name, ephemeral: { volumeClaimTemplate: { spec } } };
}
