/** The pod that runs one restic task. It has no qemu, and is the only kind of pod that gets a repository's credentials. */

import type { ComputeBackupRepository } from '../../crds/compute/compute-backup-repository.ts';
import type { Container, OwnerReference, Pod } from '../../crds/kubernetes.ts';
import type { LimitRange, ResourceName } from '../../crds/limit-range.ts';
import { fitToLimitRanges, type Needs } from '../pods/added-containers.ts';
import { AGENT_MOUNTS, annotationFile, OWN_POD_VARIABLES, secretVolume, TOKEN_VOLUME } from '../pods/agent-pod.ts';
import { CONTAINER_DEFAULTS, restrictedContext } from '../pods/container-defaults.ts';
import { perContainer } from '../pods/limit-ranges.ts';
import { withMeshOptOut } from '../pods/mesh.ts';
import { AGENT_ACCOUNT, RESTIC_ACCOUNT, RESTIC_CONTAINER, TRANSFER_ANNOTATION } from './names.ts';
import {
  REPOSITORY_LABEL,
  RESTIC_DIRECTORIES,
  type ResticTask,
  SNAPSHOT_SOURCE_ANNOTATION,
  SOURCE_FILE,
} from './protocol.ts';
import { STAGE_VOLUME } from './stage.ts';

export interface ResticImage {
  agentImage: string;
  imagePullSecrets: string[];
  /** The controller's image is built for each platform, and the VMs' agent image only for amd64. */
  isOwn?: boolean;
}

/** The volumes that a task backs up or restores, and the user who may do that. */
export interface ResticData {
  volumes: object[];
  volumeMounts: object[];
  volumeDevices?: object[];
  securityContext: object;
  capabilities?: string[];
}

export interface ResticPodInput {
  repository: ComputeBackupRepository;
  /** Of the pod, which is in the repository's namespace. */
  name: string;
  labels?: Record<string, string>;
  task: ResticTask;
  runtime: ResticImage;
  owner?: OwnerReference;
  nodeSelector?: object;
  affinity?: object;
  /** Bypasses the scheduler, and with it the taint of an autoscaler. */
  nodeName?: string;
  tolerations?: object[];
  stage?: { sizeGiB: number; storageClassName?: string };
  data?: ResticData;
}

const STAGE = { name: STAGE_VOLUME, mountPath: RESTIC_DIRECTORIES.stage };
const TEMPORARY = { name: 'temporary', mountPath: RESTIC_DIRECTORIES.temporary };

const UNPRIVILEGED = {
  runAsNonRoot: true,
  runAsUser: 1000,
  runAsGroup: 1000,
  fsGroup: 1000,
  fsGroupChangePolicy: 'OnRootMismatch',
  seccompProfile: { type: 'RuntimeDefault' },
};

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
  const { repository, name, task, runtime, stage, data, owner } = input;
  return {
    metadata: withMeshOptOut({
      namespace: repository.metadata.namespace,
      name,
      ownerReferences: owner && [owner],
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
      nodeSelector: {
        ...input.nodeSelector,
        'kubernetes.io/os': 'linux',
        ...(!runtime.isOwn && { 'kubernetes.io/arch': 'amd64' }),
      },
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
      securityContext: data?.securityContext ?? UNPRIVILEGED,
      containers: [resticContainer(input, perContainer(limitRanges, 1))],
      volumes: [
        secretVolume(taskSecretName(task.id)),
        TOKEN_VOLUME,
        {
          name: AGENT_MOUNTS.podInfo.name,
          downwardAPI: { items: [annotationFile(SOURCE_FILE, SNAPSHOT_SOURCE_ANNOTATION)] },
        },
        { name: TEMPORARY.name, emptyDir: {} },
        ...(stage ? [stageVolume(stage)] : []),
        ...(data?.volumes ?? []),
      ],
    },
  };
}

function resticContainer(input: ResticPodInput, limitRanges: readonly LimitRange[]): Container {
  const resources = fitToLimitRanges(NEEDS, { limitRanges });
  // Such a pod must run on one node, which its VM or game may fill. An omitted request would default to the limit.
  if (input.task.kind !== 'Backup' && input.task.kind !== 'List') {
    if (allowsZeroRequest(limitRanges, 'cpu')) resources.requests.cpu = '0m';
    if (allowsZeroRequest(limitRanges, 'memory')) resources.requests.memory = '0Mi';
  }
  return {
    ...CONTAINER_DEFAULTS,
    name: RESTIC_CONTAINER,
    image: input.runtime.agentImage,
    args: ['restic-task'],
    env: OWN_POD_VARIABLES,
    resources,
    securityContext: restrictedContext(input.data?.capabilities),
    volumeMounts: [
      AGENT_MOUNTS.secret,
      AGENT_MOUNTS.token,
      AGENT_MOUNTS.podInfo,
      TEMPORARY,
      ...(input.stage ? [STAGE] : []),
      ...(input.data?.volumeMounts ?? []),
    ],
    volumeDevices: input.data?.volumeDevices,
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
