/** The pod that makes one kubelet pull a job's images, and how to read its result. */

import type { ActivePull } from '../../crds/image-loader.ts';
import type { Container, ContainerStatus, Pod, PodSpec } from '../../crds/kubernetes.ts';
import type { LimitRange } from '../../crds/limit-range.ts';
import { assignedUserOf, fitToLimitRanges, type Needs } from '../pods/added-containers.ts';
import {
  BUSYBOX,
  BUSYBOX_INSTALLER,
  BUSYBOX_MOUNT,
  BUSYBOX_VOLUME,
  buildBusyboxInstaller,
  RESTRICTED_SECURITY_CONTEXT,
} from '../pods/busybox.ts';
import { withEvictableVolumes } from '../pods/evictable-volumes.ts';
import { HOT_PATCH_CONFIG_ANNOTATION } from '../pods/hot-patch/config.ts';
import { perContainer } from '../pods/limit-ranges.ts';
import { withMeshOptOut } from '../pods/mesh.ts';
import { ownContainersOf } from '../pods/own-containers.ts';
import { isTerminal } from '../pods/predicates.ts';
import { withoutInjected } from '../pods/without-injected.ts';
import { shortHash } from '../util/hash.ts';
import { itemsOf } from '../util/plain-json.ts';
import type { PullResult } from './progress.ts';
import type { PullError, PullImage, PullJob } from './types.ts';

/** Labels a pull pod. The annotation with the same key has the ID of its workflow. */
export const PULL_POD_KEY = 'holdfast.dev/prewarm';

/** Explicit zero requests satisfy a ResourceQuota, and fit on a node whose CPU and memory are fully requested. */
const NEEDS: Needs = {
  cpu: { request: 0, limit: 250, guaranteed: 100 },
  memory: { request: 0, limit: 64, guaranteed: 64, least: 16 },
};

const CONTAINER_PREFIX = 'pull-';
const OWN_NAME = new RegExp(`^${CONTAINER_PREFIX}\\d+$`);
const FIRST_PATH_EXIT_CODE = 64;
/** The exit code identifies the path. One that this unprivileged user cannot reach is left for the loader to check. */
const CHECK_DIRECTORIES = `code=${FIRST_PATH_EXIT_CODE}
for path; do
  [ -d "$path" ] || ${BUSYBOX} stat -L "$path" 2>&1 | ${BUSYBOX} grep -q 'Permission denied' || exit $code
  code=$((code + 1))
done`;

const STARTING_REASONS: ReadonlySet<string> = new Set(['', 'ContainerCreating', 'PodInitializing']);
/**
 * No image has this file, so nothing of the game runs. containerd creates the container and reports a `StartError`.
 * CRI-O looks for the file earlier, and reports a `CreateContainerError`.
 */
const NO_COMMAND = '/holdfast-only-pulls-this-image';
/** The kubelet gets to these steps only once it has the image. */
const AFTER_PULL_REASONS: ReadonlySet<string> = new Set([
  'CreateContainerConfigError',
  'CreateContainerError',
  'RunContainerError',
]);
/** With any other reason, such as `OutOfpods`, the kubelet has not admitted the pod. An eviction may mean a full disk. */
const INTERRUPTED_REASONS: ReadonlySet<string> = new Set([
  'Evicted',
  'Preempting',
  'DeadlineExceeded',
  'Terminated',
  'NodeShutdown',
]);

export interface PullPodOptions {
  namespace: string;
  workflowId: string;
  busyboxImage?: string;
  limitRanges: readonly LimitRange[];
  /** Of every container. Without one, admission may assign it. */
  user: number | undefined;
}

/** The first user other than root that the main container of one of `pods` names. */
export function findUser(pods: readonly (Pick<Pod, 'spec'> & Partial<Pod>)[]): number | undefined {
  for (const { metadata = { name: '' }, spec } of pods) {
    const user = assignedUserOf({ metadata, spec }, ownContainersOf({ metadata, spec })[0]?.name ?? '');
    if (user) return user;
  }
  return undefined;
}

/** A runtime class can select another snapshotter. A node whose games use its network may have no pod IP to give. */
const POD_FIELDS = [
  'imagePullSecrets',
  'serviceAccountName',
  'serviceAccount',
  'tolerations',
  'runtimeClassName',
  'hostNetwork',
];

export const pullFieldsOf = (spec: PodSpec | PullJob['podSpec']): PullJob['podSpec'] =>
  Object.fromEntries(Object.entries(spec).filter(([field]) => POD_FIELDS.includes(field)));

export const userOfPullPod = (pod: Pod): number | undefined => assignedUserOf(pod, `${CONTAINER_PREFIX}0`);

