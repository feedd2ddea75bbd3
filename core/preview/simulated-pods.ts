/** What a pod looks like once a move has succeeded and the kubelet has caught up. No function changes its input. */

import type { GameWorkload } from '../../crds/game-workload.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Container, ContainerStatus, Pod } from '../../crds/kubernetes.ts';
import { getsOwnCopies } from '../config-maps/copies.ts';
import { PLACEHOLDER_SDK, withRevisionSdk } from '../pods/agones-sdk.ts';
import { containerStatusOf, isSidecar } from '../pods/containers.ts';
import { withHostPorts } from '../pods/host-ports.ts';
import { hotPatchConfigOf } from '../pods/hot-patch/config.ts';
import { withLoader } from '../pods/hot-patch/loader-pod.ts';
import { buildResizeAnnotation, buildResizeRecord } from '../pods/in-place/resize.ts';
import { quantityOf, type ResourceValue, withValues } from '../pods/in-place/resources.ts';
import { FORGET_UPDATE_STATE } from '../pods/in-place/state.ts';
import { getMoveMark, REMOVE_MOVE_MARK } from '../pods/marks.ts';
import { newPod, type Revision } from '../pods/new-pod.ts';
import { splitImage } from '../pods/pinned-images.ts';
import { mayHavePlayers, playerStateOf, withPlayerState, withStartingGame } from '../pods/player-state.ts';
import { withIndex } from '../pods/pod-index.ts';
import { revisionOf } from '../pods/predicates.ts';
import { canonicalQuantity } from '../util/quantity.ts';
import { formatRfc3339 } from '../util/timestamps.ts';
import { ATTEMPT_LABEL, POD_UID_LABEL, READINESS_GATE, REVISION_LABEL } from '../well-known-keys.ts';
import type { Move } from '../workload/plan/types.ts';

/** Stands for whichever node the scheduler picks. No real node can have this name. */
export const SIMULATED_NODE = '(new)';

/** Applies the annotations of a merge patch. */
export function withAnnotations<T extends Pick<Pod, 'metadata'>>(object: T, patch: Record<string, string | null>): T {
  const entries = Object.entries({ ...object.metadata.annotations, ...patch }).filter(([, value]) => value !== null);
  return { ...object, metadata: { ...object.metadata, annotations: Object.fromEntries(entries) } };
}

export const withoutPlayers = (pod: Pod): Pod => withPlayerState(pod, playerStateOf(pod) && 'empty');

/** Silence never means empty. */
const withAnswer = (pod: Pod): Pod => (mayHavePlayers(pod) ? withPlayerState(pod, 'occupied') : withoutPlayers(pod));

/** A restart in place needs the image's digest. A container that has not started yet is taken to report one. */
const runningStatus = (pod: Pod, { name, image = '' }: Container, resources: unknown): ContainerStatus => ({
  name,
  image,
  imageID: containerStatusOf(pod, name)?.imageID || `${splitImage(image).name}@sha256:0`,
  ready: true,
  restartCount: 0,
  state: { running: {} },
  resources,
});

export function toReadyPod(pod: Pod, nowMs: number): Pod {
  const { spec, status } = pod;
  const lastTransitionTime = formatRfc3339(nowMs);
  const conditions = ['Ready', READINESS_GATE].map((type) => ({ type, status: 'True' as const, lastTransitionTime }));
  // Only a kubelet that can resize reports resources. One that has not reported yet is taken to be able to.
  const canResize = status?.containerStatuses?.some(({ resources }) => resources !== undefined) ?? true;
  const toStatus = (each: Container) => runningStatus(pod, each, canResize ? (each.resources ?? {}) : undefined);
  const containerStatuses = spec.containers.map(toStatus);
  const initContainerStatuses = spec.initContainers?.filter(isSidecar).map(toStatus);
  return {
    ...withAnnotations(withAnswer(pod), FORGET_UPDATE_STATE),
    spec: { ...spec, nodeName: spec.nodeName || SIMULATED_NODE },
    status: { ...status, phase: 'Running', conditions, containerStatuses, initContainerStatuses },
  };
}

export function createPod(
  workload: GameWorkload,
  revision: Revision,
  move: Extract<Move, { act: 'create' }>,
  nowMs: number,
): Pod {
  const copyId = getsOwnCopies(workload, revision.template) ? 'new' : undefined;
  const plain = withHostPorts(
    withIndex(newPod(workload, revision, move.pod, copyId), move),
    move.hostPorts,
    workload.spec.hostPorts,
  );
  const config = hotPatchConfigOf(revision.template);
  const pod =
    config === undefined
      ? withRevisionSdk(plain, workload, PLACEHOLDER_SDK)
      : withLoader(plain, config, { script: '' });
  const identity = { uid: `${move.pod}/${nowMs}`, resourceVersion: '1', creationTimestamp: formatRfc3339(nowMs) };
  return toReadyPod(withStartingGame({ ...pod, metadata: { ...pod.metadata, ...identity } }, workload), nowMs);
}

export function withRevision(pod: Pod, revision: string): Pod {
  const { metadata } = withAnnotations(pod, {
    ...FORGET_UPDATE_STATE,
    ...REMOVE_MOVE_MARK,
    ...buildResizeAnnotation(),
  });
  return { ...pod, metadata: { ...metadata, labels: { ...metadata.labels, [REVISION_LABEL]: revision } } };
}

function isGuaranteed({ spec }: Pod): boolean {
  const isFixed = (container: Container, resource: 'cpu' | 'memory'): boolean => {
    const [request, limit] = (['requests', 'limits'] as const).map((list) => quantityOf(container, { list, resource }));
    return limit !== undefined && canonicalQuantity(request) === canonicalQuantity(limit);
  };
  const containers = [...spec.containers, ...(spec.initContainers ?? [])];
  return containers.every((container) => isFixed(container, 'cpu') && isFixed(container, 'memory'));
}

/** Like the API server, rejects a resize that changes the QoS class. The planner then recreates the pod. */
export function resizePod(pod: Pod, revision: string, values: ResourceValue[], nowMs: number): Pod {
  const record = buildResizeRecord(pod, revision, values, nowMs);
  const resize = <T extends { name: string; resources?: unknown }>(holder: T): T => {
    const own = record.desired.filter(({ container }) => container === holder.name);
    return own.length === 0 ? holder : { ...holder, resources: withValues(holder.resources, own) };
  };
  const { spec, status } = pod;
  const resized: Pod = {
    ...pod,
    spec: { ...spec, containers: spec.containers.map(resize), initContainers: spec.initContainers?.map(resize) },
    status: {
      ...status,
      containerStatuses: status?.containerStatuses?.map(resize),
      initContainerStatuses: status?.initContainerStatuses?.map(resize),
    },
  };
  if (revision === revisionOf(pod)) return withAnnotations(resized, buildResizeAnnotation());
  if (isGuaranteed(resized) === isGuaranteed(pod)) return withAnnotations(resized, buildResizeAnnotation(record));
  return withAnnotations(pod, buildResizeAnnotation({ ...record, rejection: 'it changes the QoS class' }));
}

/** The successful HookRun of the pod's mark, with the fields that the planner reads. */
export function passedHookRuns(pod: Pod): HookRun[] {
  const mark = getMoveMark(pod);
  if (mark === undefined) return [];
  const labels = { [POD_UID_LABEL]: pod.metadata.uid ?? '', [ATTEMPT_LABEL]: mark.attempt };
  const run = { metadata: { name: mark.hookRun, labels }, spec: { metrics: [] }, status: { phase: 'Successful' } };
  return [run as unknown as HookRun];
}
