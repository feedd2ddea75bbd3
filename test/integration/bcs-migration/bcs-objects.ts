/**
 * Creates workloads in the state that the BCS operators leave them in: revisions, identity labels, readiness gates,
 * in-place update annotations and status. The objects follow a description of that format and were not captured from
 * the operators. kwok runs the pods.
 */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { ControllerRevision, KubernetesObject, Pod, PodTemplateSpec } from '../../../crds/kubernetes.ts';
import { eventually } from '../../support/eventually.ts';
import type { GameNamespace } from '../game-deployment/game-namespace.ts';

const GROUP = '/apis/tkex.tencent.com/v1alpha1';
const READINESS_GATE = 'InPlaceUpdateReady';
/** The BCS operators use their own revision hash encoding, which Holdfast cannot compute. */
const HASHES: Record<string, string> = { 'game:1': '67864c6f65', 'game:2': 'f4d8b7c59' };

export interface BcsPodOptions {
  /** The instance id of a GameDeployment pod, or the ordinal of a GameStatefulSet pod. */
  id: string;
  image: string;
  /** True if the pod got its image through a completed in-place update. */
  isUpdatedInPlace?: boolean;
  annotations?: Record<string, string>;
}

export interface BcsWorkloadOptions {
  manifest: Record<string, unknown>;
  /** The image of each revision, oldest first. The last one matches the spec. */
  images: string[];
  pods: BcsPodOptions[];
  /** Returns status fields to add to the common ones. */
  status: (revisions: Record<string, string>) => object;
  /** Applies the changes that the BCS operator made to the template before it stored the revision. */
  transformTemplate?: (template: PodTemplateSpec) => PodTemplateSpec;
}

/** The objects that exist before Holdfast starts. */
export interface BcsObjects {
  workload: GameWorkload;
  /** Revision names by image. */
  revisions: Record<string, string>;
  pods: Pod[];
  controllerRevisions: ControllerRevision[];
}

/** Returns once all pods are ready and the status is written. */
export async function createBcsWorkload(ns: GameNamespace, options: BcsWorkloadOptions): Promise<BcsObjects> {
  const { kind, metadata } = options.manifest as unknown as KubernetesObject;
  const path = `${GROUP}/namespaces/${ns.name}/${kind?.toLowerCase()}s`;
  const workload = await send<GameWorkload>(ns, 'POST', path, options.manifest);
  const names = options.images.map((image) => [image, `${metadata.name}-${HASHES[image]}`]);
  const revisions: Record<string, string> = Object.fromEntries(names);
  for (const [index, image] of options.images.entries())
    await send(ns, 'POST', revisionsPath(ns), buildRevision(workload, options, revisions[image]!, image, index + 1));
  await Promise.all(options.pods.map((pod) => createPod(ns, workload, revisions, pod)));
  const pods = await ns.untilPods(countImages(options.pods));
  const status = { ...buildCommonStatus(workload, options, revisions), ...options.status(revisions) };
  const stored = await send<GameWorkload>(ns, 'PATCH', `${path}/${metadata.name}/status`, { status });
  return { workload: stored, revisions, pods, controllerRevisions: await listRevisions(ns) };
}

/** Lists the namespace's ControllerRevisions, sorted by revision number. */
export async function listRevisions(ns: GameNamespace): Promise<ControllerRevision[]> {
  const { items } = await send<{ items: ControllerRevision[] }>(ns, 'GET', revisionsPath(ns));
  return items.sort((left, right) => left.revision - right.revision);
}

/**
 * Puts a pod in the grace period of an in-place update: the readiness gate is False and the revision label and
 * annotations are updated, but the image is not.
 */
export async function startBcsGracePeriod(
  ns: GameNamespace,
  name: string,
  revision: string,
  image: string,
): Promise<void> {
  const path = `${podsPath(ns)}/${name}`;
  const pod = await send<Pod>(ns, 'GET', path);
  const [status] = pod.status?.containerStatuses ?? [];
  const closed = { type: READINESS_GATE, status: 'False', reason: 'StartInPlaceUpdate', lastTransitionTime: now() };
  await send(ns, 'PATCH', `${path}/status`, { status: { conditions: [closed] } });
  const annotations = {
    'inplace-update-state': formatInPlaceState(revision, status?.imageID ?? ''),
    'inplace-update-grace': JSON.stringify({ revision, containerImages: { game: image } }),
  };
  const labels = { 'controller-revision-hash': revision };
  await send(ns, 'PATCH', path, { metadata: { labels, annotations } });
  await eventually(`${name} is not ready`, async () => {
    const { status: current } = await send<Pod>(ns, 'GET', path);
    return current?.conditions?.some(({ type, status: value }) => type === 'Ready' && value === 'False');
  });
}

/** Creates a HookRun without a pod UID label. The BCS operators find HookRuns by their other labels. */
export async function createBcsHookRun(
  ns: GameNamespace,
  workload: GameWorkload,
  metadata: { name: string; labels: object },
  { metrics }: { metrics: object[] },
  phase: string,
): Promise<void> {
  const path = `${GROUP}/namespaces/${ns.name}/hookruns`;
  await send(ns, 'POST', path, {
    ...{ apiVersion: workload.apiVersion, kind: 'HookRun', spec: { metrics } },
    metadata: { ...metadata, ownerReferences: [buildOwnerReference(workload)] },
  });
  await send(ns, 'PATCH', `${path}/${metadata.name}/status`, { status: { phase, startedAt: now() } });
}