/** The name follows from the stored progress, so a repeated create cannot start a second pull. */
export function pullPodName({ owner, number }: PullJob, { node, attempt, startTime }: ActivePull): string {
  const prefix = owner.name.slice(0, 39).replace(/[-.]+$/, '');
  return `prewarm-${prefix}-${shortHash(node)}${shortHash([owner.uid, number, node, attempt, startTime].join())}`;
}

export function buildPullPod(
  job: PullJob,
  pull: ActivePull,
  { namespace, workflowId, busyboxImage, limitRanges, user }: PullPodOptions,
): Pod {
  const fitted = {
    resources: fitToLimitRanges(NEEDS, { limitRanges: perContainer(limitRanges, job.images.length) }),
    securityContext: { ...RESTRICTED_SECURITY_CONTEXT, runAsUser: user },
  };
  const needsBusybox = job.images.some(({ directories }) => directories !== undefined);
  const annotations = { [PULL_POD_KEY]: workflowId };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: withMeshOptOut({
      namespace,
      name: pullPodName(job, pull),
      labels: { [PULL_POD_KEY]: 'true' },
      annotations: needsBusybox ? withEvictableVolumes(annotations, [BUSYBOX_VOLUME.name]) : annotations,
      ownerReferences: [{ ...job.owner, controller: true }],
    }),
    spec: {
      ...job.podSpec,
      // Bypasses the scheduler, because pods on a cordoned node are updated too.
      nodeName: pull.node,
      restartPolicy: 'Never',
      terminationGracePeriodSeconds: 1,
      automountServiceAccountToken: false,
      enableServiceLinks: false,
      ...(needsBusybox && {
        volumes: [BUSYBOX_VOLUME],
        initContainers: [{ ...buildBusyboxInstaller(busyboxImage), ...fitted }],
      }),
      containers: job.images.map((image, index) => ({ ...buildContainer(image, index), ...fitted })),
    },
  };
}

const buildContainer = ({ directories, ...image }: PullImage, index: number): Container => ({
  name: `${CONTAINER_PREFIX}${index}`,
  ...image,
  ...(directories === undefined
    ? { command: [NO_COMMAND] }
    : {
        command: [BUSYBOX, 'sh', '-c', CHECK_DIRECTORIES, 'check'],
        args: directories,
        volumeMounts: [{ ...BUSYBOX_MOUNT, readOnly: true }],
      }),
  workingDir: '/',
});

export function readPullResult(stored: Pod): PullResult {
  const names = stored.spec.containers.map(({ name }) => name).filter((name) => OWN_NAME.test(name));
  const pod = withoutInjected(stored, [BUSYBOX_INSTALLER, ...names]);
  const { containerStatuses = [], initContainerStatuses = [], reason, message } = pod.status ?? {};
  const results = pod.spec.containers.map((container) =>
    readContainerResult(
      container,
      containerStatuses.find(({ name }) => name === container.name),
    ),
  );
  if (results.every((result) => result === 'pulled')) return 'pulled';
  if (isTerminal(pod) && reason !== undefined)
    return INTERRUPTED_REASONS.has(reason)
      ? { message: `the pull pod failed: ${joinDetails(reason, message)}` }
      : { refused: joinDetails(reason, message) };
  const error = [...initContainerStatuses.map(findContainerError), ...results].find((each) => typeof each === 'object');
  return error ?? (isTerminal(pod) ? { message: 'the pull pod ended before its containers started' } : 'pulling');
}

function readContainerResult({ image = '', args }: Container, status: ContainerStatus | undefined): PullResult {
  if (status === undefined) return 'pulling';
  const { running, terminated, waiting } = status.state ?? {};
  const directories = itemsOf(args);
  // A container that was created proves the pull, even if it could not run.
  const hasImage = running || status.containerID || AFTER_PULL_REASONS.has(waiting?.reason ?? '');
  if (terminated?.exitCode === 0 || (directories.length === 0 && hasImage)) return 'pulled';
  const missing = directories[(terminated?.exitCode ?? 0) - FIRST_PATH_EXIT_CODE];
  if (missing === undefined) return findContainerError({ ...status, image }) ?? 'pulling';
  return {
    image,
    isFatal: true,
    message: `path ${missing} of ${HOT_PATCH_CONFIG_ANNOTATION} is not a directory in image ${image}`,
  };
}

function findContainerError({ image, state: { waiting, terminated } = {} }: ContainerStatus): PullError | undefined {
  if (terminated?.exitCode)
    return { image, message: joinDetails(`image ${image}`, `exit code ${terminated.exitCode}`, terminated.message) };
  if (STARTING_REASONS.has(waiting?.reason ?? '')) return undefined;
  return { image, message: joinDetails(`image ${image}`, waiting?.reason, waiting?.message) };
}

const joinDetails = (...parts: (string | undefined)[]): string => parts.filter(Boolean).join(': ');