/** Some BCS operators applied the API server's defaults to a pod template before they used or compared it. */
export const withDefaults = ({ metadata, spec }: PodTemplateSpec): PodTemplateSpec => ({
  metadata,
  spec: {
    ...spec,
    ...{ restartPolicy: 'Always', dnsPolicy: 'ClusterFirst', schedulerName: 'default-scheduler' },
    ...{ terminationGracePeriodSeconds: 30, securityContext: {} },
    containers: spec.containers.map((container) => ({
      ...container,
      ...{ terminationMessagePath: '/dev/termination-log', terminationMessagePolicy: 'File' },
      imagePullPolicy: 'IfNotPresent',
    })),
  },
});

/**
 * The revision's data is a patch that replaces the template. It has the empty fields that Go types always serialize.
 */
function buildRevision(
  workload: GameWorkload,
  options: BcsWorkloadOptions,
  name: string,
  image: string,
  number: number,
): object {
  const { transformTemplate = (template) => template } = options;
  const { metadata, spec } = transformTemplate(withImage(workload.spec.template, image));
  const containers = spec.containers.map((container) => ({ ...container, resources: {} }));
  const template = {
    $patch: 'replace',
    metadata: { creationTimestamp: null, ...metadata },
    spec: { ...spec, containers },
  };
  return {
    apiVersion: 'apps/v1',
    kind: 'ControllerRevision',
    metadata: {
      name,
      labels: { ...metadata?.labels, 'controller.kubernetes.io/hash': name.slice(name.lastIndexOf('-') + 1) },
      annotations: workload.metadata.annotations,
      ownerReferences: [buildOwnerReference(workload)],
    },
    revision: number,
    data: { spec: { template } },
  };
}

async function createPod(
  ns: GameNamespace,
  workload: GameWorkload,
  revisions: Record<string, string>,
  pod: BcsPodOptions,
): Promise<void> {
  const name = `${workload.metadata.name}-${pod.id}`;
  const path = `${podsPath(ns)}/${name}`;
  await send(ns, 'POST', podsPath(ns), buildPod(workload, revisions[pod.image]!, pod, name));
  const open = { type: READINESS_GATE, status: 'True', lastTransitionTime: now() };
  await send(ns, 'PATCH', `${path}/status`, { status: { conditions: [open] } });
}

function buildPod(workload: GameWorkload, revision: string, pod: BcsPodOptions, name: string): object {
  const { metadata, spec } = withImage(workload.spec.template, pod.image);
  const state = {
    'inplace-update-state': formatInPlaceState(revision, 'docker-pullable://game@sha256:0123456789abcdef'),
  };
  const networkIdentity =
    'serviceName' in workload.spec ? { hostname: name, subdomain: workload.spec.serviceName } : {};
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name,
      labels: {
        ...metadata?.labels,
        'controller-revision-hash': revision,
        ...buildIdentityLabels(workload, pod.id, name),
      },
      annotations: { ...metadata?.annotations, ...pod.annotations, ...(pod.isUpdatedInPlace ? state : {}) },
      ownerReferences: [buildOwnerReference(workload)],
    },
    spec: { ...spec, ...networkIdentity, readinessGates: [{ conditionType: READINESS_GATE }] },
  };
}

const buildIdentityLabels = ({ kind }: GameWorkload, id: string, name: string): Record<string, string> =>
  kind === 'GameStatefulSet'
    ? { 'gamestatefulset.kubernetes.io/pod-name': name, 'gamestatefulset.kubernetes.io/pod-ordinal': id }
    : { 'tkex.bkbcs.tencent.com/gamedeployment-instance-id': id };

function buildCommonStatus(
  { metadata }: GameWorkload,
  { images, pods }: BcsWorkloadOptions,
  revisions: Record<string, string>,
) {
  const updateImage = images.at(-1)!;
  const updated = pods.filter(({ image }) => image === updateImage).length;
  return {
    observedGeneration: metadata.generation,
    ...{ replicas: pods.length, readyReplicas: pods.length },
    ...{ updatedReplicas: updated, updatedReadyReplicas: updated },
    updateRevision: revisions[updateImage],
    collisionCount: 0,
    labelSelector: `app=${metadata.name}`,
  };
}

const formatInPlaceState = (revision: string, imageID: string): string =>
  JSON.stringify({ revision, updateTimestamp: now(), lastContainerStatuses: { game: { imageID } } });

type Verb = 'GET' | 'POST' | 'PATCH';

const now = (): string => `${new Date().toISOString().slice(0, 19)}Z`;

const withImage = ({ metadata, spec }: PodTemplateSpec, image: string): PodTemplateSpec => ({
  metadata,
  spec: { ...spec, containers: spec.containers.map((container) => ({ ...container, image })) },
});

const buildOwnerReference = ({ apiVersion, kind, metadata: { name, uid } }: GameWorkload) => ({
  ...{ apiVersion, kind, name, uid },
  ...{ controller: true, blockOwnerDeletion: true },
});

function countImages(pods: BcsPodOptions[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const { image } of pods) counts[image] = (counts[image] ?? 0) + 1;
  return counts;
}

const podsPath = ({ name }: GameNamespace): string => `/api/v1/namespaces/${name}/pods`;
const revisionsPath = ({ name }: GameNamespace): string => `/apis/apps/v1/namespaces/${name}/controllerrevisions`;

/** Pods are patched with a strategic merge patch, which preserves the kubelet's conditions. */
async function send<T = unknown>({ fixture }: GameNamespace, verb: Verb, path: string, body?: unknown): Promise<T> {
  const patchType = path.startsWith(GROUP) ? 'merge-patch' : 'strategic-merge-patch';
  const response = await fixture.stack.api(
    verb,
    path,
    body,
    verb === 'PATCH' ? `application/${patchType}+json` : undefined,
  );
  if (response.status >= 300) throw new Error(`${verb} ${path}: ${response.status} ${JSON.stringify(response.body)}`);
  return response.body as T;
}
